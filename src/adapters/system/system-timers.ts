import { OttlaError } from "../../core/model/errors.ts";
import type { Timer, Timers } from "../../ports/clock.ts";
import { onAbort } from "./on-abort.ts";

/** Node fires a longer timer at once, so longer delays are split into several timers. */
const SET_MS_MAX = 2 ** 31 - 1;

function check(delayMs: number): void {
  if (delayMs >= 0) return;
  throw new OttlaError("INVALID_ARGUMENT", `delay is ${delayMs} ms; it must be 0 or more`);
}

function after(delayMs: number, callback: () => void): Timer {
  check(delayMs);
  let handle: NodeJS.Timeout;
  const set = (leftMs: number): void => {
    handle =
      leftMs <= SET_MS_MAX
        ? setTimeout(callback, leftMs)
        : setTimeout(() => set(leftMs - SET_MS_MAX), SET_MS_MAX);
  };
  set(delayMs);
  return { cancel: () => clearTimeout(handle) };
}

/** The event loop's timers. */
export const systemTimers: Timers = {
  after,
  every(periodMs, callback): Timer {
    check(periodMs);
    if (periodMs <= SET_MS_MAX) {
      const handle = setInterval(callback, periodMs);
      return { cancel: () => clearInterval(handle) };
    }
    const again = (): void => {
      timer = after(periodMs, again);
      callback();
    };
    let timer = after(periodMs, again);
    return { cancel: () => timer.cancel() };
  },
  sleep(delayMs, signal): Promise<void> {
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        timer.cancel();
        reject(new OttlaError("ABORTED", "the wait was aborted", { cause: signal?.reason }));
      };
      const timer = after(delayMs, () => {
        forget?.();
        resolve();
      });
      const forget = signal?.aborted === false ? onAbort(signal, abort) : undefined;
      if (signal?.aborted === true) abort();
    });
  },
  yield: () => new Promise((resolve) => setImmediate(resolve)),
};
