import { expect, test } from "vitest";
import { REDRIVEN_FROM_HEADER, repeatsOriginal } from "../../../src/streams/core/kept-records.ts";

function copy(offset: number, origin: string | null) {
  const value = origin === null ? null : Buffer.from(origin);
  const headers = [{ key: REDRIVEN_FROM_HEADER, value }];
  return { topic: "in", partition: 1, offset, timestamp: 0, key: null, value: null, headers };
}

test.each([
  ["the first record as its original", 19, "1@10", true],
  ["an original before the backlog", 19, "1@9", false],
  ["an offset after the backlog", 20, "1@10", false],
  ["an original in another partition", 19, "0@10", false],
  ["an original that is not before it", 15, "1@15", false],
  ["a malformed origin", 19, "1@", false],
  ["a null origin", 19, null, false],
])("a copy with %s", (_, offset, origin, isSkipped) => {
  expect(repeatsOriginal(copy(offset, origin), { start: 10, end: 20 })).toBe(isSkipped);
  expect(repeatsOriginal(copy(offset, origin), undefined)).toBe(false);
});
