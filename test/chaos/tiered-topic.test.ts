import { expect, it } from "vitest";
import { tieringProblems } from "../../tools/chaos/tiered-topic.ts";

const moved = { topic: "tiered", offsetLag: 0, sizeBytes: 200_000, remoteSizeBytes: 5_000_000 };
const withLast = (last: object) =>
  [moved, moved, { ...moved, ...last }].map((each, partition) => ({ ...each, partition }));

it("accepts replicas whose older records are only in the store", () => {
  expect(tieringProblems(withLast({}))).toEqual([]);
});

it.each([
  ["uploaded nothing", { remoteSizeBytes: undefined }],
  ["deleted nothing", { sizeBytes: 5_000_000 }],
  ["is too small to have deleted anything", { remoteSizeBytes: 200_000 }],
  ["stopped halfway", { sizeBytes: 2_000_000 }],
  ["is offline", { topic: "other" }],
])("reports a replica that %s", (_, last) => {
  expect(tieringProblems(withLast(last))).toEqual([expect.stringContaining("tiered-2")]);
});
