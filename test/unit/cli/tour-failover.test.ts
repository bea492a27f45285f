import { expect, it } from "vitest";
import { compare } from "../../../src/cli/dev/tour/failover.ts";

const log = (...values: string[]) => values.map((value, offset) => ({ offset, value }));

it.each([
  ["a complete log", log("a", "b", "c", "other"), [3, 0, 0]],
  ["a lost tail", log("a"), [1, 2, 0]],
  ["a replaced record", log("a", "other", "c"), [2, 1, 0]],
  ["a duplicate", log("a", "b", "c", "c"), [3, 0, 1]],
])("the tour's read-back check counts %s", (_, read, counts) => {
  const { foundCount, missingCount, duplicatesCount } = compare(log("a", "b", "c"), read);
  expect([foundCount, missingCount, duplicatesCount]).toEqual(counts);
});
