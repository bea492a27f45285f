/** Tracks the storage operations in progress and their age, for the broker's watchdog. */
import type { Clock } from "../../ports/clock.ts";

export class PendingOperations {
  readonly #clock: Clock;
  /** Start times in order of start, so that the first is the oldest. */
  readonly #startedMs = new Map<number, number>();
  #next = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  watch<Result>(work: Promise<Result>): Promise<Result> {
    return this.watchSteps(() => work);
  }

  /** For long work, such as a scan. Its age counts from the last call of `progressed`. */
  async watchSteps<Result>(work: (progressed: () => void) => Promise<Result>): Promise<Result> {
    const id = this.#next++;
    this.#startedMs.set(id, this.#clock.monotonicMs());
    try {
      return await work(() => {
        if (this.#startedMs.delete(id)) this.#startedMs.set(id, this.#clock.monotonicMs());
      });
    } finally {
      this.#startedMs.delete(id);
    }
  }

  /** The age of the oldest operation, or 0 if none is in progress. */
  oldestMs(): number {
    const first = this.#startedMs.values().next();
    return first.done === true ? 0 : this.#clock.monotonicMs() - first.value;
  }
}
