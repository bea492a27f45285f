/** Decides what time it is, and whose clock is wrong, from the clocks of several nodes. */
import type { BrokerId } from "../../core/model/ids.ts";

/** What a clock shows, as far as the network's delay allows to tell. */
export interface TimeRange {
  readonly earliestMs: number;
  readonly latestMs: number;
}

/**
 * Moves `timeMs` forward while most of the clocks are certainly ahead of it, or back while most are
 * behind. Three exact clocks give their median. Of two, neither can move the time alone.
 */
export function agreedTime(timeMs: number, clocks: readonly TimeRange[]): number {
  const most = Math.floor(clocks.length / 2) + 1;
  const ahead = clocks.map(({ earliestMs }) => earliestMs).filter((ms) => ms > timeMs);
  const behind = clocks.map(({ latestMs }) => latestMs).filter((ms) => ms < timeMs);
  ahead.sort((left, right) => right - left);
  behind.sort((left, right) => left - right);
  return ahead[most - 1] ?? behind[most - 1] ?? timeMs;
}

export interface ClockReading {
  readonly id: BrokerId;
  /** The node's wall clock minus the local one. */
  readonly aheadMs: number;
}

export interface ClockVerdict {
  /** Positive if the voters' clocks are ahead of the local one. */
  readonly aheadMs: number;
  readonly voterIds: readonly BrokerId[];
}

/**
 * Finds a majority of voters whose clocks agree within `toleranceMs` and each differ from the local
 * clock by more than that. Returns undefined if there is none. A majority is required because two
 * clocks that differ do not show which is wrong, and there cannot be two disjoint majorities.
 */
export function outOfStep(
  readings: readonly ClockReading[],
  given: { readonly votersCount: number; readonly toleranceMs: number },
): ClockVerdict | undefined {
  const { toleranceMs, votersCount } = given;
  const most = Math.floor(votersCount / 2) + 1;
  const sorted = [...readings].sort((left, right) => left.aheadMs - right.aheadMs);
  for (let first = 0; first + most <= sorted.length; first++) {
    const group = sorted.slice(first, first + most);
    const least = (group[0] as ClockReading).aheadMs;
    const greatest = (group.at(-1) as ClockReading).aheadMs;
    if (greatest - least > toleranceMs) continue;
    if (group.some(({ aheadMs }) => Math.abs(aheadMs) <= toleranceMs)) continue;
    const voterIds = group.map(({ id }) => id).sort((left, right) => left - right);
    return { aheadMs: (group[Math.floor(most / 2)] as ClockReading).aheadMs, voterIds };
  }
  return undefined;
}
