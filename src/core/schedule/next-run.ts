/** Decides when a recurring record is due, so that creating it again neither drops nor repeats a run. */
import type { Timing } from "./records.ts";

/**
 * `wanted` is the record as if it were new at `nowMs`, and `pending` the one that it replaces in the
 * same topic. `next` is the first time of the wanted expression after a given one.
 */
export function recreated(
  wanted: Timing,
  pending: Timing | undefined,
  nowMs: number,
  next: (afterMs: number) => number,
): Timing {
  if (pending?.cron === undefined) return wanted;
  const { dueMs, ranMs } = pending;
  const isSame = hasSameTimes(pending, wanted);
  if (isSame || dueMs <= nowMs) return { ...wanted, dueMs, ranMs };
  // The last run may have been claimed by a leader whose clock was ahead of this one.
  const hasRun = ranMs !== undefined && wanted.dueMs <= ranMs;
  return { ...wanted, dueMs: hasRun ? next(ranMs) : wanted.dueMs, ranMs };
}

export function hasSameTimes(left: Timing | undefined, right: Timing | undefined): boolean {
  return left?.cron === right?.cron && left?.timeZone === right?.timeZone;
}
