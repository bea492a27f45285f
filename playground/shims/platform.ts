/** Replaces src/simulation/world/platform.ts. */
import { createPortableCrc32c } from "../../src/adapters/codecs/portable-crc32c.ts";
import type { Crc32c } from "../../src/ports/codecs.ts";

export const crc32c: Crc32c = createPortableCrc32c();

// The playground has no cron schedules, logins or topic patterns.
export const calendar = undefined;
export const hashes = undefined;
export const patterns = undefined;

/** A browser runs microtasks only between tasks, so each event takes a task. */
export const drainMicrotasks = undefined;

const waiting: (() => void)[] = [];
const channel = new MessageChannel();
channel.port1.onmessage = () => waiting.shift()?.();

/** Uses a message, because browsers delay a nested `setTimeout` by 4 ms. */
export function nextTask(callback: () => void): void {
  waiting.push(callback);
  channel.port2.postMessage(null);
}
