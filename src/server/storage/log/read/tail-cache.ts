/**
 * Keeps a log's most recent batches in memory, contiguous up to the log end. Followers and
 * consumers at the tail read them without disk access, even before they are written. Unwritten
 * batches are never evicted; the append queue limits their size. Batches that went to the journal are
 * read from there.
 */
import type { Offset } from "../../../../core/model/ids.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { type Batch, lastOffset } from "../../../../core/record/batch.ts";

/**
 * The memory for a batch's header, view and buffer objects: about 500 bytes of V8's heap and 200 outside it.
 */
const BATCH_OVERHEAD_BYTES = 700;
/** A view is copied if it and its neighbours use less than this part of the buffer they pin. */
const PINNED_RATIO = 4;

/** The size of an idle cache. Readers at the tail have already fetched the rest. */
const IDLE_BYTES = 64 * 1024;

export function cost(batch: Batch): number {
  return batch.bytes.length + BATCH_OVERHEAD_BYTES;
}

/**
 * The shared budget of a broker's tail caches. The least recently written log is evicted first.
 */
export class TailBudget {
  readonly #limitBytes: number;
  /** Those that may have batches to evict, in order of last write. */
  readonly #caches = new Set<TailCache>();
  /** Written to since the last `trimIdle`. */
  readonly #busy = new Set<TailCache>();
  #bytes = 0;

  constructor(limitBytes: number = LIMITS.tailCacheTotalBytes) {
    this.#limitBytes = limitBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  grow(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= this.#limitBytes) return;
    for (const cache of this.#caches) {
      cache.evict(this.#bytes - this.#limitBytes);
      if (this.#bytes <= this.#limitBytes) return;
      // The rest is unwritten. With thousands of such caches, each append would visit them all.
      this.#caches.delete(cache);
    }
  }

  written(cache: TailCache): void {
    this.#caches.delete(cache);
    this.#caches.add(cache);
    this.#busy.add(cache);
  }

  /** Shrinks the caches that had no write since the previous call to `IDLE_BYTES`. */
  trimIdle(): void {
    for (const cache of this.#caches) {
      if (!this.#busy.has(cache)) cache.evict(cache.bytes - IDLE_BYTES);
    }
    this.#busy.clear();
  }

  shrink(cache: TailCache, bytes: number): void {
    this.#bytes -= bytes;
    if (cache.bytes === 0) this.#caches.delete(cache);
  }
}

export class TailCache {
  readonly #budget: TailBudget;
  readonly #limitBytes: number;
  /** Entries start at index `#first`. The empty slots before it are removed occasionally. */
  #batches: (Batch | undefined)[] = [];
  #first = 0;
  #bytes = 0;
  #writtenEnd: Offset = 0;
  #keptOffset: Offset = Infinity;

  constructor(budget: TailBudget, limitBytes: number = LIMITS.tailCachePartitionBytes) {
    this.#budget = budget;
    this.#limitBytes = limitBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get count(): number {
    return this.#batches.length - this.#first;
  }

  push(batch: Batch): void {
    this.#batches.push(batch);
    this.#bytes += cost(batch);
    this.#budget.grow(cost(batch));
    this.#trim();
  }

  /** Records that all batches below `offset` are in the store and may be evicted. */
  writtenUpTo(offset: Offset): void {
    let index = this.#find(this.#writtenEnd);
    this.#writtenEnd = offset;
    if (this.count === 0) return;
    const written = this.#batches.slice(index, this.#find(offset)) as Batch[];
    for (const batch of unpinned(written)) this.#batches[index++] = batch;
    this.#budget.written(this);
    this.#trim();
  }

  /** Batches from `offset` on may exceed this cache's limit, though not the shared budget. */
  keepFrom(offset: Offset): void {
    this.#keptOffset = offset;
    this.#trim();
  }

  #trim(): void {
    if (this.#bytes <= this.#limitBytes) return;
    this.evict(this.#bytes - this.#limitBytes, Math.min(this.#writtenEnd, this.#keptOffset));
  }

  /** Forgets the batches below `offset`, which are written. */
  dropBelow(offset: Offset): void {
    this.#writtenEnd = offset;
    this.evict(this.#bytes);
  }

  /** Evicts the oldest written batches, until `bytes` are freed or none is left. */
  evict(bytes: number, below: Offset = this.#writtenEnd): void {
    let freed = 0;
    while (freed < bytes && this.#first < this.#batches.length) {
      const batch = this.#batches[this.#first] as Batch;
      if (lastOffset(batch.header) >= below) break;
      this.#batches[this.#first] = undefined;
      this.#first++;
      freed += cost(batch);
    }
    if (freed > 0) this.#freed(freed);
    if (this.#first > 64 && this.#first * 2 > this.#batches.length) {
      this.#batches.splice(0, this.#first);
      this.#first = 0;
    }
  }

  /** Evicts the batches below `offset`, because the store no longer has all of their records. */
  evictBelow(offset: Offset): void {
    let bytes = 0;
    for (let index = this.#first; index < this.#batches.length; index++) {
      const batch = this.#batches[index] as Batch;
      if (batch.header.baseOffset >= offset) break;
      bytes += cost(batch);
    }
    this.evict(bytes);
  }

  /** As `PartitionLog.read`; undefined if `from` lies before the cache. */
  read(from: Offset, maxBytes: number, upTo: Offset): Batch[] | undefined {
    const oldest = this.#batches[this.#first];
    if (oldest === undefined || from < oldest.header.baseOffset) return undefined;
    const out: Batch[] = [];
    let bytes = 0;
    for (let index = this.#find(from); index < this.#batches.length; index++) {
      const batch = this.#batches[index] as Batch;
      if (lastOffset(batch.header) >= upTo) break;
      if (out.length > 0 && bytes + batch.bytes.length > maxBytes) break;
      out.push(batch);
      bytes += batch.bytes.length;
    }
    return out;
  }

  /** Forgets every batch that reaches `offset` or lies above it. */
  truncateTo(offset: Offset): void {
    let freed = 0;
    while (this.#batches.length > this.#first) {
      const batch = this.#batches.at(-1) as Batch;
      if (lastOffset(batch.header) < offset) break;
      this.#batches.pop();
      freed += cost(batch);
    }
    if (freed > 0) this.#freed(freed);
  }

  clear(): void {
    const freed = this.#bytes;
    this.#batches = [];
    this.#first = 0;
    if (freed > 0) this.#freed(freed);
  }

  #freed(bytes: number): void {
    this.#bytes -= bytes;
    this.#budget.shrink(this, bytes);
  }

  /** Index of the first batch whose last offset is >= `offset`. */
  #find(offset: Offset): number {
    let low = this.#first;
    let high = this.#batches.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (lastOffset((this.#batches[middle] as Batch).header) < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * Copies batches that would pin much more memory than they use. A small view keeps its whole
 * network buffer alive while it is cached. Views of the same buffer are counted together, because
 * any one of them keeps the buffer alive.
 */
function unpinned(batches: readonly Batch[]): readonly Batch[] {
  let wasteful = false;
  const used = new Map<ArrayBufferLike, number>();
  for (const { bytes } of batches) {
    const { buffer } = bytes;
    if (bytes.length * PINNED_RATIO < buffer.byteLength) wasteful = true;
    used.set(buffer, (used.get(buffer) ?? 0) + bytes.length);
  }
  if (!wasteful) return batches;
  return batches.map((batch) => {
    const { buffer } = batch.bytes;
    if ((used.get(buffer) as number) * PINNED_RATIO >= buffer.byteLength) return batch;
    // `new` and `set`: `slice` of a Node Buffer would be a view again.
    const bytes = new Uint8Array(batch.bytes.length);
    bytes.set(batch.bytes);
    return { header: batch.header, bytes };
  });
}
