/** Advances a log's start offset, on request or by retention, and frees the space below it. */

import { AssertionError } from "../../../core/base/assert.ts";
import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { NO_HOLD } from "../../../core/queue/holds.ts";
import { lastOffset } from "../../../core/record/batch.ts";
import { NO_APPEND_TIMES } from "../../../core/replica/append-times.ts";
import type { ReplicaHead, StateChange } from "../directory/replica-states.ts";
import type { RetentionLimits } from "../log-api.ts";
import type { Segment } from "../segments/segment.ts";
import { Serial } from "../serial.ts";
import type { LogCompaction } from "./log-compaction.ts";
import { raiseEpochStart, removeDirectory } from "./log-loading.ts";
import {
  expiredCount,
  isBatchExpired,
  isHeldByFuture,
  isWorthTrimming,
  type RetentionMoment,
} from "./retention-policy.ts";
import { PrefixScan, trimSegment } from "./segment-trimmer.ts";
import type { LogParts, LogWriter } from "./write/log-writer.ts";

/** Sealing a segment writes a barrier, and up to 1 MiB of batches from the journal. */
const SEAL_BYTES = 1536 * 1024;

export class LogRetention {
  readonly #parts: LogParts;
  readonly #writer: LogWriter;
  readonly #compaction: LogCompaction;
  readonly #isTruncating: () => boolean;
  readonly #trims = new Serial();
  /** The part of the first segment that is below the log start. */
  #deleted: PrefixScan | undefined;
  /** The part that has expired. It is valid only for the retention and the hold that it was found with. */
  #expired:
    | { readonly scan: PrefixScan; readonly config: TopicConfig; end: Offset; holdMs: number }
    | undefined;

  constructor(
    parts: LogParts,
    writer: LogWriter,
    compaction: LogCompaction,
    isTruncating: () => boolean,
  ) {
    this.#parts = parts;
    this.#writer = writer;
    this.#compaction = compaction;
    this.#isTruncating = isTruncating;
  }

  /** See `PartitionLog.raiseLogStart`. */
  async raiseLogStart(offset: Offset): Promise<void> {
    const { context, health, state } = this.#parts;
    health.assertUsable();
    if (offset <= state.logStartOffset) return;
    await this.#raiseTo(offset);
    this.#trim((first) => this.#freeDeleted(first, offset)).catch((error: unknown) =>
      context.ports.fatal(`retention of ${context.key} failed`, error),
    );
  }

  /** See `PartitionLog.applyRetention`. */
  async apply(nowMs: number, committedEnd: Offset, limits?: RetentionLimits): Promise<void> {
    const { health, state } = this.#parts;
    const { layout } = state;
    const writer = this.#writer;
    health.assertUsable();
    if (this.#isTruncating()) return;
    const deletes = state.config.cleanupPolicy.includes("delete");
    const { active } = layout;
    const config = (): TopicConfig => (limits ? { ...state.config, ...limits } : state.config);
    const isLocal = limits !== undefined;
    const hold = isLocal ? NO_HOLD : state.jobHold;
    const moment = (logBytes: number): RetentionMoment => {
      // What leaves the disk under the local limits stays in the object store.
      const appendTimes = isLocal ? NO_APPEND_TIMES : state.appendTimes;
      return { nowMs, logBytes, isLocal, hold, appendTimes };
    };
    const isUnneeded =
      deletes &&
      active.endOffset <= committedEnd &&
      (active.endOffset <= state.logStartOffset ||
        expiredCount([active], config(), moment(0)) === 1);
    const isHeld = deletes && isLocal && isHeldByFuture(active, limits.retentionMs, nowMs);
    if (isUnneeded || isHeld) await this.#roll(active);
    else if (writer.rollIfDue(nowMs, false)) await writer.flush();
    if (!deletes) return;
    const highWatermark = Math.min(committedEnd, limits?.upTo ?? committedEnd);
    await writer.exclusively(async () => {
      // Under steady load the writer is never idle, and may not have sealed the rolled segment yet.
      if (writer.isSealNext) await writer.writeNext();
      const droppable = layout.segments.filter(
        (segment) =>
          segment.sealed && segment.endOffset <= Math.max(highWatermark, state.logStartOffset),
      );
      // After a restart, only the next segment tells when a segment had its last append.
      const expired = expiredCount(layout.segments, config(), moment(layout.sizeBytes));
      const count = Math.min(droppable.length, expired);
      // A segment that was active or kept when the log start passed it is dropped here.
      const start = Math.max(state.logStartOffset, droppable[count - 1]?.endOffset ?? 0);
      const [first] = droppable;
      if (first !== undefined && first.endOffset <= start) await this.#dropBelow(start);
    });
    await this.#trim(async (first) => {
      await this.#expireWithin(first, config(), highWatermark, moment(layout.sizeBytes));
      await this.#freeDeleted(first, highWatermark);
    });
  }

  async #raiseTo(offset: Offset): Promise<void> {
    const { context, state } = this.#parts;
    const writer = this.#writer;
    state.assertInRange(offset);
    const writes = offset > Math.min(writer.flushedEnd, writer.storedEnd);
    if (writes && context.directory.full) await context.reserve.makeRoom(SEAL_BYTES);
    // After a crash, a log must never end below its start.
    if (offset > writer.flushedEnd) await writer.flush();
    await writer.exclusively(async () => {
      if (offset <= state.logStartOffset) return;
      state.assertInRange(offset);
      if (offset > writer.storedEnd) await writer.storeJournaled();
      await this.#dropBelow(offset);
    });
  }

  /** Starts a new segment if `segment` is still the active one, and waits until it is sealed. */
  async #roll(segment: Segment): Promise<void> {
    const { context, health, state } = this.#parts;
    const writer = this.#writer;
    if (segment.isEmpty) return;
    const writes = segment.endOffset > Math.min(writer.flushedEnd, writer.storedEnd);
    if (writes && context.directory.full) await context.reserve.makeRoom(SEAL_BYTES);
    health.assertUsable();
    if (this.#isTruncating() || segment !== state.layout.active) return;
    writer.rollIfDue(0, true);
    await writer.flush();
    await writer.exclusively(async () => {
      if (writer.isSealNext) await writer.writeNext();
    });
  }

  /** Runs `work` on the first segment if trimming it could be worthwhile. A failure loses nothing. */
  async #trim(work: (first: Segment) => Promise<void>): Promise<void> {
    const { context, health, state } = this.#parts;
    const first = state.layout.segments[0] as Segment;
    if (!this.#isWorth(first, first.sizeBytes, "deleted")) return;
    try {
      await this.#trims.run(async () => {
        if (health.isUsable && !first.isGone && !this.#isTruncating()) await work(first);
      });
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      const { code, message } = toOttlaError(error);
      // CLOSED also means that the log is being truncated or cleaned. The others are logged already.
      if (code === "CLOSED" || code === "DISK_FULL" || !health.isUsable) return;
      const fields = { segment: first.path, code, message };
      context.ports.logger.warn("the deleted start of a segment could not be freed", fields);
    }
  }

  /** Moves the log start into the first segment if enough of that has expired. */
  async #expireWithin(
    first: Segment,
    config: TopicConfig,
    highWatermark: Offset,
    moment: RetentionMoment,
  ): Promise<void> {
    const { state } = this.#parts;
    const configured = state.config;
    const { retentionMs, retentionBytes } = config;
    const { hold = NO_HOLD } = moment;
    const mayExpireBySize =
      retentionBytes >= 0 && this.#isWorth(first, moment.logBytes - retentionBytes, "expired");
    if (retentionMs < 0 && !mayExpireBySize) return;
    // Asking for the hold can cost a read, so a log without expired records does not.
    const holdAt = (end: Offset): number => (end > state.logStartOffset ? hold(end) : 0);
    const known = this.#expired;
    const isCurrent =
      known?.scan.segment === first &&
      known.holdMs >= holdAt(known.end) &&
      known.config.retentionMs === retentionMs &&
      known.config.retentionBytes === retentionBytes;
    const scan = isCurrent ? known.scan : new PrefixScan(this.#parts, first);
    const { end, sizeBytes } = await scan.extend(
      Math.min(highWatermark, this.#writer.storedEnd),
      (header, prefixBytes) =>
        lastOffset(header) < state.logStartOffset ||
        isBatchExpired(header, prefixBytes, config, moment),
    );
    this.#expired = { scan, config, end, holdMs: holdAt(end) };
    if (first.isGone || this.#isTruncating() || end <= state.logStartOffset) return;
    // An earlier pass may have scanned further than this one may delete.
    if (end > highWatermark) return;
    if (state.config !== configured || !this.#isWorth(first, sizeBytes, "expired")) return;
    await this.#raiseTo(end);
  }

  /** Frees the part of the first segment that is below the log start, if it is large enough. */
  async #freeDeleted(first: Segment, highWatermark: Offset): Promise<void> {
    const { state } = this.#parts;
    const start = state.keptStartOffset;
    if (first.isGone || start <= first.baseOffset) return;
    if (start >= first.endOffset) {
      await this.#roll(first);
      // An append may have come before the roll.
      if (start >= first.endOffset) {
        return this.#writer.exclusively(async () => {
          if (!first.isGone) await this.#dropBelow(state.logStartOffset);
        });
      }
    }
    if (this.#deleted?.segment !== first) this.#deleted = new PrefixScan(this.#parts, first);
    const deleted = await this.#deleted.extend(start, () => true);
    if (!this.#isWorth(first, deleted.sizeBytes, "deleted")) return;
    await this.#roll(first);
    // The copy has no checkpoints, so a truncation into it would forget the earlier producers.
    const isCommitted = first.endOffset <= Math.max(highWatermark, state.savedHighWatermark);
    if (!first.sealed || !isCommitted) return;
    await trimSegment(this.#parts, this.#compaction, { segment: first, deleted });
  }

  #isWorth(first: Segment, bytes: number, why: "deleted" | "expired"): boolean {
    const { context, state } = this.#parts;
    const ofBytes = context.directory.full ? first.sizeBytes : state.layout.sizeBytes;
    return isWorthTrimming(Math.min(bytes, first.sizeBytes), ofBytes, why);
  }

  async #dropBelow(offset: Offset): Promise<void> {
    const { context, health, state } = this.#parts;
    const head: ReplicaHead = { ...state.head, logStartOffset: offset };
    const change: StateChange = { type: "head", replica: context.key, head };
    // The new start becomes visible only once it is on disk. A deletion is acknowledged when all
    // replicas report it, and a crash must not undo it.
    const unneededEnd = Math.min(offset, state.neededOffset());
    const dropped = await state.layout.dropBelow(unneededEnd, change, () => {
      state.head = head;
    });
    raiseEpochStart(state.epochs, offset, state.logEndOffset);
    const aborts = state.droppingAborts();
    if (aborts.length > 0) health.inBackground(context.directory.states.commit(aborts));
    for (const { path } of dropped) health.inBackground(removeDirectory(context, path));
  }
}
