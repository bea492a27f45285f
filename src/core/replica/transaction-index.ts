/**
 * What `read_committed` needs to know of one log's ended transactions: which were aborted, and
 * which have a marker that may not be replicated yet. `ProducerStates` has the open ones.
 */
import type { Offset, ProducerId } from "../model/ids.ts";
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
function lowerBound<Item>(items: readonly Item[], isBelow: (item: Item) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBelow(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A log's aborted transactions. It keeps those that retention or compaction remove later. */
export class AbortedIndex {
  /** Ordered by marker offset. */
  readonly entries: readonly AbortedTransaction[];

  constructor(entries: readonly AbortedTransaction[]) {
    this.entries = entries;
  }

  /** Returns the transactions whose markers are at or above `offset`. */
  endedFrom(offset: Offset): AbortedTransaction[] {
    return this.entries.slice(this.#indexOf(offset));
  }

  /** Returns the transactions whose markers are below `offset`. */
  endedBelow(offset: Offset): AbortedTransaction[] {
    return this.entries.slice(0, this.#indexOf(offset));
  }

  /** Returns the transactions that overlap the offsets `[from, upTo)`, ordered by marker offset. */
  overlapping(from: Offset, upTo: Offset): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    for (let at = this.#indexOf(from); at < this.entries.length; at++) {
      const entry = this.entries[at] as AbortedTransaction;
      if (entry.firstOffset < upTo) found.push(entry);
      if (entry.stableOffset >= upTo) break;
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

  #indexOf(offset: Offset): number {
    return lowerBound(this.entries, ({ markerOffset }) => markerOffset < offset);
  }
}

export class TransactionIndex {
  #entries: AbortedTransaction[] = [];
  #aborted = new AbortedIndex(this.#entries);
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
    const { producerId, firstOffset, markerOffset, stableOffset } = ended;
    this.#recent.push([markerOffset, Math.min(firstOffset, stableOffset)]);
    if (!ended.committed) {
      this.#entries.push({ producerId, firstOffset, markerOffset, stableOffset });
    }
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

  /** Removes and returns the aborted transactions whose markers are below `offset`. */
  dropBelow(offset: Offset): AbortedTransaction[] {
    const dropped = this.#aborted.endedBelow(offset);
    if (dropped.length > 0) this.restore(this.#entries.slice(dropped.length), this.#recent);
    return dropped;
  }

  restore(aborted: readonly AbortedTransaction[], recent: readonly RecentMarker[]): void {
    this.#entries = [...aborted];
    this.#aborted = new AbortedIndex(this.#entries);
    this.#recent = [...recent];
  }

  #below(offset: Offset): number {
    return lowerBound(this.#recent, ([markerOffset]) => markerOffset < offset);
  }
}
