/** A number for each of the keys that were set last, in memory. No result may depend on it. */
import type { Binary } from "./rows.ts";

/** Between one and two times this many keys are kept. */
const GENERATION_KEYS = 10_000;

export class RecentKeys {
  #newer = new Map<Binary, number>();
  #older = new Map<Binary, number>();
  #largestEvicted = -Infinity;

  get(id: Binary): number | undefined {
    return this.#newer.get(id) ?? this.#older.get(id);
  }

  /** The largest number that the key can have had, even if it was evicted. */
  upperBound(id: Binary): number {
    return this.get(id) ?? this.#largestEvicted;
  }

  set(id: Binary, value: number): void {
    if (this.#newer.set(id, value).size < GENERATION_KEYS) return;
    for (const evicted of this.#older.values())
      this.#largestEvicted = Math.max(this.#largestEvicted, evicted);
    this.#older = this.#newer;
    this.#newer = new Map();
  }
}
