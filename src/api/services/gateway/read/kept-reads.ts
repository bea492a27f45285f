/**
 * Holds what pages have fetched and not returned, for their next pages. A page takes its entry out, so
 * no fetched record is returned twice, and quotas count each one.
 */
import type { Pool } from "../../../../core/model/pool.ts";
import type { Timer, Timers } from "../../../../ports/clock.ts";
import { GATEWAY_LIMITS } from "../limits.ts";

interface Entry {
  readonly key: string;
  readonly value: unknown;
  readonly bytes: number;
  readonly expiry: Timer;
}

export class KeptReads {
  readonly #timers: Timers;
  readonly #pool: Pool;
  /** Oldest first. */
  readonly #entries = new Set<Entry>();

  constructor(timers: Timers, pool: Pool) {
    this.#timers = timers;
    this.#pool = pool;
  }

  /** A key must always stand for one kind of value. */
  keep(key: string, value: unknown, bytes: number): void {
    if (this.#entries.size >= GATEWAY_LIMITS.keptCount) this.dropOldest();
    const expiry = this.#timers.after(GATEWAY_LIMITS.keptMs, () => this.#drop(entry));
    const entry = { key, value, bytes, expiry };
    this.#entries.add(entry);
    this.#pool.add(bytes);
  }

  /** Removes and returns the key's value with the least distance, unless that is infinite. */
  take<Value>(key: string, distanceOf: (value: Value) => number): Value | undefined {
    let nearest: Entry | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries) {
      const distance = entry.key === key ? distanceOf(entry.value as Value) : least;
      if (distance < least) [nearest, least] = [entry, distance];
    }
    if (nearest !== undefined) this.#drop(nearest);
    return nearest?.value as Value | undefined;
  }

  /** Returns false if there is nothing to drop. */
  dropOldest(): boolean {
    const [oldest] = this.#entries;
    if (oldest !== undefined) this.#drop(oldest);
    return oldest !== undefined;
  }

  clear(): void {
    for (const entry of this.#entries) this.#drop(entry);
  }

  #drop(entry: Entry): void {
    entry.expiry.cancel();
    this.#entries.delete(entry);
    this.#pool.add(-entry.bytes);
  }
}
