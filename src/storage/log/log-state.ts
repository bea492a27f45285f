/**
 * A log as it is known in memory, including batches that are not written yet: its offsets, its
 * segments, and the state that is derived from its batches.
 */
import type { TopicConfig } from "../../config/topic-config.ts";
import type { Offset } from "../../model/ids.ts";
import type { Batch } from "../../record/batch.ts";
import type { LeaderEpochs } from "../../replica/leader-epochs.ts";
import type { ProducerStates } from "../../replica/producer-states.ts";
import { TransactionIndex } from "../../replica/transaction-index.ts";
import type { ReplicaHead } from "../directory/replica-states.ts";
import { Segment } from "../segments/segment.ts";
import { outOfRange } from "../storage-error.ts";
import { type Checkpoint, emptySegmentSummary } from "./checkpoint.ts";
import { CheckpointSchedule } from "./checkpoint-schedule.ts";
import type { LogContext } from "./log-context.ts";
import type { LoadedLog } from "./log-loading.ts";
import { SegmentLayout } from "./segment-layout.ts";
import { type TailBudget, TailCache } from "./tail-cache.ts";

export class LogState {
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  readonly transactions = new TransactionIndex();
  readonly layout: SegmentLayout;
  readonly cache: TailCache;
  config: TopicConfig;
  /** The log start and the clean flag. Code that replaces the head also commits it. */
  head: ReplicaHead;

  readonly #context: LogContext;
  #checkpoints: CheckpointSchedule;
  #logEndOffset: Offset;
  #savedHighWatermark: Offset;

  constructor(context: LogContext, loaded: LoadedLog, config: TopicConfig, budget: TailBudget) {
    this.#context = context;
    this.epochs = loaded.epochs;
    this.producers = loaded.producers;
    const { inheritedProducersBelow } = loaded.head;
    if (inheritedProducersBelow !== undefined) this.producers.inherit(inheritedProducersBelow);
    this.layout = new SegmentLayout(context, loaded.segments);
    this.cache = new TailCache(budget);
    this.cache.writtenUpTo(loaded.logEndOffset);
    this.config = config;
    this.head = loaded.head;
    this.#checkpoints = this.#scheduleOf(loaded);
    this.#logEndOffset = loaded.logEndOffset;
    this.#savedHighWatermark = loaded.highWatermark;
  }

  get logStartOffset(): Offset {
    return this.head.logStartOffset;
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

  get isCompacted(): boolean {
    return this.config.cleanupPolicy.includes("compact");
  }

  assertInRange(offset: Offset): void {
    if (offset >= this.logStartOffset && offset <= this.#logEndOffset) return;
    throw outOfRange(offset, this.logStartOffset, this.#logEndOffset);
  }

  /** See `PartitionLog.lastStableOffset`. */
  lastStableOffset(highWatermark: Offset): Offset {
    const { firstUnstableOffset } = this.producers;
    const stable = this.transactions.lastStableOffset(highWatermark, firstUnstableOffset);
    return Math.min(highWatermark, Math.max(stable, this.logStartOffset));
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
    };
  }

  saveHighWatermark(highWatermark: Offset): void {
    this.#savedHighWatermark = highWatermark;
    this.#context.directory.states.saveHighWatermark(this.#context.key, highWatermark);
  }

  /** Adopts the log as it was reloaded after a truncation. `epochs` and `producers` change in place. */
  reload(loaded: LoadedLog): void {
    this.head = loaded.head;
    this.layout.replaceAll(loaded.segments);
    this.#checkpoints = this.#scheduleOf(loaded);
    this.epochs.clear();
    for (const { epoch, startOffset } of loaded.epochs.starts) {
      this.epochs.assign(epoch, startOffset);
    }
    this.producers.restore(loaded.producers.entries(), loaded.producers.coverage());
    this.cache.truncateTo(loaded.logEndOffset);
    this.cache.writtenUpTo(loaded.logEndOffset);
    this.#logEndOffset = loaded.logEndOffset;
    this.#savedHighWatermark = loaded.highWatermark;
  }

  #scheduleOf({ checkpointOffsets }: LoadedLog): CheckpointSchedule {
    return new CheckpointSchedule(this.#context.key, checkpointOffsets, this.layout.active);
  }
}
