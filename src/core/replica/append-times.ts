/**
 * When a partition's late records were appended, so that a backfill does not expire on arrival. A record ages
 * from its timestamp or from its append, whichever is later. Every copy of the records takes these times along:
 * a follower, a mirror, an object in the store, and a restore.
 */
import { OttlaError } from "../model/errors.ts";
import type { Offset } from "../model/ids.ts";
import type { BatchHeader } from "../record/batch.ts";

/**
 * Pairs of an offset and a time, both ascending. The records from that offset on age from that time, or later.
 * A pair that outlives a truncation is harmless, because the records that follow are appended later.
 */
export type AppendTimes = readonly number[];

export const NO_APPEND_TIMES: AppendTimes = [];

const PAIRS_COUNT = 128;

/** Each change costs every replica a sync, so times are only as exact as this. */
function precisionMs(retentionMs: number): number {
  return retentionMs < 0 ? 60_000 : Math.min(60_000, Math.max(1_000, retentionMs / 100));
}

/** The time from which the records below `endOffset` age, if `maxTimestamp` is the newest of them. */
export function agesFrom(times: AppendTimes, endOffset: Offset, maxTimestamp: number): number {
  const at = lastPairBelow(times, endOffset);
  return at < 0 ? maxTimestamp : Math.max(maxTimestamp, times[at + 1]!);
}

/** The first late record that was appended at or after `timeMs`. Infinity if there is none. */
export function appendedSince(times: AppendTimes, timeMs: number): Offset {
  for (let at = 0; at < times.length; at += 2) if (times[at + 1]! >= timeMs) return times[at]!;
  return Number.POSITIVE_INFINITY;
}

export interface AppendMoment {
  readonly nowMs: number;
  readonly retentionMs: number;
  /** Includes tiered records. */
  readonly logStartOffset: Offset;
}

/** Returns `times` itself unless the batch is late and needs a new pair. */
export function withAppend(
  times: AppendTimes,
  { baseOffset, maxTimestamp }: BatchHeader,
  { logStartOffset, nowMs, retentionMs }: AppendMoment,
): AppendTimes {
  const slackMs = precisionMs(retentionMs);
  if (maxTimestamp >= nowMs - slackMs || agesFrom(times, baseOffset + 1, -1) >= nowMs) return times;
  return followedBy(times, [baseOffset, Math.ceil(nowMs + slackMs)], logStartOffset);
}

/** Replaces the pairs from the first offset of `later` on, and drops those of deleted records. */
export function followedBy(
  times: AppendTimes,
  later: AppendTimes,
  logStartOffset: Offset,
): AppendTimes {
  const first = Math.max(0, lastPairBelow(times, logStartOffset + 1));
  const kept = times.slice(first, lastPairBelow(times, later[0] ?? Infinity) + 2).concat(later);
  while (kept.length > 2 * PAIRS_COUNT) kept.splice(closestPair(kept) + 1, 2);
  return kept;
}

/** The pairs that apply to the offsets `[from, to)`. Undefined if there are none. */
export function timesWithin(times: AppendTimes, from: Offset, to: Offset): AppendTimes | undefined {
  const own = times.slice(
    Math.max(0, lastPairBelow(times, from + 1)),
    lastPairBelow(times, to) + 2,
  );
  return own.length === 0 ? undefined : own.with(0, Math.max(from, own[0]!));
}

/** The offsets `[from, to)` of a stored object. */
interface StoredPart {
  readonly from: Offset;
  readonly to: Offset;
  readonly object?: { readonly appendTimes?: AppendTimes | undefined } | undefined;
}

export function joinedTimes(parts: readonly StoredPart[]): AppendTimes {
  return parts.reduce<AppendTimes>((times, { from, object, to }) => {
    const own = timesWithin(object?.appendTimes ?? [], from, to) ?? [];
    // Each object repeats the pair that was in force when it began.
    return followedBy(times, own[1] === times.at(-1) ? own.slice(2) : own, 0);
  }, []);
}

/** A log's times, with those of a run of objects in place of its own. */
export function withStored(
  times: AppendTimes,
  objects: readonly (StoredPart["object"] & {
    readonly baseOffset: Offset;
    readonly endOffset: Offset;
  })[],
): AppendTimes {
  const stored = joinedTimes(
    objects.map((object) => ({ from: object.baseOffset, to: object.endOffset, object })),
  );
  if (stored.length === 0) return times;
  const later = timesWithin(times, objects.at(-1)!.endOffset, Infinity) ?? [];
  return followedBy(followedBy(times, stored, 0), later, 0);
}

export function checkAppendTimes(times: AppendTimes): void {
  const { length } = times;
  if (length % 2 === 0 && length <= 2 * PAIRS_COUNT && times.every(Number.isSafeInteger)) return;
  const message = `append_times has ${length} numbers; expected up to ${PAIRS_COUNT} pairs of integers`;
  throw new OttlaError("INVALID_REQUEST", message, { field: "append_times" });
}

/** Returns -2 if there is none. */
function lastPairBelow(times: AppendTimes, offset: Offset): number {
  let at = times.length - 2;
  while (at >= 0 && times[at]! >= offset) at -= 2;
  return at;
}

/** The pair whose records gain the least time if they take that of the next pair. */
function closestPair(times: AppendTimes): number {
  const spanMs = (at: number): number => times[at + 3]! - times[at - 1]!;
  let closest = 2;
  for (let at = 4; at < times.length - 2; at += 2) if (spanMs(at) < spanMs(closest)) closest = at;
  return closest;
}
