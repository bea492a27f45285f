/**
 * A partition of a repartition topic, in which the records of all upstream tasks interleave. Each
 * writer has a lane, and the lanes are merged by position. The records of a writer that is far ahead
 * wait in the topic and are read again, so memory is bounded and no writer can block another.
 */
import {
  type Input,
  type InputRecord,
  Lane,
  NO_TIME,
  NO_WATERMARK,
  type Watermark,
} from "./input.ts";
import { decodeNumbers, POSITION_HEADER, PROGRESS_HEADER } from "./stamps.ts";

const MIN_HELD_BYTES = 2 << 20;
const MAX_HELD_BYTES = 8 << 20;
const SHARED_BYTES = 32 << 20;
/** The heap that a record takes besides its key and value. */
const RECORD_BYTES = 600;

/** The memory for each of the partitions that an instance reads. */
export function heldBytesOf(partitions: number): number {
  return Math.max(MIN_HELD_BYTES, Math.min(SHARED_BYTES / partitions, MAX_HELD_BYTES));
}

class WriterLane extends Lane {
  /** The writer's records below this offset are queued or processed. */
  cursor = 0;
  /** The writer's watermark at the cursor. */
  ownMs = NO_TIME;
  othersMs = NO_TIME;
  bytes = 0;

  get offset(): number {
    return this.head?.record.offset ?? this.cursor;
  }

  get watermark(): Watermark {
    const { head } = this;
    return head === undefined ? this : { ownMs: head.timeMs - 1, othersMs: head.timeMs - 1 };
  }
}

export interface RepartitionOptions {
  /** The number of upstream tasks to wait for. */
  readonly writers: () => number;
  readonly heldBytes: number;
  /** The committed offset, and what was saved with it. */
  readonly offset: number;
  readonly saved: readonly number[];
}

export class RepartitionInput implements Input {
  readonly topic: string;
  seenMs = NO_TIME;
  reachedMs = NO_TIME;
  readonly #options: RepartitionOptions;
  /** Records without a position: those of 0.3.0, or of a topology that needs no order. */
  readonly #unstamped = new WriterLane(false);
  readonly #writers: WriterLane[] = [];
  /** The offset from which `add` gets records. */
  #readOffset: number;
  #bytes = 0;
  #awaited = 0;

  constructor(topic: string, options: RepartitionOptions) {
    const { offset } = options;
    // An operator may have moved the offset forward since.
    const [base = offset, ...saved] = options.saved;
    this.topic = topic;
    this.#options = options;
    this.#readOffset = offset;
    this.#unstamped.cursor = Math.max(offset, base + (saved[0] ?? 0));
    let before = NO_WATERMARK;
    for (let at = 1; at + 2 < saved.length; at += 3) {
      const lane = this.#writer(this.#writers.length);
      lane.cursor = Math.max(offset, base + saved[at]!);
      lane.ownMs = before.ownMs + saved[at + 1]!;
      lane.othersMs = lane.ownMs + (before.othersMs - before.ownMs) + saved[at + 2]!;
      this.reachedMs = Math.max(this.reachedMs, lane.ownMs);
      before = lane;
    }
    this.#countWriters();
  }

  get pendingOffset(): number | undefined {
    const offset = Math.min(...this.#lanes().map((lane) => lane.offset));
    return offset < this.#end() ? offset : undefined;
  }

  /** The upstream task whose watermark is lowest. */
  get slowestWriter(): number {
    const times = this.#writers.map(({ head, ownMs }) => (head === undefined ? ownMs : Infinity));
    return times.indexOf(Math.min(...times));
  }

  add(records: readonly InputRecord[]): void {
    if (records.length === 0) return;
    this.#countWriters();
    const detached = new Set(this.#lanes().filter(({ cursor }) => cursor < this.#readOffset));
    for (const record of records) {
      const header = record.headers[0];
      if (header?.key === PROGRESS_HEADER) {
        this.#advance(decodeNumbers(String(header.value)), record.offset, detached);
        continue;
      }
      const [writer, aheadMs = 0] =
        header?.key === POSITION_HEADER ? decodeNumbers(String(header.value)) : [];
      const lane = writer === undefined ? this.#unstamped : this.#writer(writer);
      if (record.offset < lane.cursor || detached.has(lane)) continue;
      if (this.#isFull(lane)) {
        lane.cursor = record.offset;
        detached.add(lane);
      } else this.#queue(lane, record, record.timestamp + aheadMs);
    }
    this.#readOffset = records.at(-1)!.offset + 1;
    for (const lane of this.#lanes()) {
      if (!detached.has(lane)) lane.cursor = Math.max(lane.cursor, this.#readOffset);
    }
  }

  /** The next records come from this offset. */
  seek(offset: number): void {
    this.#readOffset = offset;
  }

  next(): Lane | undefined {
    if (this.#unstamped.head !== undefined) return this.#unstamped;
    const first = this.#first();
    if (first < 0) return undefined;
    for (let at = 0; at < this.#awaited; at++) if (this.#mayPrecede(at, first)) return undefined;
    return this.#writers[first];
  }

  watermark(): Watermark {
    let ownMs = Infinity;
    let othersMs = Infinity;
    for (const { watermark } of this.#writers) {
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
    const first = this.#first();
    const needed = this.#writers.filter((_, at) => first < 0 || this.#mayPrecede(at, first));
    const offset = Math.min(this.#unstamped.cursor, ...needed.map(({ cursor }) => cursor));
    return offset === this.#readOffset ? "next" : offset;
  }

  compact(): void {
    for (const lane of this.#lanes()) {
      for (const { record } of lane.compact()) this.#count(lane, -sizeOf(record));
    }
  }

  /** What a successor needs besides `offset`. Each time is relative to the writer before, because an offset's metadata is small. */
  save(offset: number): number[] {
    const saved = [offset, Math.max(0, this.#unstamped.offset - offset)];
    let before = NO_WATERMARK;
    for (const lane of this.#writers) {
      const { othersMs, ownMs } = lane.watermark;
      saved.push(
        Math.max(0, lane.offset - offset),
        ownMs - before.ownMs,
        othersMs - ownMs - (before.othersMs - before.ownMs),
      );
      before = lane.watermark;
    }
    return saved;
  }

  /** The writer with the oldest queued record, or -1. */
  #first(): number {
    let first = -1;
    let firstMs = Infinity;
    for (let at = 0; at < this.#writers.length; at++) {
      const timeMs = this.#writers[at]!.head?.timeMs ?? Infinity;
      if (timeMs >= firstMs) continue;
      first = at;
      firstMs = timeMs;
    }
    return first;
  }

  #mayPrecede(writer: number, first: number): boolean {
    const { head, ownMs } = this.#writers[writer]!;
    return (
      head === undefined && ownMs < this.#writers[first]!.head!.timeMs - Number(writer > first)
    );
  }

  #advance(progress: readonly number[], offset: number, detached: ReadonlySet<Lane>): void {
    for (let at = 0; at + 2 < progress.length; at += 3) {
      const lane = this.#writer(progress[at]!);
      if (offset < lane.cursor || detached.has(lane)) continue;
      lane.ownMs = Math.max(lane.ownMs, progress[at + 1]!);
      lane.othersMs = Math.max(lane.ownMs, progress[at + 2]!);
      this.reachedMs = Math.max(this.reachedMs, progress[at + 1]!);
    }
  }

  #queue(lane: WriterLane, record: InputRecord, timeMs: number): void {
    lane.push({ record, timeMs });
    if (timeMs > this.seenMs) this.seenMs = timeMs;
    lane.ownMs = lane.othersMs = Math.max(lane.ownMs, timeMs - 1);
    this.#count(lane, sizeOf(record));
  }

  #count(lane: WriterLane, bytes: number): void {
    lane.bytes += bytes;
    this.#bytes += bytes;
  }

  /** Every lane can have its share, so all together hold at most twice the limit. */
  #isFull({ bytes, movesTime }: WriterLane): boolean {
    const { heldBytes } = this.#options;
    return movesTime && this.#bytes > heldBytes && bytes > heldBytes / this.#writers.length;
  }

  /** An upstream subtopology without stores can gain partitions. */
  #countWriters(): void {
    const count = this.#options.writers();
    if (count === 0) return;
    this.#writer(count - 1);
    this.#awaited = this.#writers.length;
  }

  #writer(index: number): WriterLane {
    while (this.#writers.length <= index) {
      const lane = new WriterLane();
      lane.cursor = this.#end();
      this.#writers.push(lane);
    }
    return this.#writers[index]!;
  }

  #end(): number {
    return Math.max(...this.#lanes().map(({ cursor }) => cursor));
  }

  #lanes(): WriterLane[] {
    return [this.#unstamped, ...this.#writers];
  }
}

function sizeOf({ key, value }: InputRecord): number {
  return RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
}
