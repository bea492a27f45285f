/**
 * Limits the bytes of consumers' disk reads that start in one turn of the event loop. Reads that start
 * together end together, and checking and sending them all would delay replication. An idle loop turns
 * at once, so this limits neither the rate of a quiet broker nor the reads that wait for a slow disk.
 */
import type { Timers } from "../../../../ports/clock.ts";

const TURN_BYTES = 2 * 1024 * 1024;

export class ReadPace {
  readonly #timers: Pick<Timers, "yield">;
  #last: Promise<void> | undefined;
  #startedBytes = 0;

  constructor(timers: Pick<Timers, "yield">) {
    this.#timers = timers;
  }

  /** Starts the reads in the order of the calls. */
  run<Result>(bytes: number, read: () => Promise<Result>): Promise<Result> {
    const result = this.#last?.then(read) ?? read();
    for (this.#startedBytes += bytes; this.#startedBytes >= TURN_BYTES; ) {
      this.#startedBytes -= TURN_BYTES;
      this.#last = (this.#last ?? Promise.resolve()).then(() => this.#timers.yield());
    }
    return result;
  }
}
