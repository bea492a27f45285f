/**
 * Bounds what abandoned groups cost under the default retention of offsets. An offset that no member
 * has needed for a week is dormant. Dormant offsets have no metrics, and a shard keeps only so many.
 */
import type { MeasuredOffset } from "../classic/describe.ts";

const DAY_MS = 86_400_000;
/** Kafka's default retention, so no offset goes sooner than it would there. */
export const DORMANT_AFTER_MS = 7 * DAY_MS;
/** A group without offsets has only its beginning to lose, and Kafka would have deleted it by then. */
export const BARE_DORMANT_AFTER_MS = 600_000;
/** A group that ran for less was probably made for a single run. */
export const SHORT_LIVED_MS = DAY_MS;
/** For one partition of `__consumer_offsets`. */
export const DORMANT_OFFSETS_COUNT = 20_000;
/** A group takes about as much memory as this many offsets. */
const GROUP_WEIGHT = 10;

export interface Dormancy {
  /** The group has no members, and no offset that is not dormant. */
  readonly isWhole: boolean;
  readonly offsets: readonly MeasuredOffset[];
  /** From the group's beginning to its last activity. */
  readonly ranMs: number;
}

/**
 * Returns the groups that lose their dormant offsets.
 * Groups that ran longest are kept first, so that throwaway groups cannot displace a stopped service.
 * Only the groups ahead of a group count against it, so its own size never does.
 */
export function beyondLimit(
  groups: ReadonlyMap<string, Dormancy>,
  limit = DORMANT_OFFSETS_COUNT,
): readonly string[] {
  const ranked = [...groups].sort(([, a], [, b]) => b.ranMs - a.ranMs);
  const beyond: string[] = [];
  let ahead = 0;
  for (const [groupId, { offsets }] of ranked) {
    if (ahead >= limit) beyond.push(groupId);
    ahead += GROUP_WEIGHT + offsets.length;
  }
  return beyond;
}
