/** Remembers where the jobs are that a queue gave up without a dead letter, so that they can run again. */
import type { GivenUpRange } from "../model/share-state.ts";
import type { Span } from "../share-partition/window.ts";

/** Every write of a partition's state carries them. */
const RANGES_COUNT = 10;

/** Beyond the limit, the two nearest ranges are joined, so no job is forgotten. */
export function withGivenUp(known: readonly GivenUpRange[], { first, last }: Span): GivenUpRange[] {
  const added = { firstOffset: first, lastOffset: last, count: last - first + 1 };
  const ranges = [...known, added].sort((left, right) => left.firstOffset - right.firstOffset);
  while (ranges.length > 1) {
    const gaps = ranges.slice(1).map((next, at) => next.firstOffset - ranges[at]!.lastOffset - 1);
    const least = Math.min(...gaps);
    if (least > 0 && ranges.length <= RANGES_COUNT) break;
    const at = gaps.indexOf(least);
    const [left, right] = [ranges[at]!, ranges[at + 1]!];
    ranges.splice(at, 2, {
      firstOffset: left.firstOffset,
      lastOffset: Math.max(left.lastOffset, right.lastOffset),
      count: left.count + right.count,
    });
  }
  return ranges;
}
