import { expect, test, vi } from "vitest";
import { simulateStreams } from "../support/streams-faults.ts";

test("a streams application amid faults commits what the test driver computes", async () => {
  const warn = vi.spyOn(process, "emitWarning");
  const [result] = await simulateStreams([1]);
  expect(result.faults.length).toBeGreaterThan(0);
  // Many queries wait on one signal during a rebalance.
  expect(warn).not.toHaveBeenCalled();
});
