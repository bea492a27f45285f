/** When a log takes a checkpoint, and which ones it keeps. */
import type { Offset } from "../../../core/model/ids.ts";
import type { StateChange } from "../directory/replica-states.ts";
import type { Segment } from "../segments/segment.ts";
import type { Checkpoint } from "./checkpoint.ts";

/** Recovery and truncation read at most about this much after a checkpoint. */
const INTERVAL_BYTES = 16 * 1024 * 1024;
/** Older ones would serve only a truncation that reaches far below the high watermark. */
const KEPT_COUNT = 8;
/**
 * Replaying an interval of small batches takes up to a second, and a failover waits for a follower's
 * truncation. A log therefore takes an interim checkpoint after this many batches.
 */
const INTERIM_BATCHES_COUNT = 4_096;
/** A checkpoint holds every producer, so many producers make interim checkpoints rarer. */
const INTERIM_BATCHES_PER_PRODUCER = 16;
/** A truncation may remove the newest. They are counted apart, so that they displace no others. */
const INTERIM_KEPT_COUNT = 2;
/** With more producers, a checkpoint is large, and a log keeps only those that it is likely to need. */
const MANY_PRODUCERS_COUNT = 256;
/** Keeps checkpoints below about a tenth of the bytes that a log writes. */
const INTERVAL_BYTES_PER_PRODUCER = 2_048;

export class CheckpointSchedule {
  readonly #replica: string;
  /** Ascending. */
  #offsets: Offset[];
  /** Size of the active segment at the last checkpoint that was not an interim one. */
  #coveredBytes: number;
  /** Batches since the last checkpoint. */
  #batchesCount = 0;
  #interimOffsets: Offset[] = [];

  constructor(replica: string, offsets: readonly Offset[], active: Segment) {
    this.#replica = replica;
    this.#offsets = [...offsets];
    this.#coveredBytes = active.sizeBytes;
  }

  onBatchAdded(): void {
    this.#batchesCount++;
  }

  isDue(active: Segment, producersCount: number): boolean {
    const limit = Math.max(INTERIM_BATCHES_COUNT, INTERIM_BATCHES_PER_PRODUCER * producersCount);
    if (this.#batchesCount >= limit) return true;
    return this.#isIntervalOver(active, INTERVAL_BYTES_PER_PRODUCER * producersCount);
  }

  /** Records that a checkpoint covers the whole active segment. */
  taken(active: Segment): void {
    const isEarly = !active.isEmpty && !this.#isIntervalOver(active);
    if (isEarly && this.#batchesCount >= INTERIM_BATCHES_COUNT) {
      this.#interimOffsets.push(active.endOffset);
    } else this.#coveredBytes = active.sizeBytes;
    this.#batchesCount = 0;
  }

  /**
   * Returns the changes that drop the checkpoints in `(from, to)`, whose batches no longer exist.
   */
  forgetting(from: Offset, to: Offset): StateChange[] {
    return this.#dropping(this.#offsets.filter((offset) => offset > from && offset < to));
  }

  /** Returns the changes that store a checkpoint and drop the oldest ones. */
  storing(checkpoint: Checkpoint): StateChange[] {
    if (this.#offsets.at(-1) !== checkpoint.offset) this.#offsets.push(checkpoint.offset);
    const interim = this.#offsets.filter((offset) => this.#interimOffsets.includes(offset));
    const regular = this.#offsets.filter((offset) => !interim.includes(offset));
    return [
      { type: "checkpoint", replica: this.#replica, checkpoint },
      ...this.#dropping(regular.slice(0, -KEPT_COUNT)),
      ...this.#dropping(interim.slice(0, -INTERIM_KEPT_COUNT)),
    ];
  }

  /**
   * Returns the changes that drop all but `keptCount` of the checkpoints up to the high watermark, if
   * they are large. Only a truncation of committed records could use them.
   */
  thinning(producersCount: number, highWatermark: Offset, keptCount: number): StateChange[] {
    if (producersCount <= MANY_PRODUCERS_COUNT) return [];
    const committed = this.#offsets.filter((offset) => offset <= highWatermark);
    return this.#dropping(committed.slice(0, -keptCount));
  }

  #isIntervalOver(active: Segment, atLeastBytes = 0): boolean {
    return active.sizeBytes - this.#coveredBytes >= Math.max(INTERVAL_BYTES, atLeastBytes);
  }

  #dropping(gone: readonly Offset[]): StateChange[] {
    const isKept = (offset: Offset): boolean => !gone.includes(offset);
    this.#offsets = this.#offsets.filter(isKept);
    this.#interimOffsets = this.#interimOffsets.filter(isKept);
    return gone.map((offset) => ({ type: "drop-checkpoint", replica: this.#replica, offset }));
  }
}
