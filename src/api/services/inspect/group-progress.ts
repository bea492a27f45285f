/** Decides whether a group finishes its work, and how much of its lag is known. */
import { type GroupFacts, type GroupPartition, STALLED_MS } from "./group-facts.ts";

/**
 * "caught-up": no lag anywhere. "advancing": an offset with lag has just risen, and none is stalled.
 * "stalled": records have waited for a while where the offset does not move. Otherwise "unknown".
 */
export type Progress = "caught-up" | "advancing" | "stalled" | "unknown";

export interface TotalLag {
  /** Null if a part is unknown or hidden, or if the group has no partitions. */
  readonly lag: number | null;
  /** The sum of the known parts. */
  readonly knownLag: number;
}

export function totalLag({
  hasHiddenTopics,
  partitions,
}: Pick<GroupFacts, "hasHiddenTopics" | "partitions">): TotalLag {
  const knownLag = partitions.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
  const isWhole =
    !hasHiddenTopics && partitions.length > 0 && partitions.every(({ lag }) => lag !== null);
  return { lag: isWhole ? knownLag : null, knownLag };
}

/** Whether the partition has records, and the group has no offset that says which of them it has read. */
export function isUncommitted({
  currentOffset,
  lag,
  logEndOffset,
  logStartOffset,
}: GroupPartition): boolean {
  return currentOffset === null && lag === null && (logEndOffset ?? 0) > (logStartOffset ?? 0);
}

/** A member gets `STALLED_MS` from its assignment, from the last new offset, and from the next record. */
export function isStalled({ group }: GroupFacts, one: GroupPartition, nowMs: number): boolean {
  if (one.member === null || one.isRecent) return false;
  if (!isUncommitted(one) && (one.lag ?? 0) === 0) return false;
  const sinceMs = Math.max(group.stateTimestampMs, one.unchangedSinceMs ?? one.committedAtMs ?? -1);
  return sinceMs >= 0 && nowMs - sinceMs > STALLED_MS;
}

/** When an offset with lag last rose, if that was recently. A reset before the assignment does not count. */
export function advancedAtMs({ group, partitions }: GroupFacts, nowMs: number): number | undefined {
  const lastMs = partitions.reduce(
    (latest, { hasAdvanced, lag, member, unchangedSinceMs = -1 }) =>
      hasAdvanced && member !== null && (lag ?? 0) > 0
        ? Math.max(latest, unchangedSinceMs)
        : latest,
    -1,
  );
  return lastMs >= Math.max(group.stateTimestampMs, nowMs - STALLED_MS, 0) ? lastMs : undefined;
}

export function progressOf(facts: GroupFacts, nowMs: number): Progress {
  const { group, partitions, unknownTopics } = facts;
  const { knownLag, lag } = totalLag(facts);
  if (knownLag > 0 && (group.members.length === 0 || facts.isPaused)) return "stalled";
  const isStable = group.state === "Stable";
  if (isStable && partitions.some((one) => isStalled(facts, one, nowMs))) return "stalled";
  if (lag === null || unknownTopics.length > 0) return "unknown";
  if (lag === 0) return "caught-up";
  const subscribed = new Set(facts.subscribed.map(({ name }) => name));
  const isOrphan = (one: GroupPartition) => one.member === null && subscribed.has(one.topic);
  if (!isStable || partitions.some(isOrphan)) return "unknown";
  return advancedAtMs(facts, nowMs) === undefined ? "unknown" : "advancing";
}
