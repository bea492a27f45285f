import * as fc from "fast-check";
import { afterEach, describe, expect, test, vi } from "vitest";
import { type Batch, lastOffset, splitBatches } from "../../../../src/core/record/batch.ts";
import { BulkPace } from "../../../../src/server/concurrency/bulk-pace.ts";
import { BufferPool } from "../../../../src/server/storage/log/read/buffer-pool.ts";
import { type ChunkSource, ReadAhead } from "../../../../src/server/storage/log/read/read-ahead.ts";
import { ReadPace } from "../../../../src/server/storage/log/read/read-pace.ts";
import type { PartitionLog, ReadLimits } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { Segment } from "../../../../src/server/storage/segments/segment.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, baseOffsets, makeBatch, TOPIC_CONFIG } from "../../../support/storage.ts";

/** What `PartitionLog.read` returns, for batches of one record each. */
function expected(all: readonly Batch[], from: number, { maxBytes, upTo }: ReadLimits): Batch[] {
  let bytes = 0;
  return all.slice(from, upTo).filter((batch, index) => {
    bytes += batch.bytes.length;
    return index === 0 || bytes <= maxBytes;
  });
}

function stored(sizes: readonly number[]) {
  const all = sizes.map((valueBytes, baseOffset) => makeBatch({ baseOffset, valueBytes }));
  const summary = { baseOffset: 0, endOffset: all.length, sizeBytes: 0 };
  const segment = new Segment("/log", { ...summary, maxTimestamp: 0, createdMs: 0 }, true);
  const counts = { reads: 0, runs: 0 };
  const source: ChunkSource = {
    async read(from, limits) {
      counts.reads++;
      return expected(all, from, limits);
    },
    async readAhead(from, limits) {
      counts.runs++;
      return expected(all, from, limits);
    },
  };
  return { all, segment, source, counts };
}

describe("ReadAhead", () => {
  const even = Array.from({ length: 60 }, () => 1_000);
  const limits = { maxBytes: 2_500, upTo: 60 };

  test("returns what a plain read would, within its budget, for any mix of readers", async () => {
    const sizes = fc.array(fc.nat(3_000), { minLength: 30, maxLength: 60 });
    const step = fc.record({
      reader: fc.nat(2),
      maxBytes: fc.integer({ min: 1, max: 6_000 }),
      upTo: fc.integer({ min: 20, max: 200 }),
      fails: fc.boolean(),
    });
    const steps = fc.array(step, { minLength: 20, maxLength: 60 });
    const property = fc.asyncProperty(sizes, steps, fc.nat(60_000), async (each, plan, budget) => {
      const { all, segment, source } = stored(each);
      const failing = { ...source, readAhead: () => Promise.reject(new Error("disk")) };
      const readAhead = new ReadAhead(budget);
      const offsets = [0, 0, 7];
      for (const { reader, fails, ...wanted } of plan) {
        const from = (offsets[reader] as number) % all.length;
        const batches = await readAhead.read(segment, from, wanted, fails ? failing : source);
        expect(baseOffsets(batches)).toEqual(baseOffsets(expected(all, from, wanted)));
        expect(readAhead.bytes).toBeLessThanOrEqual(budget);
        offsets[reader] = from + batches.length;
      }
    });
    await fc.assert(property, { seed: 27, numRuns: 60 });
  });

  test("reuses buffers, and changes no batch before its reader releases it", async () => {
    const step = fc.record({
      reader: fc.nat(2),
      maxBytes: fc.integer({ min: 1, max: 6_000 }),
      borrows: fc.nat(5),
      releasedCount: fc.nat(3),
    });
    const steps = fc.array(step, { minLength: 20, maxLength: 60 });
    const { all, segment } = stored(even);
    // As in a value file, the batches of one read share a buffer.
    const read = async (from, wanted, known = []) => {
      const batches = expected(all, from, wanted).slice(known.length);
      const joined = Buffer.concat(batches.map(({ bytes }) => bytes));
      const buffer = wanted.allocate?.(joined.length) ?? joined;
      buffer.set(joined);
      return [...known, ...splitBatches(buffer)];
    };
    const poison = vi.fn((bytes) => bytes.fill(0));
    const property = fc.asyncProperty(steps, fc.nat(60_000), async (plan, budget) => {
      const readAhead = new ReadAhead(budget, undefined, new BufferPool(poison));
      const offsets = [0, 0, 7];
      const [borrowed, kept] = [[], []];
      for (const { reader, maxBytes, borrows, releasedCount } of plan) {
        const from = offsets[reader] % all.length;
        const onLent = borrows ? vi.fn() : undefined;
        const wanted = { maxBytes, upTo: 60, onLent };
        const batches = await readAhead.read(segment, from, wanted, { read, readAhead: read });
        (borrows ? borrowed : kept).push({ batches, release: onLent?.mock.lastCall[0] });
        offsets[reader] = from + batches.length;
        const changed = [...borrowed, ...kept]
          .flatMap((each) => each.batches)
          .filter(({ header, bytes }) => Buffer.compare(bytes, all[header.baseOffset].bytes));
        expect(baseOffsets(changed)).toEqual([]);
        for (const { release } of borrowed.splice(1, releasedCount)) release();
      }
    });
    await fc.assert(property, { numRuns: 60 });
    expect(poison).toHaveBeenCalled();
  });

  test("a sequential reader is served from long runs", async () => {
    const { segment, source, counts } = stored(even);
    const readAhead = new ReadAhead();
    for (let from = 0; from < 60; from += 2) await readAhead.read(segment, from, limits, source);
    expect(counts.reads).toBe(2);
    expect(counts.runs).toBeLessThanOrEqual(10);
    expect(readAhead.bytes).toBe(0);
  });

  /** The readers take turns, each in a segment of its own. */
  async function readTogether(readAhead: ReadAhead, readersCount: number) {
    const { all, source, counts } = stored(even);
    const segments = Array.from({ length: readersCount }, () => stored(even).segment);
    const loaded: Batch[] = [];
    const note = (batches: readonly Batch[], known: readonly Batch[] = []) => {
      loaded.push(...batches.slice(known.length));
      return batches;
    };
    const counting: ChunkSource = {
      read: async (from, wanted, known) => note(await source.read(from, wanted, known), known),
      readAhead: async (from, wanted) => note(await source.readAhead(from, wanted)),
    };
    for (let from = 0; from < all.length; from += 2)
      await Promise.all(segments.map((each) => readAhead.read(each, from, limits, counting)));
    return { ...counts, loadedCount: loaded.length };
  }

  test.each([1, 4, 12, 40])("%i readers load each batch once", async (readersCount) => {
    const { loadedCount } = await readTogether(new ReadAhead(100_000), readersCount);
    expect(loadedCount).toBe(readersCount * even.length);
  });

  test("readers have equal shares, and none is read ahead with less than one read", async () => {
    const readAhead = new ReadAhead(100_000);
    expect(await readTogether(readAhead, 40)).toMatchObject({ reads: 40 * 30, runs: 0 });
    // Readers that have reached the end take no share.
    const [alone, shared] = [await readTogether(readAhead, 1), await readTogether(readAhead, 8)];
    expect(alone).toEqual(await readTogether(new ReadAhead(100_000), 1));
    expect(shared.runs / 8).toBeGreaterThan(alone.runs);
  });

  test("readers that failed, left or never continued take no share", async () => {
    const readAhead = new ReadAhead(100_000);
    const failing = { ...stored(even).source, read: () => Promise.reject(new Error("disk")) };
    const unloaded = (source: ChunkSource) => ({ ...source, readAhead: async () => [] });
    for (let count = 0; count < 20; count++) {
      const { segment, source } = stored(even);
      for (const from of [0, 2, 20]) await readAhead.read(segment, from, limits, unloaded(source));
      await expect(readAhead.read(segment, 22, limits, failing)).rejects.toThrow("disk");
    }
    readAhead.trimIdle();
    readAhead.trimIdle();
    const { segment, source } = stored(even);
    for (let from = 0; from < 57; from += 3) await readAhead.read(segment, from, limits, source);
    expect(await readTogether(readAhead, 1)).toEqual(await readTogether(new ReadAhead(100_000), 1));
  });

  test("the buffers of a reader that has left return to the pool", async () => {
    const { all, segment } = stored(even);
    const allocated: ArrayBufferLike[] = [];
    const read = async (from, wanted) =>
      expected(all, from, wanted).map(({ header, bytes: source }) => {
        const bytes = wanted.allocate(source.length);
        allocated.push(bytes.buffer);
        return { header, bytes };
      });
    const poison = vi.fn();
    const readAhead = new ReadAhead(undefined, undefined, new BufferPool(poison));
    const lending = { onLent: (release) => release(), ...limits };
    for (const from of [0, 2, 4])
      await readAhead.read(segment, from, lending, { read, readAhead: read });
    expect(poison.mock.calls.length).toBeLessThan(allocated.length);
    readAhead.trimIdle();
    readAhead.trimIdle();
    expect(poison).toHaveBeenCalledTimes(allocated.length);
  });

  test("scattered reads cause no read-ahead", async () => {
    const { segment, source, counts } = stored(even);
    const readAhead = new ReadAhead();
    for (const from of [40, 0, 20, 10]) await readAhead.read(segment, from, limits, source);
    expect(counts).toEqual({ reads: 4, runs: 0 });
  });

  test("the memory of a reader that has left is released", async () => {
    const { segment, source } = stored(even);
    const readAhead = new ReadAhead();
    for (const from of [0, 2, 4]) await readAhead.read(segment, from, limits, source);
    readAhead.trimIdle();
    expect(readAhead.bytes).toBeGreaterThan(5_000);
    readAhead.trimIdle();
    expect(readAhead.bytes).toBe(0);
  });
});

describe("a log that is read ahead", () => {
  let memory: MemoryPorts;
  afterEach(() => memory.dispose());

  async function open(): Promise<PartitionLog> {
    const logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
    await logs.recover();
    const replica = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
    return await logs.open(replica, { ...TOPIC_CONFIG, segmentBytes: 2 ** 30 });
  }

  test("serves followers from memory, or ahead of the consumers' disk reads", async () => {
    memory = createMemoryPorts();
    const log = await open();
    log.keepCachedFrom?.(10);
    appendRecords(log, 30, { valueBytes: 100_000 });
    await log.flush();
    const limits = { maxBytes: 1, upTo: 30 };
    expect(log.read(10, limits)).toHaveLength(1);
    let servedCount = 0;
    const consumers = Array.from({ length: 200 }, async () => {
      await log.read(0, limits);
      servedCount++;
    });
    await log.read(5, { isForFollower: true, ...limits });
    expect(servedCount).toBeLessThan(100);
    await Promise.all(consumers);
    log.keepCachedFrom?.(Infinity);
    const fromDisk = log.read(10, limits);
    expect(fromDisk).toBeInstanceOf(Promise);
    await fromDisk;
  });

  test("never returns batches that a truncation has replaced", async () => {
    memory = createMemoryPorts();
    const log = await open();
    // The tail cache holds ten of these batches.
    appendRecords(log, 30, { valueBytes: 100_000 });
    await log.flush();
    const limits = { maxBytes: 250_000, upTo: 30 };
    for (const from of [0, 2]) await log.read(from, limits);
    await memory.ports.timers.sleep(100);
    await log.truncateTo(4);
    appendRecords(log, 26, { valueBytes: 100_000, leaderEpoch: 1 });
    await log.flush();
    const batches = await log.read(4, limits);
    expect(batches.map(({ header }) => [lastOffset(header), header.leaderEpoch])).toEqual([
      [4, 1],
      [5, 1],
    ]);
  });
});

test.each([
  { hasLightProducer: false, bytes: 2 ** 20 },
  { hasLightProducer: true, bytes: 2 ** 18 },
])(
  "each turn starts two reads of $bytes bytes, although none has ended",
  async ({ hasLightProducer, bytes }) => {
    const turns: (() => void)[] = [];
    const clock = { monotonicMs: () => 0 };
    const bulk = new BulkPace(clock);
    if (hasLightProducer) bulk.onLightBatch(0);
    const pace = new ReadPace({
      clock,
      turns: { pace: bulk },
      timers: { yield: () => new Promise((resolve) => turns.push(resolve)) },
    });
    const read = vi.fn(() => new Promise<never>(() => {}));
    for (let count = 0; count < 10; count++) void pace.run(bytes, read);
    for (const startedCount of [2, 4]) {
      await vi.waitUntil(() => turns.length > 0);
      expect(read).toHaveBeenCalledTimes(startedCount);
      turns.pop()?.();
    }
  },
);

test("few reads run at once in logs whose batches may be large", () => {
  const startedCount = (maxBatchBytes: number): number => {
    const read = vi.fn(() => new Promise<never>(() => {}));
    const [readAhead, segment] = [new ReadAhead(), { endOffset: 1 } as Segment];
    for (let count = 0; count < 100; count++)
      void readAhead.read(
        segment,
        0,
        { maxBytes: 1, upTo: 1 },
        { maxBatchBytes, read, readAhead: read },
      );
    return read.mock.calls.length;
  };
  expect([1e6, 15e6].map(startedCount)).toEqual([32, 6]);
});
