/**
 * What `read_committed` needs to know of one log's ended transactions: which were aborted, and
 * which have a marker that may not be replicated yet. `ProducerStates` has the open ones.
 */
import { NONE, type Offset, type ProducerId } from "../model/ids.ts";
import { type BatchHeader, isControl, isTransactional, lastOffset } from "../record/batch.ts";
import type { EndedTransaction } from "./producer-states.ts";

export interface AbortedTransaction {
  readonly producerId: ProducerId;
  readonly firstOffset: Offset;
  readonly markerOffset: Offset;
  /** Every transaction with a later marker begins at or above this offset. */
  readonly stableOffset: Offset;
}

/** A marker, and the first offset of the oldest transaction that was open just before it. */
export type RecentMarker = readonly [markerOffset: Offset, firstUnstableOffset: Offset];

/** The index of the first item that is not `isBelow`, in a list where those come first. */
function lowerBound(count: number, isBelow: (at: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBelow(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The numbers of one aborted transaction, in the order in which they are also stored. */
const [PRODUCER, FIRST, MARKER, STABLE, WIDTH] = [0, 1, 2, 3, 4];
const NO_NUMBERS = new Float64Array(0);

/**
 * A log's aborted transactions, ordered by marker offset. It keeps those that retention or compaction
 * remove later. A log may have millions, so they are packed outside the JavaScript heap.
 */
export class AbortedIndex {
  #numbers = NO_NUMBERS;
  #size = 0;

  constructor(entries: readonly AbortedTransaction[] = []) {
    for (const entry of entries) this.push(entry);
  }

  /** The reverse of `numbers`. */
  static ofNumbers(numbers: ArrayLike<number>): AbortedIndex {
    const index = new AbortedIndex();
    index.#numbers = new Float64Array(numbers);
    index.#size = numbers.length / WIDTH;
    return index;
  }

  static join(parts: readonly AbortedIndex[]): AbortedIndex {
    const index = new AbortedIndex();
    index.#resize(parts.reduce((sum, { size }) => sum + size, 0));
    for (const part of parts) {
      index.#numbers.set(part.#view(0, part.size), index.#size * WIDTH);
      index.#size += part.size;
    }
    return index;
  }

  get size(): number {
    return this.#size;
  }

  /** Unpacks every transaction. */
  get entries(): AbortedTransaction[] {
    return Array.from({ length: this.#size }, (_, at) => this.at(at));
  }

  at(at: number): AbortedTransaction {
    return {
      producerId: this.#field(at, PRODUCER),
      firstOffset: this.#field(at, FIRST),
      markerOffset: this.#field(at, MARKER),
      stableOffset: this.#field(at, STABLE),
    };
  }

  /** -1 before the first transaction. */
  markerAt(at: number): Offset {
    return at < 0 ? NONE : this.#field(at, MARKER);
  }

  /** The transactions at the positions `[from, upTo)`, packed. */
  numbers(from: number, upTo: number): number[] {
    return Array.from(this.#view(from, upTo));
  }

  push({ producerId, firstOffset, markerOffset, stableOffset }: AbortedTransaction): void {
    if (this.#size * WIDTH === this.#numbers.length) this.#resize(Math.ceil(1.5 * this.#size) + 1);
    this.#numbers.set([producerId, firstOffset, markerOffset, stableOffset], this.#size++ * WIDTH);
  }

  /** How many transactions have their markers below `offset`. */
  countBelow(offset: Offset): number {
    return lowerBound(this.#size, (at) => this.markerAt(at) < offset);
  }

  /** Returns the transactions whose markers are at or above `offset`. */
  endedFrom(offset: Offset): AbortedIndex {
    const from = this.countBelow(offset);
    return from === 0 ? this : AbortedIndex.ofNumbers(this.#view(from, this.#size));
  }

  /** Returns the transactions that overlap the offsets `[from, upTo)`, ordered by marker offset. */
  overlapping(from: Offset, upTo: Offset): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    for (let at = this.countBelow(from); at < this.#size; at++) {
      if (this.#field(at, FIRST) < upTo) found.push(this.at(at));
      if (this.#field(at, STABLE) >= upTo) break;
    }
    return found;
  }

  /**
   * Maps each aborted data batch to its transaction. `headers` must be in offset order, and the
   * result keeps that order.
   */
  match(headers: readonly BatchHeader[]): Map<BatchHeader, AbortedTransaction> {
    const matches = new Map<BatchHeader, AbortedTransaction>();
    const [first] = headers;
    const last = headers.at(-1);
    if (first === undefined || last === undefined) return matches;
    const byProducer = new Map<ProducerId, AbortedTransaction[]>();
    for (const entry of this.overlapping(first.baseOffset, lastOffset(last) + 1).reverse()) {
      const stack = byProducer.get(entry.producerId);
      if (stack === undefined) byProducer.set(entry.producerId, [entry]);
      else stack.push(entry);
    }
    for (const header of headers) {
      if (!isTransactional(header) || isControl(header)) continue;
      const stack = byProducer.get(header.producerId) ?? [];
      while ((stack.at(-1)?.markerOffset ?? header.baseOffset) < header.baseOffset) stack.pop();
      const entry = stack.at(-1);
      if (entry && entry.firstOffset <= lastOffset(header)) matches.set(header, entry);
    }
    return matches;
  }

  #field(at: number, field: number): number {
    return this.#numbers[at * WIDTH + field] as number;
  }

  #view(from: number, upTo: number): Float64Array {
    return this.#numbers.subarray(from * WIDTH, upTo * WIDTH);
  }

  #resize(count: number): void {
    const numbers = new Float64Array(count * WIDTH);
    numbers.set(this.#numbers);
    this.#numbers = numbers;
  }
}

export class TransactionIndex {
  #aborted = new AbortedIndex();
  #recent: RecentMarker[] = [];

  /** Take this before an asynchronous read, so that it covers the batches that the read returns. */
  get aborted(): AbortedIndex {
    return this.#aborted;
  }

  /** The markers that were not known to be below the high watermark, for a checkpoint. */
  get recentMarkers(): readonly RecentMarker[] {
    return this.#recent;
  }

  add(ended: EndedTransaction): void {
    const { firstOffset, markerOffset, stableOffset } = ended;
    this.#recent.push([markerOffset, Math.min(firstOffset, stableOffset)]);
    if (!ended.committed) this.#aborted.push(ended);
  }

  /**
   * Returns the first offset of the oldest transaction whose marker is not below the high
   * watermark, or the high watermark if that is lower. `firstOpenOffset` is
   * `ProducerStates.firstUnstableOffset`.
   */
  lastStableOffset(highWatermark: Offset, firstOpenOffset: Offset | undefined): Offset {
    const next = this.#recent.length === 0 ? undefined : this.#recent[this.#below(highWatermark)];
    return Math.min(highWatermark, next?.[1] ?? firstOpenOffset ?? highWatermark);
  }

  /** Forgets the recent markers below the high watermark. */
  replicatedUpTo(highWatermark: Offset): void {
    if (this.#recent.length > 0) this.#recent.splice(0, this.#below(highWatermark));
  }

  /** Removes the aborted transactions whose markers are below `offset`, and returns the markers. */
  dropBelow(offset: Offset): Offset[] {
    const before = this.#aborted;
    this.#aborted = before.endedFrom(offset);
    return Array.from({ length: before.size - this.#aborted.size }, (_, at) => before.markerAt(at));
  }

  /** Takes over `aborted`, and adds to it. */
  restore(aborted: AbortedIndex, recent: readonly RecentMarker[]): void {
    this.#aborted = aborted;
    this.#recent = [...recent];
  }

  #below(offset: Offset): number {
    return lowerBound(this.#recent.length, (at) => (this.#recent[at] as RecentMarker)[0] < offset);
  }
}
