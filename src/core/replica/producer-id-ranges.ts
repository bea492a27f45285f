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

/** Returns sorted, disjoint ranges. Past the limit, the two closest ranges are merged. */
export function withRange(
  ranges: readonly ProducerIdRange[],
  added: ProducerIdRange,
): readonly ProducerIdRange[] {
  if (added[1] < added[0]) return ranges;
  const merged: [ProducerId, ProducerId][] = [];
  for (const [first, last] of [...ranges, added].sort((left, right) => left[0] - right[0])) {
    const previous = merged.at(-1);
    if (previous === undefined || first > previous[1] + 1) merged.push([first, last]);
    else previous[1] = Math.max(previous[1], last);
  }
  if (merged.length <= MAX_RANGES) return merged;
  const gaps = merged
    .slice(1)
    .map(([first], index): ProducerIdRange => [(merged[index] as ProducerIdRange)[1], first]);
  const narrowest = gaps.reduce((best, gap) => (gap[1] - gap[0] < best[1] - best[0] ? gap : best));
  return withRange(merged, narrowest);
}
