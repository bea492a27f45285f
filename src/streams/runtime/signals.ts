/** Cancels concurrent work. */
import { setMaxListeners } from "node:events";
import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortedError } from "../../client/errors.ts";

/** For a signal that each query, topic or store waits on. Node would warn of a leak above ten. */
export function sharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}

/** Like `Promise.all`, but the first failure aborts the other calls, and it waits for them. */
export async function together<Item>(
  items: readonly Item[],
  outer: AbortSignal,
  call: (item: Item, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  if (outer.aborted) throw abortedError(outer);
  const stop = sharedController();
  const forget = onAbort(outer, () => stop.abort());
  const calls = items.map((item) => call(item, stop.signal));
  try {
    await Promise.all(calls);
  } finally {
    forget();
    stop.abort();
    await Promise.allSettled(calls);
  }
}
