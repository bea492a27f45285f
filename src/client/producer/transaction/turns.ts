/** Runs a producer's transactions one at a time, in the order of their calls. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Timers } from "../../../ports/clock.ts";

export class Turns {
  readonly #timers: Timers;
  readonly #maxBlockMs: number;
  /** A Set iterates in insertion order. */
  readonly #waiting = new Set<() => void>();
  readonly #onIdle: (() => void)[] = [];
  #isBusy = false;

  constructor(timers: Timers, maxBlockMs: number) {
    this.#timers = timers;
    this.#maxBlockMs = maxBlockMs;
  }

  /** Rejects with REQUEST_TIMED_OUT if earlier work takes longer than `maxBlockMs`. */
  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#isBusy) await this.#wait();
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      const [next] = this.#waiting;
      if (next !== undefined) next();
      else {
        this.#isBusy = false;
        for (const resolve of this.#onIdle.splice(0)) resolve();
      }
    }
  }

  /** Resolves when no work runs or waits. */
  async idle(): Promise<void> {
    if (this.#isBusy) await new Promise<void>((resolve) => this.#onIdle.push(resolve));
  }

  #wait(): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#waiting.delete(start);
        timer.cancel();
        resolve();
      };
      // Node fires a timer of more than 25 days at once.
      const timer = this.#timers.after(Math.min(this.#maxBlockMs, 0x7fff_ffff), () => {
        this.#waiting.delete(start);
        const message = `earlier transactions did not end within maxBlockMs (${this.#maxBlockMs} ms); a producer runs one at a time, and they cannot be nested`;
        reject(new OttlaError("REQUEST_TIMED_OUT", message, { field: "maxBlockMs" }));
      });
      this.#waiting.add(start);
    });
  }
}
