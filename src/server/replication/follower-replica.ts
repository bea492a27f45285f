/**
 * A replica that follows one leader in one leader epoch. It builds the fetch request, appends the
 * fetched batches and finds the point where the two logs diverge. The fetcher owns the stream.
 */

import { concatBytes, partsOf } from "../../core/base/bytes.ts";
import type { ErrorCode } from "../../core/model/errors.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId, LeaderEpoch, Offset } from "../../core/model/ids.ts";
import {
  type Batch,
  hasValidCrc,
  isCompacted,
  lastOffset,
  splitBatches,
} from "../../core/record/batch.ts";
import { SHORTEST_ABSENCE_MS } from "../../core/replica/cleaned-offsets.ts";
import type { FetchedPartition, FetchRefusal, FetchStart } from "../../core/replica/messages.ts";
import type { ProducerState } from "../../core/replica/producer-states.ts";
import type { Ports } from "../../ports/ports.ts";
import type { PartitionLog, ReplicaName } from "../storage/log-api.ts";
import type { LeaderListener, ReadableReplica } from "./readable-replica.ts";
import type { UnifiedLog } from "./unified-log.ts";

export interface FollowerReplicaOptions {
  readonly name: ReplicaName;
  readonly log: PartitionLog;
  readonly unifiedLog: UnifiedLog;
  readonly leaderId: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  readonly highWatermark: Offset;
  /** See `ReplicaTier.divergesAt`. */
  readonly divergesAt: () => Offset | undefined;
  /** Whether an unclean election may have dropped records below the high watermark. */
  readonly mayLoseCommitted: () => boolean;
  /** Called when `isDiverged` becomes true. */
  readonly onDiverged: () => void;
  /** Whether a reassignment is adding this replica. */
  readonly isBeingAdded: () => boolean;
  readonly wasMirrored: () => boolean;
  readonly deleteRetentionMs: () => number;
  readonly onChangeNeeded: (change: LogChange) => void;
  /** Called when the log start offset must be raised to match the leader's. */
  readonly onLogStartDue: (offset: Offset) => void;
  /** Called when the log refuses an append because the disk is full. */
  readonly onDiskFull: () => void;
}

/**
 * What must happen before this replica can fetch again. `truncate` ends the log at the offset.
 * `reset` empties the log and restarts it at the offset. `wait` stops fetching for this leader
 * epoch.
 */
export type LogChange =
  | { readonly action: "truncate"; readonly offset: Offset }
  | {
      readonly action: "reset";
      readonly offset: Offset;
      readonly producers: readonly ProducerState[];
    }
  | { readonly action: "wait" };

export class FollowerReplica implements ReadableReplica {
  readonly name: ReplicaName;
  readonly log: PartitionLog;
  readonly unifiedLog: UnifiedLog;
  readonly leaderId: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
  readonly #ports: Ports;
  readonly #options: FollowerReplicaOptions;
  /** The log end before this replica fetched anything. */
  readonly #firstLogEnd: Offset;
  /** The log end when the leader was last silent for long. */
  #endAtAbsence: Offset = 0;
  #receivedMs: number;
  #highWatermark: Offset;
  #leaderHighWatermark: Offset = 0;
  #leaderLogStart: Offset = 0;
  readonly #readers = new Set<LeaderListener>();
  #isDiverged = false;
  #closed = false;

  constructor(ports: Ports, options: FollowerReplicaOptions) {
    this.#ports = ports;
    this.name = options.name;
    this.unifiedLog = options.unifiedLog;
    this.log = options.log;
    this.leaderId = options.leaderId;
    this.leaderEpoch = options.leaderEpoch;
    this.#options = options;
    this.#firstLogEnd = options.log.logEndOffset;
    this.#receivedMs = ports.clock.monotonicMs();
    this.#highWatermark = options.highWatermark;
  }

  /** The offset below which records are known to be committed and are durable on this replica. */
  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /** Whether the leader has reported committed records. */
  get hasHeardLeader(): boolean {
    return this.#leaderHighWatermark > 0;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** The leader lacks records that this replica knows as committed, so it has stopped fetching. */
  get isDiverged(): boolean {
    return this.#isDiverged;
  }

  addReader(reader: LeaderListener): void {
    this.#readers.add(reader);
  }

  wakeReaders(): void {
    for (const reader of this.#readers) reader.onWatermark();
  }

  removeReader(reader: LeaderListener): void {
    this.#readers.delete(reader);
  }

  /** Ends all reads, because the replica is changing its role or truncating its log. */
  close(error: ErrorCode): void {
    if (this.#closed) return;
    this.#closed = true;
    const readers = [...this.#readers];
    this.#readers.clear();
    for (const reader of readers) reader.onLeaderGone(error);
  }

  /** The number of records below the leader's high watermark that are not yet durable here. */
  get lagRecords(): number {
    return Math.max(0, this.#leaderHighWatermark - this.log.durableEndOffset);
  }

  start(handle: number): FetchStart {
    const { log } = this;
    return {
      handle,
      topicId: this.name.topicId,
      partition: this.name.partition,
      leaderEpoch: this.leaderEpoch,
      fetchOffset: log.logEndOffset,
      lastFetchedEpoch: log.epochs.latest,
      logStartOffset: log.logStartOffset,
      highWatermark: this.#highWatermark,
    };
  }

  /**
   * Appends the fetched batches, or returns the change that the log needs first. Throws
   * CORRUPT_MESSAGE if the batches do not continue this log, DISK_FULL, or KAFKA_STORAGE_ERROR if
   * the log is offline.
   */
  receive(fetched: FetchedPartition): LogChange | undefined {
    const { log } = this;
    const batches = splitBatches(concatBytes(partsOf(fetched.batches)));
    const first = batches[0];
    // An empty log was reset to the leader's log start offset, which may lie inside a batch. The
    // log must start at that batch's base offset instead.
    if (
      first !== undefined &&
      first.header.baseOffset < log.logEndOffset &&
      lastOffset(first.header) >= log.logEndOffset &&
      log.logStartOffset === log.logEndOffset
    ) {
      const offset = first.header.baseOffset;
      return { action: "reset", offset, producers: log.producers.idleSince(offset) };
    }
    // If the leader's log starts later, it refuses the next fetch and names its start.
    if (this.#mayMissRemoved(batches, fetched.highWatermark))
      return { action: "reset", offset: 0, producers: [] };
    let end = log.logEndOffset;
    let epoch = log.epochs.latest;
    for (const batch of batches) {
      const { header } = batch;
      if (header.baseOffset !== end) {
        throw this.#corrupt(`a batch at ${header.baseOffset} but the log ends at ${end}`);
      }
      if (header.leaderEpoch < epoch || header.leaderEpoch > this.leaderEpoch) {
        throw this.#corrupt(
          `a batch at ${end} with leader epoch ${header.leaderEpoch}, expected ${epoch} to ${this.leaderEpoch}`,
        );
      }
      if (!hasValidCrc(batch, this.#ports.codecs.crc32c)) {
        throw this.#corrupt(`a batch at ${end} with an invalid CRC-32C`);
      }
      end = lastOffset(header) + 1;
      epoch = header.leaderEpoch;
    }
    log.producers.catchesUpTo = fetched.highWatermark;
    try {
      if (fetched.appendTimes?.length) log.setAppendTimes(fetched.appendTimes);
      if (batches.length > 0) log.append(batches);
    } catch (thrown) {
      if (toOttlaError(thrown).code === "DISK_FULL") this.#options.onDiskFull();
      throw thrown;
    }
    this.#leaderHighWatermark = fetched.highWatermark;
    this.#leaderLogStart = fetched.logStartOffset;
    log.compaction.othersCleanedOffset = fetched.allCleanedOffset ?? 0;
    this.advance();
    return undefined;
  }

  /** Called when the leader's high watermark or the local durable end offset has advanced. */
  advance(): void {
    const known = Math.min(this.#leaderHighWatermark, this.log.durableEndOffset);
    if (known > this.#highWatermark) {
      this.#highWatermark = known;
      this.log.saveHighWatermark(known);
      this.wakeReaders();
    }
    // The leader's log start may be above the local high watermark, which caps what is removed.
    const dueStart = Math.min(this.#leaderLogStart, this.#highWatermark);
    if (dueStart > this.log.logStartOffset) this.#options.onLogStartDue(dueStart);
  }

  /**
   * Decides how to react to a refused fetch. Undefined means retry later with the log unchanged.
   */
  onRefusal(refusal: FetchRefusal): LogChange | undefined {
    const { log } = this;
    if (refusal.diverging !== undefined) {
      const { epoch, endOffset } = refusal.diverging;
      // The epochs decide, never this replica's high watermark. That lags the leader's, so truncating to
      // it would remove acknowledged records from a replica that may be elected next (KIP-101).
      const own = log.epochs.endOf(epoch, log.logEndOffset);
      const target = Math.min(own.endOffset, endOffset);
      if (target < log.logStartOffset) return this.#reset(refusal);
      return this.#mayRemoveFrom(target)
        ? { action: "truncate", offset: target }
        : { action: "wait" };
    }
    return refusal.error === "OFFSET_OUT_OF_RANGE" ? this.#reset(refusal) : undefined;
  }

  onChangeNeeded(change: LogChange): void {
    this.#options.onChangeNeeded(change);
  }

  /** Clamps the high watermark to the log after a truncation or reset. */
  onLogChanged(): void {
    const { logStartOffset, durableEndOffset } = this.log;
    this.#highWatermark = Math.max(logStartOffset, Math.min(this.#highWatermark, durableEndOffset));
    this.log.saveHighWatermark(this.#highWatermark);
  }

  /**
   * Compaction keeps a marker only for the replicas that are assigned. A broker that was away while
   * the partition was moved off it and back still has its old log, and the leader may have removed the
   * marker of a transaction that is open there. A replica that gets compacted batches is not in sync,
   * so it can discard its log. Only a mirror's batches may be compacted before they are committed.
   * Any old record may have lost its tombstone too.
   *
   * After a restart the metadata shows the reassignment. After a network partition the first batches
   * may arrive before the metadata, so a long silence counts too.
   */
  #mayMissRemoved(batches: readonly Batch[], committedEnd: Offset): boolean {
    const { log } = this;
    const { deleteRetentionMs, isBeingAdded } = this.#options;
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs - this.#receivedMs >= Math.max(deleteRetentionMs(), SHORTEST_ABSENCE_MS)) {
      this.#endAtAbsence = log.logEndOffset;
    }
    this.#receivedMs = nowMs;
    const isOld = (offset: Offset): boolean =>
      offset < this.#endAtAbsence || (offset < this.#firstLogEnd && isBeingAdded());
    const hasCompactedBelow = (end: Offset): boolean =>
      batches.some(({ header }) => isCompacted(header) && header.baseOffset < end);
    if (isOld(log.logStartOffset) && hasCompactedBelow(committedEnd)) return true;
    const openOffset = log.producers.firstUnstableOffset;
    if (openOffset === undefined) return false;
    const cleanableEnd = this.#options.wasMirrored() ? committedEnd : Number.POSITIVE_INFINITY;
    return isOld(openOffset) && hasCompactedBelow(cleanableEnd);
  }

  #reset({ logStartOffset: offset, producers }: FetchRefusal): LogChange | undefined {
    const divergesAt = this.#options.divergesAt();
    if (divergesAt === undefined) return undefined;
    return this.#mayRemoveFrom(Math.min(offset, divergesAt))
      ? { action: "reset", offset, producers }
      : { action: "wait" };
  }

  /**
   * Only an unclean election can produce a leader that lacks committed records. If there was none,
   * the replica keeps the records for an operator to inspect (P12).
   */
  #mayRemoveFrom(offset: Offset): boolean {
    const { logEndOffset, logStartOffset } = this.log;
    if (offset >= this.#highWatermark || logStartOffset === logEndOffset) return true;
    const unclean = this.#options.mayLoseCommitted();
    const fields = {
      topic: this.name.topic,
      partition: this.name.partition,
      offset,
      highWatermark: this.#highWatermark,
      leader: this.leaderId,
      leaderEpoch: this.leaderEpoch,
    };
    const { logger } = this.#ports;
    if (unclean) logger.warn("truncating committed records to match the leader", fields);
    else {
      const action =
        "This may be the only copy. Keep the disk, and see OttlaDivergedReplica in docs/runbook.md.";
      logger.error("the leader lacks committed records; refusing to truncate", {
        action,
        ...fields,
      });
    }
    this.#isDiverged = !unclean;
    if (this.#isDiverged) this.#options.onDiverged();
    return unclean;
  }

  #corrupt(what: string): OttlaError {
    const code: ErrorCode = "CORRUPT_MESSAGE";
    const { topic, partition } = this.name;
    return new OttlaError(code, `${topic}-${partition}: leader ${this.leaderId} sent ${what}`);
  }
}
