/** One simulated scenario for each main feature. `.ci/run scenarios` plays all of them. */
import { expect, test } from "vitest";
import { SCENARIOS } from "../../tools/sim/scenarios/all.ts";

test.each([
  "power-loss-everywhere",
  "zombie-leader",
  "consumer-group-failover",
  "successor-writes-the-markers",
  "queue-replaced-leader",
  "schedule-failover",
  "tiered-reads",
  "restored-topic",
  "streams-quick-restart",
])("%s", async (name) => {
  const { failure } = await SCENARIOS.find((scenario) => scenario.name === name)!.run();
  expect(failure?.message).toBeUndefined();
});

test("each scenario has its own name", () => {
  expect(new Set(SCENARIOS.map(({ name }) => name)).size).toBe(SCENARIOS.length);
});
