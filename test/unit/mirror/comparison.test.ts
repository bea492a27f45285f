/** What `verify` finds in two logs, and what compaction excuses. */
import { expect, test } from "vitest";
import { utf8 } from "../../../src/core/base/bytes.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { placeBatch, readBatchHeader } from "../../../src/core/record/batch.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { Comparison, type ComparisonOptions } from "../../../src/mirror/verify/comparison.ts";
import type { Side } from "../../../src/mirror/verify/side.ts";
import type { Codecs } from "../../../src/ports/codecs.ts";

const codecs = { crc32c: (bytes: Uint8Array) => bytes.length } as Codecs;
const SEAL = {
  codec: "none",
  producerId: -1,
  producerEpoch: -1,
  baseSequence: -1,
  ...codecs,
} as const;

/**
 * One word for each offset: `a1` is a key and a value, `a-` a tombstone, `.` a gap, and `x` is below
 * the log start. After a record, `!` aborts it, `t` changes its timestamp, and `h` adds a header.
 */
function sideOf(name: Side["name"], log: string): Side {
  const words = log.split(" ");
  return {
    name,
    bounds: async () => [
      { start: words.lastIndexOf("x") + 1, stable: words.length, end: words.length },
    ],
    async read(_, offset) {
      const [key = "", value = "", flag] = words[offset] as string;
      if (key === "x") throw new OttlaError("OFFSET_OUT_OF_RANGE", "deleted");
      if (key === ".") return { batches: [], next: offset + 1 };
      const builder = new BatchBuilder(0);
      const headers = flag === "h" ? [{ key: "h", value: utf8("") }] : [];
      builder.appendFields(flag === "t" ? 2 : 1, key, value === "-" ? null : value, headers);
      const bytes = builder.seal(SEAL);
      const batch = placeBatch(
        { bytes, header: readBatchHeader(bytes) },
        { baseOffset: offset, leaderEpoch: 0 },
      );
      return { batches: [{ ...batch, isAborted: flag === "!" }], next: offset + 1 };
    },
  };
}

function comparisonOf(source: string, mirror: string, more: Partial<ComparisonOptions> = {}) {
  return new Comparison({
    codecs,
    source: sideOf("source", source),
    mirror: sideOf("mirror", mirror),
    partition: 0,
    range: [0, Math.min(source.split(" ").length, mirror.split(" ").length)],
    isCompacted: true,
    hasForked: false,
    suspectsCountMax: 100,
    ...more,
  });
}

test.each([
  ["c1", "keys"],
  ["b2", "values"],
  ["b-", "values"],
  ["b1t", "timestamps"],
  ["b1h", "headers"],
  ["b1!", "aborted in the mirror"],
  [".", "only the source"],
])("finds %s in the place of b1", async (word, reason) => {
  const comparison = comparisonOf("a1 b1 b3", `a1 ${word} b4`, { isCompacted: false });
  expect(await comparison.run()).toEqual({ offset: 1, reason: expect.stringContaining(reason) });
  expect(comparison.recordsCount).toBe(1);
});

test.each([
  ["replaced values", "a1 . a2 b2", ". b1 a2 b2", undefined],
  ["an expired tombstone", "a1 a- b1", ". . b1", undefined],
  ["the later of two tombstones", "a1 a- a-", "a1 a- .", undefined],
  ["a removed aborted record", "a1 a2!", "a1 .", undefined],
  ["a value that is replaced within the lag", ". b1 a2", "a1 b1", undefined],
  ["a tombstone that was missed and has expired", "b1 . .", "b1 a1 .", 1],
  ["a missed tombstone of a value that both have", "b1 a1 a-", "b1 a1 .", 1],
  ["an aborted record served as committed", "a1 a2! a3", "a1 a2 a3", 1],
  ["the same, after the source has removed it", "a1 . b1", "a1 a2 b1", 1],
  ["a value that only an aborted record follows", "a1 a2!", ". a2!", 0],
  ["a lost value before a changed one", "a1 b1", ". b2", 0],
])("in a compacted topic: %s", async (_, one, other, offset) => {
  for (const suspectsCountMax of [1, 100]) {
    expect((await comparisonOf(one, other, { suspectsCountMax }).run())?.offset).toBe(offset);
    expect((await comparisonOf(other, one, { suspectsCountMax }).run())?.offset).toBe(offset);
  }
});

test("a key that is cleaned away during the comparison is no difference", async () => {
  const [before, after] = [sideOf("source", "a1 a- b1"), sideOf("source", ". . b1")];
  let reads = 0;
  const source: Side = { ...after, read: (...at) => (reads++ === 0 ? before : after).read(...at) };
  expect(await comparisonOf(". . b1", ". . b1", { source }).run()).toBeUndefined();
});

test("reports what retention or a cleaning after the promotion keeps it from deciding", async () => {
  const overtaken = comparisonOf("a1 x x d1", "a1 b1 c1 d1", { isCompacted: false });
  expect([await overtaken.run(), overtaken.deletedTo, overtaken.recordsCount]).toEqual([
    undefined,
    3,
    2,
  ]);
  const forked = comparisonOf("a1", ". . b1", { hasForked: true });
  expect([await forked.run(), forked.undecidedCount]).toEqual([undefined, 1]);
  expect(await comparisonOf("a1", ". b1", { hasForked: true }).run()).toMatchObject({ offset: 0 });
});

test("names the place of a batch that cannot be decoded", async () => {
  const comparison = comparisonOf(". a1", ". a1", { codecs: { ...codecs, crc32c: () => 0 } });
  await expect(comparison.run()).rejects.toThrow("at offset 1 of the source's partition 0: ");
});
