import { expect, test } from "vitest";
import { type Batch, hasValidCrc, recordsSection } from "../../../../src/core/record/batch.ts";
import { visitRecords } from "../../../../src/core/record/records.ts";
import { sliceBatch } from "../../../../src/core/record/slice-batch.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { makeBatch } from "../../../support/storage.ts";

const batchOfFive = (): Batch => makeBatch({ baseOffset: 10, recordsCount: 5 });

test.each([
  [11, 12, [11, 12]],
  [0, 10, [10]],
  [14, 99, [14]],
])("a slice from %i to %i holds %j", (first, last, expected) => {
  const slice = sliceBatch(batchOfFive(), { first, last }, crc32c);
  const offsets: number[] = [];
  visitRecords(slice.header, recordsSection(slice), (offset) => offsets.push(offset));
  expect([offsets, hasValidCrc(slice, crc32c)]).toEqual([expected, true]);
});

test("a damaged batch stays whole, so that its reader sees the damage", () => {
  const batch = batchOfFive();
  batch.bytes[batch.bytes.length - 2]! ^= 1;
  expect(sliceBatch(batch, { first: 11, last: 11 }, crc32c)).toBe(batch);
});
