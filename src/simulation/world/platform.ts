/** Everything that the world takes from Node. A build for the browser replaces this file. */
import timers from "node:timers";

export { crc32c } from "../../adapters/codecs/codec-packages.ts";
export { cronerCalendar as calendar } from "../../adapters/cron/croner-calendar.ts";
export { NODE_HASHES as hashes } from "../../adapters/login/node-hashes.ts";
export { re2Patterns as patterns } from "../../adapters/patterns/re2-patterns.ts";

/**
 * Calls back in a new task of the event loop. Saved at import, because a test runner's fake timers
 * would hang the world.
 */
export const nextTask: (callback: () => void) => void = timers.setImmediate;

/**
 * Runs all microtasks, and reports rejections that nobody handles, within this call: what Node does
 * between two callbacks of its loop. Must be called from a callback of the loop, never from a
 * microtask. Undefined where the running Node does not offer it; one immediate an event then does
 * the same, at three times the cost.
 */
export const drainMicrotasks: (() => void) | undefined = (
  process as unknown as { readonly _tickCallback?: () => void }
)._tickCallback?.bind(process);
