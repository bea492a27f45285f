import { expect, test } from "vitest";
import { LeaderEpochs } from "../../../../src/core/replica/leader-epochs.ts";
import { continuesRemote, joinedEpochs, joinedStart } from "../../../../src/core/tier/joining.ts";
import { estimatedTimestamp, outlineOf } from "../../../../src/core/tier/outline.ts";

const REMOTE = { startOffset: 2, endOffset: 10, lastEpoch: 3 };
const epoch = (number: number, startOffset: number) => ({ epoch: number, startOffset });

test("remote records extend the log only if no gap follows them", () => {
  expect([0, 5, 10, 11].map((start) => joinedStart(start, REMOTE))).toEqual([0, 2, 2, 11]);
  expect(joinedStart(5, undefined)).toBe(5);
});

test.each([
  ["has the last remote batch", 0, 12, [epoch(3, 0), epoch(4, 10)], true],
  ["is too short", 0, 9, [epoch(3, 0)], false],
  ["has another epoch at the tiered end", 0, 12, [epoch(2, 0)], false],
  ["is empty at the tiered end", 10, 10, [], true],
  ["begins there in a later epoch", 10, 12, [epoch(4, 10)], true],
  ["begins there in an earlier epoch", 10, 12, [epoch(2, 10)], false],
])("a local log that %s", (_name, logStartOffset, logEndOffset, starts, continues) => {
  const local = { logStartOffset, logEndOffset, epochs: new LeaderEpochs(starts) };
  expect(continuesRemote(local, REMOTE)).toBe(continues);
});

test("an epoch that spans both parts starts where the manifest says", () => {
  const { starts } = joinedEpochs([epoch(1, 0), epoch(3, 4)], [epoch(3, 8), epoch(5, 12)]);
  expect(starts).toEqual([epoch(1, 0), epoch(3, 4), epoch(5, 12)]);
});

test("an outline is bounded, and interpolates timestamps", () => {
  const objects = Array.from({ length: 1_000 }, (_, index) => ({
    name: `${index}`,
    baseOffset: index * 10,
    endOffset: index * 10 + 10,
    dataBytes: 1,
    sizeBytes: 2,
    maxTimestamp: (index * 10 + 9) * 100,
  }));
  const outline = outlineOf({ pages: [], objects, epochs: [] });
  expect(outline.samples.length).toBeLessThanOrEqual(65);
  const estimates = [5_432, 9_999, 10_000].map((offset) => estimatedTimestamp(outline, offset));
  expect(estimates).toEqual([543_200, 999_900, -1]);
});
