/**
 * The wall clock, with suspicion of its jumps. Until a jump has lasted for `SETTLE_MS`, the time is
 * taken to lie between the old clock and the new one. Delivering by the earlier bound, and counting
 * delays from the later one, keeps a passing jump from making any record early.
 */

export const SETTLE_MS = 30_000;
/** The two clocks are read one after the other, in whole milliseconds, and drift apart slowly. */
const TOLERANCE_MS = 100;

export interface TimeBounds {
  readonly earliestMs: number;
  readonly latestMs: number;
}

export class SteadyClock {
  /** The trusted difference between the wall clock and the monotonic one. */
  #offsetMs: number | undefined;
  #jump: { readonly offsetMs: number; readonly sinceMs: number } | undefined;

  /** Call it about every second, so that the start of a jump is seen. */
  read(wallMs: number, monotonicMs: number): TimeBounds {
    const offsetMs = wallMs - monotonicMs;
    const differs = (other: number): boolean => Math.abs(offsetMs - other) > TOLERANCE_MS;
    if (this.#offsetMs !== undefined && differs(this.#offsetMs)) {
      if (this.#jump === undefined || differs(this.#jump.offsetMs)) {
        this.#jump = { offsetMs, sinceMs: monotonicMs };
      }
      if (monotonicMs - this.#jump.sinceMs < SETTLE_MS) {
        const oldMs = monotonicMs + this.#offsetMs;
        return { earliestMs: Math.min(wallMs, oldMs), latestMs: Math.max(wallMs, oldMs) };
      }
    }
    this.#offsetMs = offsetMs;
    this.#jump = undefined;
    return { earliestMs: wallMs, latestMs: wallMs };
  }
}
