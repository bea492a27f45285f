import * as fc from "fast-check";
import { expect, it } from "vitest";
import { BatchPrinter } from "../../../src/cli/records/batch-printer.ts";

it("knows the first unwritten record during each write of a large batch", async () => {
  const writes: [number, number | undefined][] = [];
  const printer: BatchPrinter = new BatchPrinter(
    ({ value }, output) => output.add(value ?? ""),
    async (bytes) => void writes.push([bytes.length, printer.partial?.offset]),
  );
  const fields = { topic: "t", partition: 0, timestamp: 0, key: null, headers: [] };
  await printer.print(
    [1, 2, 100_000, 4].map((size, offset) => ({ ...fields, offset, value: Buffer.alloc(size) })),
  );
  expect(writes).toEqual([
    [3, undefined],
    [100_000, 2],
    [4, 3],
  ]);
  expect(printer.partial).toBeUndefined();
});

it("writes every piece once and in order, whatever its size", async () => {
  const text = fc.tuple(fc.constantFrom("a", "ü", "€", "😀"), fc.nat(70_000));
  const piece = fc
    .tuple(text, fc.boolean())
    .map(([[unit, count], isText]) => (isText ? unit.repeat(count) : Buffer.alloc(count, unit)));
  const fields = { topic: "t", partition: 0, timestamp: 0, key: null, value: null, headers: [] };
  const property = fc.asyncProperty(fc.array(fc.array(piece)), async (batches) => {
    const pieces = batches.flat();
    const written: Buffer[] = [];
    const printer = new BatchPrinter(
      ({ offset }, output) => output.add(pieces[offset] ?? ""),
      async (bytes) => void written.push(Buffer.from(bytes)),
    );
    let offset = 0;
    for (const batch of batches)
      await printer.print(batch.map(() => ({ ...fields, offset: offset++ })));
    const expected = Buffer.concat(pieces.map((each) => Buffer.from(each)));
    expect(Buffer.concat(written).equals(expected)).toBe(true);
  });
  await fc.assert(property, { numRuns: 30, seed: 1 });
});
