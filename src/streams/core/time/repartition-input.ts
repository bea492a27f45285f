/**
 * A partition of a repartition topic, in which the records of all upstream tasks interleave. Each
 * writer has a lane, and the lanes are merged by position. The records of a writer that is far ahead
 * wait in the topic and are read again, so memory is bounded and no writer can block another.
 */
import { assert } from "../../../core/base/assert.ts";
import {
  type Input,
  type InputRecord,
  Lane,
  NO_TIME,
  NO_WATERMARK,
  type Watermark,
  watermarkAt,
} from "./input.ts";
import { describeProcessed, ProcessedRecords } from "./processed-records.ts";
import { stampOf, withOriginalTime } from "./stamps.ts";

const MIN_HELD_BYTES = 2 << 20;
const MAX_HELD_BYTES = 8 << 20;
const SHARED_BYTES = 32 << 20;
/** The heap that a record takes besides its key and value. */
const RECORD_BYTES = 600;

/** The memory for each of the partitions that an instance reads. */
export function heldBytesOf(partitions: number): number {
  return Math.max(MIN_HELD_BYTES, Math.min(SHARED_BYTES / partitions, MAX_HELD_BYTES));
}

/** Whether the result of `save` says that a record from `offset` on is processed. */
export function hasProcessedFrom(saved: readonly number[], offset: number): boolean {
  const [base = 0, unstamped = 0, , ...described] = saved;
  return Math.max(base + unstamped, new ProcessedRecords(described, base).end) > offset;
}

class WriterLane extends Lane {
  /** The range of offsets in which records of the writer were left in the topic. */
  left: { from: number; last: number } | undefined;
  /** The writer's watermark after all records that were read. */
  ownMs = NO_TIME;
  othersMs = NO_TIME;
  queuedMs = NO_TIME;
  doneMs = NO_TIME;
  doneEnd = 0;
  bytes = 0;

  get offset(): number {
    return this.head?.record.offset ?? this.left?.from ?? Infinity;
  }

  /** Whether its next record has to be read again. */
  get isStarved(): boolean {
    return this.left !== undefined && this.head === undefined;
  }

  get watermark(): Watermark {
    const { head, left, queuedMs } = this;
    return head || left ? watermarkAt((head?.timeMs ?? queuedMs) - 1) : this;
  }

  onProcessed(offset: number, timeMs: number): void {
    this.doneEnd = offset + 1;
    this.doneMs = Math.max(this.doneMs, timeMs);
  }
}

export interface RepartitionOptions {
  /** The number of upstream tasks, or 0 if their order does not matter. */
  readonly writers: () => number;
  readonly heldBytes: number;
  /** The committed offset, and what was saved with it. */
  readonly offset: number;
  readonly saved: readonly number[];
}

export class RepartitionInput implements Input {
  readonly topic: string;
  readonly mayRepeatTime = true;
  seenMs = NO_TIME;
  reachedMs = NO_TIME;
  readonly #options: RepartitionOptions;
  /** Records without a position: those that 0.3.0 stored, or of a topology that needs no order. */
  readonly #unstamped = new WriterLane(false);
  readonly #writers: WriterLane[] = [];
  /** By the task's earlier owners. */
  readonly #processed: ProcessedRecords;
  /** The offset from which `add` gets records. */
  #readOffset: number;
  /** Every record below this offset was read at least once. */
  #end: number;
  #bytes = 0;
  /** The lanes from this one on belong to tasks that are gone, and get no more records. */
  #awaited = 0;

  constructor(topic: string, options: RepartitionOptions) {
    const { offset } = options;
    // An operator may have moved the offset forward since.
    const [base = offset, unstamped = 0, awaited = 0, ...described] = options.saved;
    this.topic = topic;
    this.#options = options;
    this.#readOffset = this.#end = offset;
    this.#unstamped.doneEnd = base + unstamped;
    this.#processed = new ProcessedRecords(described, base);
    this.#awaitWriters(awaited);
  }

  get pendingOffset(): number | undefined {
    if (this.#isResuming()) return this.#options.offset;
    const { offset } = this.#oldest();
    return offset < Infinity ? offset : undefined;
  }

  /** The upstream task whose watermark is lowest. */
  get slowestWriter(): number {
    const times = this.#writers
      .slice(0, this.#awaited)
      .map(({ head, watermark }) => (head ? Infinity : watermark.ownMs));
    return times.indexOf(Math.min(...times));
  }

  add(records: readonly InputRecord[]): void {
    if (records.length === 0) return;
    let awaited = this.#awaited;
    const detached = new Set(
      this.#writers.filter(({ left }) => left && left.from < this.#readOffset),
    );
    for (const each of records) {
      const record = withOriginalTime(each);
      const [writer, aheadMs = 0] = stampOf(record);
      const { offset } = record;
      const timeMs = record.timestamp + aheadMs;
      if (writer !== undefined && offset >= this.#end) awaited = Math.max(awaited, writer + 1);
      if (writer === undefined) {
        if (offset >= Math.max(this.#end, this.#unstamped.doneEnd))
          this.#queue(this.#unstamped, record, timeMs);
      } else if (offset >= this.#end && this.#processed.includes(writer, offset, timeMs)) {
        this.#writer(writer).onProcessed(offset, timeMs);
      } else this.#offer(this.#writer(writer), record, timeMs, detached);
    }
    this.#awaitWriters(awaited);
    this.#readOffset = records.at(-1)!.offset + 1;
    this.#end = Math.max(this.#end, this.#readOffset);
    for (const lane of this.#writers) {
      if (lane.left && !detached.has(lane))
        lane.left.from = Math.max(lane.left.from, this.#readOffset);
    }
  }

  /** All records that the writers wrote before these watermarks must have been added. */
  advance(watermarks: readonly Watermark[]): void {
    this.#awaitWriters(watermarks.length);
    for (let at = 0; at < watermarks.length; at++) {
      const { othersMs, ownMs } = watermarks[at]!;
      const lane = this.#writer(at);
      lane.ownMs = Math.max(lane.ownMs, ownMs);
      lane.othersMs = Math.max(lane.ownMs, othersMs);
      this.reachedMs = Math.max(this.reachedMs, ownMs);
    }
  }

  /** The next records come from this offset. */
  seek(offset: number): void {
    this.#readOffset = offset;
  }

  next(): Lane | undefined {
    if (this.#isResuming()) return undefined;
    const lane = this.#earliest();
    return lane?.head === undefined ? undefined : lane;
  }

  watermark(): Watermark {
    if (this.#isResuming()) return NO_WATERMARK;
    let ownMs = Infinity;
    let othersMs = Infinity;
    for (let at = 0; at < this.#writers.length; at++) {
      const lane = this.#writers[at]!;
      if (at >= this.#awaited && lane.offset === Infinity) continue;
      const { watermark } = lane;
      ownMs = Math.min(ownMs, watermark.ownMs);
      othersMs = Math.min(othersMs, watermark.othersMs);
    }
    return { ownMs, othersMs };
  }

  isIdleSince(): boolean {
    return false;
  }

  wanted(): number | "next" | undefined {
    if (this.next() !== undefined) return undefined;
    let offset = this.#end;
    for (const lane of this.#writers) if (lane.isStarved) offset = Math.min(offset, lane.offset);
    return offset === this.#readOffset ? "next" : offset;
  }

  compact(): void {
    for (const lane of [this.#unstamped, ...this.#writers]) {
      if (lane.bytes === 0) continue;
      for (const { record, timeMs } of lane.compact()) {
        lane.onProcessed(record.offset, timeMs);
        this.#count(lane, -sizeOf(record));
      }
    }
  }

  /** What a successor needs besides `offset`. Call it after `compact`. */
  save(offset: number): readonly number[] {
    if (this.#isResuming()) return this.#options.saved;
    const unstamped = Math.max(0, this.#unstamped.doneEnd - offset);
    return [offset, unstamped, this.#awaited, ...describeProcessed(this.#writers, offset)];
  }

  /** Until then, it is unknown where each lane continues. */
  #isResuming(): boolean {
    return this.#end < this.#processed.end;
  }

  /** The lane with the lowest unprocessed offset. */
  #oldest(): WriterLane {
    let oldest = this.#unstamped;
    for (const lane of this.#writers) if (lane.offset < oldest.offset) oldest = lane;
    return oldest;
  }

  /** The lane with the lowest position, unless another writer may still precede it. */
  #earliest(): WriterLane | undefined {
    if (this.#unstamped.head !== undefined) return this.#unstamped;
    let first = -1;
    let firstMs = Infinity;
    for (let at = 0; at < this.#writers.length; at++) {
      const lane = this.#writers[at]!;
      if (lane.isStarved) return undefined;
      const timeMs = lane.head?.timeMs ?? Infinity;
      if (timeMs >= firstMs) continue;
      first = at;
      firstMs = timeMs;
    }
    if (first < 0) return undefined;
    for (let at = 0; at < this.#awaited; at++) {
      const { head, ownMs } = this.#writers[at]!;
      if (head === undefined && ownMs < firstMs) return undefined;
    }
    return this.#writers[first];
  }

  /** Queues a record or leaves it in the topic, unless it was queued before. */
  #offer(lane: WriterLane, record: InputRecord, timeMs: number, detached: Set<Lane>): void {
    const { offset } = record;
    if (offset < (lane.left?.from ?? this.#end)) return;
    if (offset >= this.#end) lane.ownMs = lane.othersMs = Math.max(lane.ownMs, timeMs - 1);
    if (detached.has(lane)) lane.left!.last = Math.max(lane.left!.last, offset);
    else if (this.#isFull(lane)) {
      lane.left = { from: offset, last: lane.left?.last ?? offset };
      detached.add(lane);
    } else {
      this.#queue(lane, record, timeMs);
      if (offset === lane.left?.last) lane.left = undefined;
    }
  }

  #queue(lane: WriterLane, record: InputRecord, timeMs: number): void {
    assert(record.offset >= lane.doneEnd, "a processed record is never queued again");
    lane.push({ record, timeMs });
    lane.queuedMs = timeMs;
    if (timeMs > this.seenMs) this.seenMs = timeMs;
    this.#count(lane, sizeOf(record));
  }

  #count(lane: WriterLane, bytes: number): void {
    lane.bytes += bytes;
    this.#bytes += bytes;
  }

  /** Every lane can have its share, so all together hold at most twice the limit. */
  #isFull({ bytes }: WriterLane): boolean {
    const { heldBytes } = this.#options;
    return this.#bytes > heldBytes && bytes > heldBytes / this.#writers.length;
  }

  /** An upstream subtopology without stores can gain partitions, or get another input with fewer. */
  #awaitWriters(atLeast: number): void {
    const count = this.#options.writers();
    if (count === 0) return;
    this.#awaited = Math.max(count, atLeast);
    this.#writer(this.#awaited - 1);
  }

  #writer(index: number): WriterLane {
    while (this.#writers.length <= index) this.#writers.push(new WriterLane());
    return this.#writers[index]!;
  }
}

function sizeOf({ key, value }: InputRecord): number {
  return RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
}
