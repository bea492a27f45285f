import { expect, test } from "vitest";
import { batchKey } from "../../../src/server/storage/segments/keys.ts";
import { CLEANED_SUFFIX } from "../../../src/server/storage/segments/swap.ts";
import { flipSomeBatch } from "../../../tools/sim/faults/damage.ts";
import { bytesOf, Fixture, segmentPath } from "../../../tools/sim/invariants/fixture.ts";

test("bits flip in a log's segments, and not in a cleaner's unfinished output", () => {
  const flips = (path: string): boolean => {
    const fixture = new Fixture(() => ({}));
    const value = bytesOf({ base: 0, epoch: 0 });
    fixture.store(1, path).perform([{ type: "put", key: batchKey(0), value }], true);
    fixture.durableMark(1, 1);
    return flipSomeBatch(fixture.cluster.broker(1), 0);
  };
  expect(flips(segmentPath(0))).toBe(true);
  expect(flips(segmentPath(0) + CLEANED_SUFFIX)).toBe(false);
});
