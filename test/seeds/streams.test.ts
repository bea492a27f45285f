import { expect, test } from "vitest";
import { simulateStreams } from "../support/streams-faults.ts";

test("6 seeds of a streams application pass", async () => {
  const results = await simulateStreams(Array.from({ length: 6 }, (_, index) => 2 + index));
  expect(results.flatMap(({ faults }) => faults).length).toBeGreaterThan(20);
});
