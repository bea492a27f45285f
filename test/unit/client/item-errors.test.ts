import { expect, test } from "vitest";
import { throwPartitions } from "../../../src/client/admin/item-errors.ts";

test("an election's error names every partition that failed", () => {
  const results = [null, "down", "gone", "down"].map((message, partition) => ({
    topic: "t",
    partition,
    error: message === null ? null : { code: "ELIGIBLE_LEADERS_NOT_AVAILABLE", field: "", message },
  }));
  expect(() => throwPartitions(results)).toThrow(
    "t-1, t-3: down; t-2: gone; 3 of 4 partitions failed",
  );
  expect(() => throwPartitions([results[1]])).toThrow(/^t-1: down$/);
  expect(() => throwPartitions([results[0]])).not.toThrow();
});
