/**
 * The ready records that watching members were told of. An offer locks nothing. It only keeps the
 * leader from waking every idle member for one record.
 */

/** A member that has not fetched by then may be hung, so the next one is told. */
export const OFFER_MS = 50;

export class Offers {
  /** In the order of their deadlines. */
  readonly #byOwner = new Map<string, { readonly count: number; readonly untilMs: number }>();
  #count = 0;

  /** When the first offer expires, or Infinity. */
  get nextDeadlineMs(): number {
    return this.#count === 0
      ? Infinity
      : (this.#byOwner.values().next().value?.untilMs ?? Infinity);
  }

  /** Offers the ready records that no other member was told of, and returns their number. */
  make(owner: string, wantedCount: number, readyCount: number, nowMs: number): number {
    this.withdraw(owner);
    const count = Math.min(wantedCount, readyCount - this.#count);
    if (count <= 0) return 0;
    this.#byOwner.set(owner, { count, untilMs: nowMs + OFFER_MS });
    this.#count += count;
    return count;
  }

  withdraw(owner: string): void {
    this.#count -= this.#byOwner.get(owner)?.count ?? 0;
    this.#byOwner.delete(owner);
  }

  expire(nowMs: number): void {
    for (const [owner, { untilMs }] of this.#byOwner) if (untilMs <= nowMs) this.withdraw(owner);
  }
}
