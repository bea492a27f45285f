/**
 * Measures the recent rate of a counter. Several readers may scrape at their own intervals, so the
 * window has a minimum length instead of starting at the previous reading.
 */
const MIN_SPAN_MS = 10_000;

interface Reading {
  readonly atMs: number;
  readonly value: number;
}

export class RecentRate {
  #older: Reading | undefined;
  #newer: Reading | undefined;

  /**
   * Returns the rate per second since a reading at least 10 s old, or since the first reading. The
   * first call returns 0.
   */
  read(nowMs: number, value: number): number {
    const now = { atMs: nowMs, value };
    if (this.#newer === undefined || nowMs - this.#newer.atMs >= MIN_SPAN_MS) {
      this.#older = this.#newer;
      this.#newer = now;
    }
    const from = this.#older ?? this.#newer;
    const spanMs = nowMs - from.atMs;
    return spanMs <= 0 ? 0 : (Math.max(0, value - from.value) * 1_000) / spanMs;
  }
}
