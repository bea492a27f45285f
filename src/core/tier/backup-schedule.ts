/** When a backup is due or late, and which restore points have expired. */
import type { Backups, PointSummary } from "../metadata/backups.ts";

/** A backup that failed or is incomplete is repeated after this time, if the interval is longer. */
const RETRY_MS = 5 * 60_000;
/** The time that a backup may take, however short the interval is. */
const LATE_AFTER_MS = 60_000;

export function isBackupDue(backups: Backups, intervalMs: number, nowMs: number): boolean {
  const { failure, last, running } = backups;
  if (intervalMs === 0 || running !== null) return false;
  const previousMs = failure?.atMs ?? last?.startedMs;
  if (previousMs === undefined) return true;
  const hasSucceeded = failure === null && last?.point.incomplete === null;
  // A clock that was set back must not suspend the schedule.
  return Math.abs(nowMs - previousMs) >= Math.min(intervalMs, hasSucceeded ? intervalMs : RETRY_MS);
}

/** Whether a whole interval has passed since a complete point was due. */
export function isBackupLate(backups: Backups, intervalMs: number, nowMs: number): boolean {
  if (intervalMs === 0) return false;
  const sinceMs = backups.lastCompleteMs ?? backups.firstStartedMs;
  return sinceMs === null || nowMs - sinceMs > intervalMs + Math.max(intervalMs, LATE_AFTER_MS);
}

/**
 * `points` are ordered oldest first. The newest point and the newest complete one never expire. Nor does the
 * last complete one from before the cluster's first backup: a wiped or lost cluster with this id made it.
 */
export function expiredPoints(
  points: readonly PointSummary[],
  retentionMs: number,
  nowMs: number,
  firstStartedMs = 0,
): PointSummary[] {
  if (retentionMs < 0) return [];
  const kept = [points.at(-1), points.findLast(({ incomplete }) => incomplete === null)];
  const inherited = points.filter(({ createdMs }) => createdMs < Math.floor(firstStartedMs));
  kept.push(inherited.findLast(({ incomplete }) => incomplete === null));
  return points.filter((point) => !kept.includes(point) && nowMs - point.createdMs > retentionMs);
}
