import { Semaphore } from "../../server/concurrency/semaphore.ts";

/** Bounds calls that cannot be cancelled. One that is late keeps its permit until it really ends. */
export class CallLimit {
  readonly #permits: Semaphore;

  constructor(callsCount: number) {
    this.#permits = new Semaphore(callsCount);
  }

  /** Rejects with `late()` after `timeoutMs`. A call that is still queued by then never starts. */
  run<Result>(call: () => Promise<Result>, timeoutMs: number, late: () => Error): Promise<Result> {
    return new Promise((resolve, reject) => {
      // Cleared at the deadline, so that a queued call does not keep its bytes in memory.
      let waiting: typeof call | undefined = call;
      const timer = setTimeout(() => {
        waiting = undefined;
        reject(late());
      }, timeoutMs);
      this.#permits
        .run(async () => waiting?.().then(resolve))
        .finally(() => clearTimeout(timer))
        .catch(reject);
    });
  }
}
