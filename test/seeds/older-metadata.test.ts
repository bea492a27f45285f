import { expect, test } from "vitest";
import { randomDisaster } from "../../tools/sim/scenarios/tiering/older-metadata.ts";

test.each([1, 2, 3, 4, 5, 6, 7, 8])("tiered records outlive random disaster %i", async (seed) => {
  expect((await randomDisaster(seed)).failure?.message).toBeUndefined();
});
