import { expect, test } from "vitest";
import { LogView } from "../../../../src/core/raft/log-view.ts";
import { compactionIndex, TRAILING_BYTES } from "../../../../src/server/quorum/trailing-entries.ts";

/** Holds the entries 101 to 2,100. */
function logOf(entryBytes: number): LogView {
  const payload = new Uint8Array(entryBytes);
  const entries = Array.from({ length: 2_000 }, (_, at) => {
    return { index: 101 + at, term: 1, kind: "data" as const, payload };
  });
  return new LogView({ index: 100, term: 1 }, entries);
}

test("small entries are kept by count", () => {
  expect(compactionIndex(logOf(100), 2_000, 1_000)).toBe(1_000);
});

test("large entries are kept by size", () => {
  expect(compactionIndex(logOf(TRAILING_BYTES / 10.5), 2_000, 1_000)).toBe(1_990);
});

test("a log with fewer entries is kept whole", () => {
  expect(compactionIndex(logOf(100), 500, 1_000)).toBe(100);
});
