/**
 * Flow control for partitions that are delivered concurrently. A broker may send each only a share of
 * its window ahead, so that a slow one cannot fill the window, and nothing that was sent is dropped.
 */
import type { PartitionLimit } from "./fetch-effects.ts";
import { type PartitionState, UNLIMITED } from "./partition-state.ts";

/**
 * Moves the limits of the partitions that fetch from one broker, by at least a quarter of a share. All
 * those that can be busy at once fill half of the window, which leaves room for batches above a share.
 */
export function moveLimits(
  states: readonly PartitionState[],
  windowBytes: number,
  concurrency: number,
): PartitionLimit[] {
  const shareBytes = Math.ceil(windowBytes / (2 * Math.min(concurrency, states.length)));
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
