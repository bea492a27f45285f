/**
 * A log's side of compaction: what the log cleaner may read and replace. One cleaning runs at a
 * time, concurrently with the writer and only on sealed segments. Truncation, a storage error and
 * closing abort it.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { CleanedOffsets } from "../../../core/replica/cleaned-offsets.ts";
import { type Cleanable, cleanableOf, isOvergrown } from "../cleaner/cleanable.ts";
import type { CompactableLog } from "../cleaner/compaction-pass.ts";
import { ExpiringBytes } from "../cleaner/expiring-bytes.ts";
import type { CleaningControl } from "../log-api.ts";
import type { LogParts, LogWriter } from "./write/log-writer.ts";

export type CleaningWork<Result> = (log: CompactableLog, signal: AbortSignal) => Promise<Result>;

export class LogCompaction implements CleanedOffsets, CleaningControl {
  othersCleanedOffset: Offset = 0;
  onCleaned: (() => void) | undefined;
  limit: () => Offset = () => Number.POSITIVE_INFINITY;
  heldFrom: () => Offset = () => Number.POSITIVE_INFINITY;
  reachedOffset: Offset = 0;
  swapsCount = 0;
  readonly #parts: LogParts;
  readonly #writer: LogWriter;
  readonly #isTruncating: () => boolean;
  #pausesCount = 0;
  #expiring: ExpiringBytes | undefined;
  #running: { readonly abort: AbortController; readonly ended: Promise<void> } | undefined;

  constructor(parts: LogParts, writer: LogWriter, isTruncating: () => boolean) {
    this.#parts = parts;
    this.#writer = writer;
    this.#isTruncating = isTruncating;
  }

  get cleanedOffset(): Offset {
    const { directory, key } = this.#parts.context;
    return directory.states.get(key).cleanedOffset ?? 0;
  }

  /** Returns the segments that may be cleaned, after rolling an active segment that is due. */
  cleanable(nowMs: number): Cleanable | undefined {
    const { context, health, state } = this.#parts;
    if (!health.isUsable || this.#isTruncating() || !state.isCompacted) return undefined;
    this.#writer.rollIfDue(nowMs, false);
    if (this.#pausesCount > 0) return undefined;
    const view = {
      expiredBytes: state.config.isStateTopic ? this.#expiredBytes(nowMs) : 0,
      hold: state.jobHold,
      appendTimes: state.appendTimes,
      config: state.config,
      segments: state.layout.segments,
      logStartOffset: state.logStartOffset,
      lastStableOffset: Math.min(
        state.lastStableOffset(state.savedHighWatermark),
        this.limit(),
        this.heldFrom(),
      ),
      cleanedOffset: context.directory.states.get(context.key).cleanedOffset,
    };
    const cleanable = cleanableOf(view, nowMs);
    if (isOvergrown(view, cleanable, nowMs)) this.#writer.rollIfDue(nowMs, true);
    return cleanable;
  }

  async pausedDuring(read: () => Promise<void>): Promise<void> {
    this.#pausesCount++;
    try {
      await read();
    } finally {
      this.#pausesCount--;
    }
  }

  /**
   * Runs one cleaning and settles as `work` does; the signal is aborted by then. Rejects with CLOSED
   * during a truncation or another cleaning.
   */
  async clean<Result>(work: CleaningWork<Result>): Promise<Result> {
    const { context, health, state } = this.#parts;
    health.assertUsable();
    if (this.#isTruncating() || this.#running !== undefined) {
      throw new OttlaError("CLOSED", `${context.key} is being changed`);
    }
    this.reachedOffset = Math.max(this.reachedOffset, state.savedHighWatermark);
    const abort = new AbortController();
    const result = work(this.#compactable(), abort.signal);
    const release = (): void => {
      this.#running = undefined;
      abort.abort();
    };
    this.#running = { abort, ended: result.then(release, release) };
    return await result;
  }

  abort(): void {
    this.#running?.abort.abort();
  }

  async stop(): Promise<void> {
    this.abort();
    await this.#running?.ended;
  }

  get #allCleanedOffset(): Offset {
    return Math.min(this.cleanedOffset, this.othersCleanedOffset);
  }

  #expiredBytes(nowMs: number): number {
    if (this.#expiring === undefined) {
      // The estimate is not stored. Until the next cleaning, the whole clean part counts as expiring.
      const { config, layout } = this.#parts.state;
      const clean = layout.segments.filter(({ endOffset }) => endOffset <= this.cleanedOffset);
      const bytes = clean.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      this.#expiring = new ExpiringBytes();
      this.#expiring.add({ endOffset: 0, horizonMs: nowMs + config.deleteRetentionMs, bytes });
    }
    return this.#expiring.expiredBytes(nowMs, this.#allCleanedOffset);
  }

  #compactable(): CompactableLog {
    const { context, health, state, reads } = this.#parts;
    const { directory, key } = context;
    return {
      context,
      config: state.config,
      producers: state.producers,
      allCleanedOffset: this.#allCleanedOffset,
      hold: state.jobHold,
      aborted: () => state.transactions.aborted,
      logStartOffset: () => state.keptStartOffset,
      storedBatches: (segment, from, maxBytes) => reads.batches(segment, from, maxBytes),
      swapIn: async (replaced, cleaned, signal) => {
        const { baseOffset, endOffset } = cleaned;
        // A trimmed segment starts later, and no earlier checkpoint leads up to it.
        const from = baseOffset === replaced[0]?.baseOffset ? baseOffset : -1;
        const swapped = state.layout.swap(replaced, cleaned, {
          changes: () => state.checkpoints.forgetting(from, endOffset),
          isAborted: () => signal.aborted || health.failure !== undefined,
          // The cache must not serve records that were removed from the segments.
          onSwapped: () => {
            this.swapsCount++;
            state.cache.evictBelow(endOffset);
          },
        });
        return await health.guarded(swapped);
      },
      cleanedState: () => health.guarded(directory.states.cleaned(key)),
      saveCleaned: async (cleaned, expiring) => {
        await health.guarded(directory.states.commit([{ type: "cleaned", replica: key, cleaned }]));
        if (state.config.isStateTopic) this.#expiring = expiring;
        this.onCleaned?.();
      },
    };
  }
}
