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

test("removed batches free their memory, while others are added and read", () => {
  const { batches, packed } = pack(100);
  const early = packed.entries[0]?.batch;
  for (let end = 99; end < 500; end++) {
    packed.removeBelow(end);
    batches.push(makeBatch({ baseOffset: end + 1 }));
    packed.add(batches[end + 1]!, undefined, "later");
    expect(packed.entries.map(({ batch }) => batch)).toEqual(batches.slice(end));
  }
  expect(early).toEqual(batches[0]);
  expect(packed.memoryBytes).toBeLessThan(pack(4).packed.memoryBytes);
  packed.removeBelow(501);
  expect(packed.memoryBytes).toBe(0);
});
