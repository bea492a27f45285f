/**
 * Throttles background work. It runs at full speed while the machine has idle CPU time, and slowly
 * otherwise. It never stops, because a log that is never cleaned fills the disk.
 */

/** With less than this share of total CPU time idle, other threads often wait for a CPU. */
const IDLE_SHARE_MIN = 0.25;
export const BYTES_PER_SECOND_LEAST = 6_000_000;
const BYTES_PER_SECOND_MOST = 1_000_000_000;
/** The factor by which the rate grows at each observation. */
const GROWTH = 1.5;

export class SparePace {
  #bytesPerSecond = BYTES_PER_SECOND_LEAST;
  /** The time at which the work done so far would end at the allowed rate. */
  #dueMs = 0;

  /** `idle` is the share of recent CPU time that no work used, this work included. */
  observe(idle: number): void {
    const wanted = this.#bytesPerSecond * (idle > IDLE_SHARE_MIN ? GROWTH : 1 / GROWTH);
    const bounded = Math.min(wanted, BYTES_PER_SECOND_MOST);
    this.#bytesPerSecond = Math.max(bounded, BYTES_PER_SECOND_LEAST);
  }

  /** Returns how long to pause after work on `bytes` that began at `beganMs`. */
  restMs(bytes: number, beganMs: number, nowMs: number): number {
    this.#dueMs = Math.max(this.#dueMs, beganMs) + (bytes / this.#bytesPerSecond) * 1_000;
    return Math.max(0, this.#dueMs - nowMs);
  }
}
