/**
 * Reuses the buffers into which consumers' batches are read. V8 runs a full collection for every 64 MB
 * of new buffers that outlive its young generation, and on a busy broker nearly all of them do.
 *
 * A buffer returns to the pool when all its holders have released it. A holder need not do that: the
 * buffer is then never reused, and the garbage collector frees it.
 */
import { assert } from "../../../../core/base/assert.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import type { Batch } from "../../../../core/record/batch.ts";
import type { Allocate } from "../../../../ports/key-value-store.ts";
import type { Ports } from "../../../../ports/ports.ts";
import type { Release } from "../../log-api.ts";

/**
 * The limit for buffers that wait for reuse. Many readers release and take buffers in waves, so this is
 * half of a listener's memory for responses.
 */
const FREE_BYTES = LIMITS.answersBytes / 2;
/** Sizes are rounded up to this many leading bits, which adds at most an eighth. */
const SIZE_BITS = 4;

interface Pooled {
  readonly bytes: Uint8Array;
  holdersCount: number;
  isIdle: boolean;
}

export class BufferPool {
  readonly #poison: Ports["poison"];
  readonly #known = new WeakMap<ArrayBufferLike, Pooled>();
  /** By size, the most recently used last. */
  readonly #free = new Map<number, Pooled[]>();
  #freeBytes = 0;

  constructor(poison?: Ports["poison"]) {
    this.#poison = poison;
  }

  /** Provides the buffers for one read, and holds them until `release`. */
  lend(): { readonly allocate: Allocate; readonly release: Release } {
    const held: Pooled[] = [];
    return {
      allocate: (sizeBytes) => {
        const pooled = this.#take(roundUp(sizeBytes));
        held.push(pooled);
        return pooled.bytes.subarray(0, sizeBytes);
      },
      release: () => this.#release(held),
    };
  }

  /** Keeps the bytes of these batches unchanged until the result is called. */
  hold(batches: readonly Batch[]): Release {
    const held: Pooled[] = [];
    for (const { bytes } of batches) {
      const pooled = this.#known.get(bytes.buffer);
      if (pooled === undefined || pooled === held.at(-1)) continue;
      assert(pooled.holdersCount > 0, "a batch is held before its buffer is released");
      pooled.holdersCount++;
      held.push(pooled);
    }
    return () => this.#release(held);
  }

  /** Drops the buffers that no read has used since the previous call. */
  trimIdle(): void {
    for (const [sizeBytes, free] of this.#free) {
      const kept = free.filter(({ isIdle }) => !isIdle);
      for (const pooled of kept) pooled.isIdle = true;
      this.#freeBytes -= (free.length - kept.length) * sizeBytes;
      if (kept.length === 0) this.#free.delete(sizeBytes);
      else this.#free.set(sizeBytes, kept);
    }
  }

  #take(sizeBytes: number): Pooled {
    const reused = this.#free.get(sizeBytes)?.pop();
    if (reused === undefined) {
      const pooled = { bytes: new Uint8Array(sizeBytes), holdersCount: 1, isIdle: false };
      this.#known.set(pooled.bytes.buffer, pooled);
      return pooled;
    }
    this.#freeBytes -= sizeBytes;
    reused.holdersCount = 1;
    reused.isIdle = false;
    return reused;
  }

  /** Empties `held`, so that a second call releases nothing. */
  #release(held: Pooled[]): void {
    for (let pooled = held.pop(); pooled !== undefined; pooled = held.pop()) {
      const { length } = pooled.bytes;
      if (--pooled.holdersCount > 0 || this.#freeBytes + length > FREE_BYTES) continue;
      this.#poison?.(pooled.bytes);
      const free = this.#free.get(length);
      if (free === undefined) this.#free.set(length, [pooled]);
      else free.push(pooled);
      this.#freeBytes += length;
    }
  }
}

function roundUp(sizeBytes: number): number {
  const step = 1 << Math.max(0, 32 - Math.clz32(sizeBytes) - SIZE_BITS);
  return Math.ceil(sizeBytes / step) * step;
}
