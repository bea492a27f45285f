/**
 * Decides whether a small write should wait briefly for more batches. At a low write rate, waiting
 * only adds latency. At thousands of small writes a second, dispatching to the thread pool costs
 * more than the write, and a wait of 1 ms halves the number of writes.
 */
import type { Clock } from "../../../../ports/clock.ts";

const WINDOW_MS = 100;
/** 2,000 writes a second, over all partitions of the broker. */
const BUSY_WRITES_COUNT = 200;
/** A write of this size is worth dispatching at once. */
const SMALL_WRITE_BYTES = 16 * 1024;
const WAIT_MS = 1;

export class CommitPacer {
  readonly #clock: Clock;
  #windowStartMs = 0;
  #writesCount = 0;
  #busy = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Called before each write of `bytes`. Returns how long to delay the write, or 0. */
  waitMs(bytes: number): number {
    const nowMs = this.#clock.monotonicMs();
    const elapsedMs = nowMs - this.#windowStartMs;
    if (elapsedMs >= WINDOW_MS) {
      this.#busy = elapsedMs < 2 * WINDOW_MS && this.#writesCount >= BUSY_WRITES_COUNT;
      this.#writesCount = 0;
      this.#windowStartMs = nowMs;
    }
    this.#writesCount++;
    return this.#busy && bytes < SMALL_WRITE_BYTES ? WAIT_MS : 0;
  }
}
