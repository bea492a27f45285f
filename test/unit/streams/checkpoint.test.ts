import { expect, it } from "vitest";
import { whyUnusable } from "../../../src/streams/runtime/core/checkpoint.ts";

it.each([
  ["is recent and behind", { offset: 20 }, 999, undefined],
  ["is old and behind", { offset: 20 }, 1_000, "it is older than delete.retention.ms"],
  ["is from the future and behind", { offset: 20 }, -1, "it is older than delete.retention.ms"],
  ["is old and lacks only a marker", { offset: 11, recordsEnd: 10 }, 1_000, undefined],
  ["is past the log's end", { offset: 9 }, 0, "it is ahead of its topic"],
])("judges a checkpoint that %s", (_, end, wallMs, reason) => {
  const checkpoint = { topicId: "id", positions: { 0: { offset: 10, wallMs: 0 } } };
  const topic = { name: "changelog", id: "id", deleteRetentionMs: 1_000 };
  expect(whyUnusable(checkpoint, topic, [{ partition: 0, ...end }], wallMs)).toBe(reason);
});
