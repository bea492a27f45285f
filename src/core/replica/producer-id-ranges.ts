/** A set of producer ids in bounded memory. It may grow by extra ids, but never drops one. */
import type { ProducerId } from "../model/ids.ts";

/** Both ends are included. */
export type ProducerIdRange = readonly [first: ProducerId, last: ProducerId];

/**
 * Each broker hands out ids from its own block, so a high id says nothing about lower ones. Ranges keep
 * the unused part of each block out of the set.
 */
const MAX_RANGES = 32;

export function containsId(ranges: readonly ProducerIdRange[], id: ProducerId): boolean {
  return ranges.some(([first, last]) => first <= id && id <= last);
}

export function withRange(
  ranges: readonly ProducerIdRange[],
  added: ProducerIdRange,
): readonly ProducerIdRange[] {
  return added[1] < added[0] ? ranges : merge([...ranges, added]);
}

export function withIds(
  ranges: readonly ProducerIdRange[],
  ids: readonly ProducerId[],
): readonly ProducerIdRange[] {
  return ids.length === 0 ? ranges : merge([...ranges, ...ids.map((id) => [id, id] as const)]);
}

/** Returns sorted, disjoint ranges. Past the limit, only the widest gaps between them stay. */
function merge(ranges: ProducerIdRange[]): ProducerIdRange[] {
  ranges.sort((left, right) => left[0] - right[0]);
  let [start, end] = ranges[0] as ProducerIdRange;
  const gaps: { after: ProducerId; before: ProducerId }[] = [];
  for (const [first, last] of ranges) {
    if (first > end + 1) gaps.push({ after: end, before: first });
    end = Math.max(end, last);
  }
  const widest = gaps
    .sort((a, b) => b.before - b.after - (a.before - a.after) || b.after - a.after)
    .slice(0, MAX_RANGES - 1)
    .sort((a, b) => a.after - b.after);
  const merged: ProducerIdRange[] = [];
  for (const { after, before } of widest) {
    merged.push([start, after]);
    start = before;
  }
  return [...merged, [start, end]];
}
