import { expect, test } from "vitest";
import { PackedBatches } from "../../../../src/server/storage/journal/packed-batches.ts";
import { makeBatch } from "../../../support/storage.ts";

function pack(count: number) {
  const batches = Array.from({ length: count }, (_, baseOffset) => makeBatch({ baseOffset }));
  const packed = new PackedBatches<string>(1);
  for (const [index, batch] of batches.entries()) packed.add(batch, index, `file ${index}`);
  return { batches, packed };
}

test("batches come back unchanged, also those that were read before the buffer grew", () => {
  const { batches, packed } = pack(3);
  const early = packed.entries.map(({ batch }) => batch);
  const more = Array.from({ length: 100 }, (_, index) => makeBatch({ baseOffset: 3 + index }));
  for (const batch of more) packed.add(batch, undefined, "later");
  expect(early).toEqual(batches);
  expect(packed.entries.map(({ batch }) => batch)).toEqual([...batches, ...more]);
  expect(packed.entries[2]).toMatchObject({ timeIndex: 2, file: "file 2" });
});

test("the batches share one buffer, all of which counts as memory", () => {
  const { batches, packed } = pack(1_000);
  const buffers = [...new Set(packed.entries.map(({ batch }) => batch.bytes.buffer))];
  const bytes = batches.reduce((sum, batch) => sum + batch.bytes.length, 0);
  expect(buffers).toHaveLength(1);
  expect(packed.memoryBytes).toBeGreaterThan((buffers[0] as ArrayBuffer).byteLength);
  expect(packed.memoryBytes).toBeLessThan(1.5 * bytes + 1_000 * 130);
});

test("removed batches count as memory until the last one is removed", () => {
  const { batches, packed } = pack(100);
  const { byteLength } = packed.view(0, 0).buffer;
  expect(packed.removeBelow(99)).toHaveLength(99);
  expect(packed.entries.map(({ batch }) => batch)).toEqual(batches.slice(99));
  expect(packed.memoryBytes).toBeGreaterThan(byteLength);
  packed.removeBelow(100);
  expect(packed.memoryBytes).toBe(0);
});
