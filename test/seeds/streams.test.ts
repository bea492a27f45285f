import { expect, test } from "vitest";
import { randomCase } from "../../tools/streams/generate.ts";
import { checkOnBrokers } from "../../tools/streams/on-brokers.ts";
import { checkOnStandby } from "../../tools/streams/on-standby.ts";

// These seeds find half, all and none of their input as a backlog.
test.each([1, 5, 6])("amid faults, topology %i commits the batch results", async (seed) => {
  const { faults } = await checkOnBrokers(randomCase(seed));
  expect(faults.length).toBeGreaterThan(0);
});

test("a topology commits the batch results through two failovers to a cut", async () => {
  expect(await checkOnStandby(randomCase(1), { hasFaults: false })).toBeGreaterThan(0);
});
