import { expect, test } from "vitest";
import { randomDisaster } from "../../tools/sim/scenarios/tiering/older-metadata.ts";
import { play, randomDeletions } from "../../tools/sim/scenarios/tiering/reused-and-deleted.ts";
import { randomReuse } from "../../tools/sim/scenarios/tiering/reused-offsets.ts";

test.each([1, 12, 49, 173])(
  "records at reused offsets are salvaged in history %i",
  async (seed) => {
    expect((await randomReuse(seed)).failure?.message).toBeUndefined();
  },
);

test.each([4, 26, 122, 168, 210, 341])("a deletion stays in its own history (%i)", async (seed) => {
  expect((await randomDeletions(seed)).failure?.message).toBeUndefined();
});

test.each([
  { hasOldBackup: true, lostStart: 11, newCount: 2 },
  { lostStart: 11, newCount: 2, backupsCount: 1 },
  { seed: 23, lostStart: 6, newCount: 20, isStoreLate: true },
  { newCount: 6, newStart: 9, recoversInOutage: true },
])("a recovery keeps the records of both histories: %j", async (story) => {
  expect((await play({ isTiered: true, ...story })).failure?.message).toBeUndefined();
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])("tiered records outlive random disaster %i", async (seed) => {
  expect((await randomDisaster(seed)).failure?.message).toBeUndefined();
});
