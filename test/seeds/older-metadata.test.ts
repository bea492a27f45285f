import { expect, test } from "vitest";
import { randomDisaster } from "../../tools/sim/scenarios/tiering/older-metadata.ts";
import { randomDeletions } from "../../tools/sim/scenarios/tiering/reused-and-deleted.ts";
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

test.each([1, 2, 3, 4, 5, 6, 7, 8])("tiered records outlive random disaster %i", async (seed) => {
  expect((await randomDisaster(seed)).failure?.message).toBeUndefined();
});
