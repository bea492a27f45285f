import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { BufferPool } from "../../../../src/server/storage/log/read/buffer-pool.ts";

/** The buffers of one read, which has ended. */
function buffersOf(pool: BufferPool, sizeBytes: number, count = 1) {
  const { allocate, release } = pool.lend();
  const buffers = Array.from({ length: count }, () => allocate(sizeBytes).buffer);
  release();
  return buffers;
}

test("a buffer is reused after its last holder, however often the others release it", () => {
  const pool = new BufferPool();
  const read = pool.lend();
  const bytes = read.allocate(10_000);
  const first = pool.hold([{ bytes: bytes.subarray(0, 10) } as Batch]);
  const second = pool.hold([{ bytes: bytes.subarray(10) } as Batch]);
  for (const release of [read.release, read.release, first, first]) release();
  expect(buffersOf(pool, 10_000)[0]).not.toBe(bytes.buffer);
  second();
  expect(() => pool.hold([{ bytes } as Batch])).toThrow("before its buffer is released");
  expect(buffersOf(pool, 9_990)[0]).toBe(bytes.buffer);
});

test("a buffer is at most an eighth larger than its use", async () => {
  const property = fc.property(fc.nat(2_000_000), (sizeBytes) => {
    const bytes = new BufferPool().lend().allocate(sizeBytes);
    expect(bytes.length).toBe(sizeBytes);
    expect(bytes.buffer.byteLength).toBeLessThanOrEqual(1.125 * sizeBytes);
  });
  await fc.assert(property);
});

test("the pool keeps 128 MiB, and only while reads use them", () => {
  const pool = new BufferPool();
  let previous = new Set(buffersOf(pool, 2 ** 22, 40));
  const reusedCounts = [1, 1, 2, 0].map((trimsCount) => {
    for (let count = 0; count < trimsCount; count++) pool.trimIdle();
    const buffers = buffersOf(pool, 2 ** 22, 40);
    const reused = buffers.filter((buffer) => previous.has(buffer));
    previous = new Set(buffers);
    return reused.length;
  });
  expect(reusedCounts).toEqual([32, 32, 0, 32]);
});
