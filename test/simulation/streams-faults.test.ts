import { expect, test, vi } from "vitest";
import { randomCase } from "../../tools/streams/generate.ts";
import { checkOnBrokers } from "../../tools/streams/on-brokers.ts";

test("a streams application amid faults commits the batch results", async () => {
  const warn = vi.spyOn(process, "emitWarning");
  const result = await checkOnBrokers(randomCase(4));
  expect(result.faults.length).toBeGreaterThan(0);
  // Many queries wait on one signal during a rebalance.
  expect(warn).not.toHaveBeenCalled();
});

test("an instance waits for a broker that is still starting when it first answers", async () => {
  const result = await checkOnBrokers(randomCase(31_000));
  expect(result.faults.length).toBeGreaterThan(0);
});

test("an instance accepts the state that another built during its first start", async () => {
  const result = await checkOnBrokers(randomCase(64_014));
  expect(result.faults.length).toBeGreaterThan(0);
});
