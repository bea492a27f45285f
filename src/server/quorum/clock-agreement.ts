/**
 * Detects whether this machine's wall clock disagrees with the other voters' clocks. No guarantee
 * depends on wall clocks, but record timestamps, retention and offset expiry do. A clock that is
 * hours off is a configuration error, and startup is the cheapest time to report it.
 */
import type { BrokerId } from "../../core/model/ids.ts";

export interface ClockReading {
  readonly voterId: BrokerId;
  /** The voter's wall clock minus the local one. */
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
    const voterIds = group.map(({ voterId }) => voterId).sort((left, right) => left - right);
    return { aheadMs: (group[Math.floor(most / 2)] as ClockReading).aheadMs, voterIds };
  }
  return undefined;
}
