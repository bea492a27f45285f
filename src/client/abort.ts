import { onAbort } from "../adapters/system/on-abort.ts";
import { abortedError } from "./errors.ts";

/** Settles like `promise`, or rejects with ABORTED once the signal aborts. */
export function abortable<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result> {
  if (signal.aborted) {
    // The caller no longer waits for the promise, so its rejection is ignored.
    promise.catch(() => undefined);
    return Promise.reject(abortedError(signal));
  }
  return new Promise((resolve, reject) => {
    const forget = onAbort(signal, () => reject(abortedError(signal)));
    promise.then(resolve, reject).finally(forget);
  });
}
