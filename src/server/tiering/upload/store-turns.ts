/** Limits how many partitions call the store at once, and stops a queue from waiting for a store that is down. */
import { type ErrorCode, OttlaError } from "../../../core/model/errors.ts";
import { Semaphore } from "../../concurrency/semaphore.ts";

const PARTITIONS_AT_ONCE_COUNT = 16;
const DOWN_AFTER_FAILURES_COUNT = 4;
const STORE_FAILURES: ReadonlySet<ErrorCode> = new Set([
  "REMOTE_STORAGE_UNAVAILABLE",
  "INVALID_CONFIG",
]);

export class StoreTurns {
  readonly #turns = new Semaphore(PARTITIONS_AT_ONCE_COUNT);
  #failuresCount = 0;
  #lastFailure: OttlaError | undefined;

  /** Whether the last few turns have all failed. */
  get isDown(): boolean {
    return this.#failuresCount >= DOWN_AFTER_FAILURES_COUNT;
  }

  /** Rejects with another partition's error if the store was found to be down while this one waited. */
  run<Result>(work: () => Promise<Result>): Promise<Result> {
    const failureBefore = this.#lastFailure;
    return this.#turns.run(async () => {
      if (this.isDown && this.#lastFailure !== failureBefore) throw this.#lastFailure;
      try {
        const result = await work();
        this.#failuresCount = 0;
        return result;
      } catch (error) {
        if (error instanceof OttlaError && STORE_FAILURES.has(error.code)) {
          this.#failuresCount++;
          this.#lastFailure = error;
        }
        throw error;
      }
    });
  }
}
