import fc from "fast-check";
import { expect, it } from "vitest";
import { givenUpCount } from "../../../src/core/model/share-state.ts";
import { withGivenUp } from "../../../src/core/queue/given-up.ts";

const rangesOf = (offsets: readonly number[]) =>
  offsets.reduce((known, offset) => withGivenUp(known, { first: offset, last: offset }), []);

it("covers and counts every given-up job in at most ten ranges", () => {
  fc.assert(
    fc.property(fc.uniqueArray(fc.nat(500), { maxLength: 80 }), (offsets) => {
      const ranges = rangesOf(offsets);
      expect(ranges.length).toBeLessThanOrEqual(10);
      expect(givenUpCount(ranges)).toBe(offsets.length);
      for (const { count, firstOffset, lastOffset } of ranges) {
        expect(offsets.filter((at) => at >= firstOffset && at <= lastOffset)).toHaveLength(count);
      }
    }),
  );
});

it("keeps two outages apart, in whatever order their jobs fail", () => {
  const outage = (first: number) => Array.from({ length: 50 }, (_, at) => first + ((at * 7) % 50));
  expect(rangesOf([...outage(0), ...outage(9_000)])).toEqual([
    { firstOffset: 0, lastOffset: 49, count: 50 },
    { firstOffset: 9_000, lastOffset: 9_049, count: 50 },
  ]);
});
