/**
 * Flow control for partitions that are delivered concurrently. A broker may send each only a share of
 * its window ahead, so that a slow one cannot fill the window, and nothing that was sent is dropped.
 */
import type { PartitionLimit } from "./fetch-effects.ts";
import { type PartitionState, UNLIMITED } from "./partition-state.ts";

/**
 * Moves the limits of the partitions that fetch from one broker, by at least a quarter of a share. All
 * those that can be busy at once fill half of the window.
 */
export function moveLimits(
  states: readonly PartitionState[],
  windowBytes: number,
  concurrency: number,
): PartitionLimit[] {
  const shareBytes = shareOf(states, windowBytes, concurrency);
  const limits: PartitionLimit[] = [];
  for (const state of states) {
    const takenBytes = state.receivedBytes - state.readyBytes;
    const totalBytes = concurrency === 1 ? UNLIMITED : Math.max(0, takenBytes + shareBytes);
    if (Math.abs(totalBytes - state.limitBytes) < shareBytes / 4) continue;
    state.limitBytes = totalBytes;
    limits.push({ handle: state.handle, totalBytes });
  }
  return limits;
}

/**
 * What the window does not count. A broker sends a whole batch even above a share, so busy partitions
 * could otherwise fill the window while a handler is free. It is at most a batch for each other handler.
 */
export function excessBytes(
  states: readonly PartitionState[],
  windowBytes: number,
  concurrency: number,
): number {
  const shareBytes = shareOf(states, windowBytes, concurrency);
  return states
    .filter(({ readyBytes }) => readyBytes > shareBytes)
    .map(({ readyBytes }) => readyBytes - shareBytes)
    .sort((one, other) => other - one)
    .slice(0, Math.min(concurrency, states.length) - 1)
    .reduce((sum, bytes) => sum + bytes, 0);
}

function shareOf(states: readonly unknown[], windowBytes: number, concurrency: number): number {
  return Math.ceil(windowBytes / (2 * Math.min(concurrency, states.length)));
}
