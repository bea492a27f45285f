/**
 * A log as it is known in memory, including batches that are not written yet: its offsets, its
 * segments, and the state that is derived from its batches.
 */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import type { Offset } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { type JobHold, NO_HOLD } from "../../../core/queue/holds.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { type AppendTimes, NO_APPEND_TIMES } from "../../../core/replica/append-times.ts";
import type { LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import type { ProducerStates } from "../../../core/replica/producer-states.ts";
import type { TransactionIndex } from "../../../core/replica/transaction-index.ts";
import type { ReplicaHead, StateChange } from "../directory/replica-states.ts";
import { Segment } from "../segments/segment.ts";
import { outOfRange } from "../storage-error.ts";
import { type Checkpoint, emptySegmentSummary } from "./checkpoint.ts";
import { CheckpointSchedule } from "./checkpoint-schedule.ts";
import type { LogContext } from "./log-context.ts";
import type { LoadedLog } from "./log-loading.ts";
import { type TailBudget, TailCache } from "./read/tail-cache.ts";
import { SegmentLayout } from "./segment-layout.ts";
import { abortedFloor, type StoredAborts } from "./stored-aborts.ts";

/**
 * The producers in the last checkpoint. One without the times of their writes counts as outdated,
 * because its producers would start a new expiration period after every restart.
 */
function storedCountOf({ storedProducersCount, producers }: LoadedLog): number {
  const mayExpire = producers.size > LIMITS.producersKeptCount;
  return storedProducersCount ?? (mayExpire ? Number.POSITIVE_INFINITY : producers.size);
}

export class LogState {
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  readonly transactions: TransactionIndex;
  readonly layout: SegmentLayout;
  readonly cache: TailCache;
  config: TopicConfig;
  /** The log start and the clean flag. Code that replaces the head also commits it. */
  head: ReplicaHead;
  /** They may be ahead of those in the head. */
  appendTimes: AppendTimes;
  /** See `PartitionLog.jobHold`. */
  jobHold: JobHold = NO_HOLD;
  /** See `PartitionLog.keepFrom`. */
  neededOffset: () => Offset = () => Number.POSITIVE_INFINITY;

  readonly #context: LogContext;
  #checkpoints: CheckpointSchedule;
  #logEndOffset: Offset;
  #savedHighWatermark: Offset;
  /** See `storedCountOf`. */
  #storedProducersCount: number;
  #storedAborts: StoredAborts;

  constructor(context: LogContext, loaded: LoadedLog, config: TopicConfig, budget: TailBudget) {
    this.#context = context;
    this.epochs = loaded.epochs;
    this.producers = loaded.producers;
    this.#storedProducersCount = storedCountOf(loaded);
    this.producers.open(context.ports.clock.wallMs());
    this.transactions = loaded.transactions;
    this.#storedAborts = loaded.storedAborts;
    const { inheritedProducersBelow } = loaded.head;
    if (inheritedProducersBelow !== undefined) this.producers.inherit(inheritedProducersBelow);
    this.layout = new SegmentLayout(context, loaded.segments);
    this.cache = new TailCache(budget);
    this.cache.writtenUpTo(loaded.logEndOffset);
    this.config = config;
    this.head = loaded.head;
    this.appendTimes = loaded.head.appendTimes ?? NO_APPEND_TIMES;
    this.#checkpoints = this.#scheduleOf(loaded);
    this.#logEndOffset = loaded.logEndOffset;
    this.#savedHighWatermark = loaded.highWatermark;
  }

  get logStartOffset(): Offset {
    return this.head.logStartOffset;
  }

  get keptStartOffset(): Offset {
    const storedStart = this.layout.segments[0]?.baseOffset ?? 0;
    return Math.min(this.logStartOffset, Math.max(storedStart, this.neededOffset()));
  }

  get logEndOffset(): Offset {
    return this.#logEndOffset;
  }

  get savedHighWatermark(): Offset {
    return this.#savedHighWatermark;
  }

  get checkpoints(): CheckpointSchedule {
    return this.#checkpoints;
  }

  /** Whether the last checkpoint is worth replacing even if the log has no new batches. */
  get hasOutdatedCheckpoint(): boolean {
    return (
      this.#storedProducersCount > 2 * this.producers.size ||
      this.#storedAborts.lacksPages(this.transactions)
    );
  }

  get hasObsoleteAborts(): boolean {
    return this.#storedAborts.obsolete.length > 0;
  }

  get isCompacted(): boolean {
    return this.config.cleanupPolicy.includes("compact");
  }

  assertInRange(offset: Offset, start: Offset = this.logStartOffset): void {
    if (offset >= start && offset <= this.#logEndOffset) return;
    throw outOfRange(offset, this.logStartOffset, this.#logEndOffset);
  }

  /** See `PartitionLog.decidedEnd`. */
  decidedEnd(highWatermark: Offset): Offset {
    return this.transactions.lastStableOffset(highWatermark, this.producers.firstUnstableOffset);
  }

  /** See `PartitionLog.lastStableOffset`. */
  lastStableOffset(highWatermark: Offset): Offset {
    return Math.min(highWatermark, Math.max(this.decidedEnd(highWatermark), this.logStartOffset));
  }

  /** Adds a batch to the active segment. Returns its time index entry, if it gets one. */
  add(batch: Batch, nowMs: number): number | undefined {
    const { header, bytes } = batch;
    const { active } = this.layout;
    this.epochs.assign(header.leaderEpoch, header.baseOffset);
    const ended = this.producers.apply(batch, nowMs);
    if (ended !== undefined) this.transactions.add(ended);
    const timeIndex = active.add(batch, nowMs);
    this.layout.grow(bytes.length);
    this.#logEndOffset = active.endOffset;
    this.cache.push(batch);
    this.#checkpoints.onBatchAdded();
    return timeIndex;
  }

  /** Starts a new active segment at the log end. */
  startSegment(): void {
    const summary = emptySegmentSummary(this.#logEndOffset);
    this.layout.push(new Segment(this.#context.path, summary, false));
  }

  /** Returns a checkpoint at the log end and restarts the checkpoint interval. */
  takeCheckpoint(): Checkpoint {
    const { active } = this.layout;
    this.#checkpoints.taken(active);
    return {
      offset: this.#logEndOffset,
      segment: active.summary(),
      epochs: [...this.epochs.starts],
      producers: this.producers.entries(),
      producerCoverage: this.producers.coverage(),
      ...this.#storedAborts.checkpointOf(this.transactions),
    };
  }

  /** Returns the changes that store a checkpoint and the aborts below it. */
  storing(checkpoint: Checkpoint): StateChange[] {
    const dropped = this.droppingAborts();
    const aborts = this.#storedAborts.storing(this.transactions, checkpoint.offset);
    const stored = this.#checkpoints.storing(checkpoint);
    const [before, count] = [this.#storedProducersCount, checkpoint.producers.length];
    this.#storedProducersCount = count;
    // A spare checkpoint is not worth its space if most of its producers are gone.
    const keptCount = before > 2 * count ? 1 : 2;
    const largest = Math.max(before, count);
    const thinned = this.#checkpoints.thinning(largest, this.#savedHighWatermark, keptCount);
    return [...dropped, ...aborts, ...stored, ...thinned];
  }

  /** Forgets the aborts that have no records left, and returns the next changes that delete them. */
  droppingAborts(): StateChange[] {
    const { directory, key: replica } = this.#context;
    const floor = abortedFloor(this.keptStartOffset, directory.states.get(replica));
    return this.#storedAborts.dropping(this.transactions, floor);
  }

  saveHighWatermark(highWatermark: Offset): void {
    this.#savedHighWatermark = highWatermark;
    this.#context.directory.states.saveHighWatermark(this.#context.key, highWatermark);
    if (this.transactions.recentMarkers.length === 0) return;
    // After a restart, the high watermark falls back to the one on disk.
    const stored = this.#context.directory.states.get(this.#context.key).highWatermark;
    this.transactions.replicatedUpTo(Math.min(stored, highWatermark));
  }

  /** Adopts the log as it was reloaded after a truncation. The derived state changes in place. */
  reload(loaded: LoadedLog): void {
    this.head = loaded.head;
    this.layout.replaceAll(loaded.segments);
    this.#checkpoints = this.#scheduleOf(loaded);
    this.epochs.clear();
    for (const { epoch, startOffset } of loaded.epochs.starts) {
      this.epochs.assign(epoch, startOffset);
    }
    const nowMs = this.#context.ports.clock.wallMs();
    this.producers.restore(loaded.producers.entries(), loaded.producers.coverage(), nowMs);
    this.#storedProducersCount = storedCountOf(loaded);
    const { aborted, recentMarkers } = loaded.transactions;
    this.transactions.restore(aborted, recentMarkers);
    this.#storedAborts = loaded.storedAborts;
    this.cache.truncateTo(loaded.logEndOffset);
    this.cache.writtenUpTo(loaded.logEndOffset);
    this.#logEndOffset = loaded.logEndOffset;
    this.#savedHighWatermark = loaded.highWatermark;
  }

  #scheduleOf({ checkpointOffsets }: LoadedLog): CheckpointSchedule {
    return new CheckpointSchedule(this.#context.key, checkpointOffsets, this.layout.active);
  }
}
