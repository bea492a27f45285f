/** Where a queue starts in a partition if a failover may have lost its position. */
import type { MirrorMark, StoredMark } from "../metadata/mirrors.ts";

/** Positions are copied later than records, by over a minute while another topic is stuck. */
const POSITIONS_LAG_MS = 120_000;
/** A queue that first reads the topic within this time is taken for one of the source's. */
const RESTART_MS = 3_600_000;

/** Whether the mirror is so young that even an old group may have no position in it. */
export function isYoungMirror({ caughtUpMs, sinceMs }: MirrorMark): boolean {
  return caughtUpMs === null || caughtUpMs - sinceMs < POSITIONS_LAG_MS;
}

/** The timestamp of the oldest job that such a queue must run. Undefined for an ordinary start. */
export function failoverStart(
  mark: StoredMark | undefined,
  wallMs: number,
): number | "earliest" | undefined {
  if (mark?.failoverMs === undefined || wallMs - mark.failoverMs > RESTART_MS) return undefined;
  return unpositionedSince(mark);
}

/** A group that first read a partition after this time may have no position in its mirror. */
export function unpositionedSince(mark: MirrorMark): number | "earliest" {
  return isYoungMirror(mark) ? "earliest" : mark.caughtUpMs! - POSITIONS_LAG_MS;
}
