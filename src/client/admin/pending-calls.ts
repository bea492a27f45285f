/** Tracks an admin client's calls in progress, so that `close` can wait for them and end them. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { type OttlaError, toOttlaError } from "../../core/model/errors.ts";

export class PendingCalls {
  readonly #calls = new Map<Promise<unknown>, (error: OttlaError) => void>();

  /** Runs `call` with a signal that aborts with the caller's signal, and on `failAll`. */
  async run<Result>(
    signal: AbortSignal | undefined,
    call: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const controller = new AbortController();
    const abort = (): void => controller.abort(signal?.reason);
    if (signal?.aborted === true) abort();
    const forget = signal === undefined ? undefined : onAbort(signal, abort);
    let fail: (error: OttlaError) => void = () => undefined;
    const result = new Promise<Result>((resolve, reject) => {
      fail = (error) => {
        reject(error);
        controller.abort(error);
      };
      call(controller.signal).then(resolve, (thrown: unknown) => reject(toOttlaError(thrown)));
    });
    this.#calls.set(result, fail);
    try {
      return await result;
    } finally {
      this.#calls.delete(result);
      forget?.();
    }
  }

  /** Resolves when the calls in progress have succeeded or failed. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#calls.keys());
  }

  failAll(error: OttlaError): void {
    for (const fail of this.#calls.values()) fail(error);
  }
}
