import * as fc from "fast-check";
import { afterEach, beforeEach, expect, test } from "vitest";
import { concatBytes } from "../../../../src/core/base/bytes.ts";
import { type Batch, isCompacted, lastOffset } from "../../../../src/core/record/batch.ts";
import { restOfBatch } from "../../../../src/core/record/dense-batches.ts";
import { isRun, RUN_BYTES_MAX, runsOf, splitRuns } from "../../../../src/core/record/runs.ts";
import type { Entry } from "../../../../src/ports/key-value-store.ts";
import { RUNS_FORMAT } from "../../../../src/server/storage/directory/formats.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { readSegment, takeWithin } from "../../../../src/server/storage/segments/batch-reader.ts";
import {
  parseEntry,
  parseEntryFrom,
  writeOf,
} from "../../../../src/server/storage/segments/entries.ts";
import {
  batchKey,
  isBatchKey,
  keyOffset,
  segmentName,
} from "../../../../src/server/storage/segments/keys.ts";
import {
  deleteEntriesFrom,
  hasBatchBefore,
} from "../../../../src/server/storage/segments/segment.ts";
import { verifyDirectory } from "../../../../src/server/storage/verify/verify.ts";
import { copyOf } from "../../../../src/simulation/world/disk/sim-stores.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { baseOffsets, makeBatch, readAll, TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const SEGMENT = `/data/logs/events-0.${REPLICA.topicId}/${segmentName(0)}`;
const ALL = { maxBytes: 1_000_000, upTo: Number.MAX_SAFE_INTEGER, takesRuns: true };

let memory: MemoryPorts;
beforeEach(() => {
  memory = createMemoryPorts();
});
afterEach(() => memory.dispose());

const range = (from: number, end: number) =>
  Array.from({ length: end - from }, (_, at) => from + at);
const singles = (from: number, end: number) =>
  range(from, end).map((baseOffset) => makeBatch({ baseOffset }));
const segment = () => memory.node.disk.store(SEGMENT, false);
const storedKeys = () =>
  [...segment().entries()]
    .map(({ key }) => key)
    .filter(isBatchKey)
    .map(keyOffset);
const digests = (batches: readonly Batch[]) => batches.map(({ bytes }) => crc32c(bytes));

function entriesOf(batches: readonly Batch[], formatVersion = RUNS_FORMAT): Entry[] {
  const items = batches.map((batch) => ({ batch, timeIndex: undefined }));
  const { operations } = writeOf(items, { directory: { formatVersion }, ports: memory.ports });
  return operations.map(copyOf).filter((each) => each.type === "put");
}

async function start(version = RUNS_FORMAT) {
  const logs = await LevelLogs.open(memory.ports, {
    brokerId: 1,
    logDirs: ["/data"],
    journalMaxBytes: 0,
  });
  await logs.raiseFormat(version);
  await logs.recover();
  return { logs, log: await logs.open(REPLICA, TOPIC_CONFIG) };
}

async function store(batches: readonly Batch[], version?: number): Promise<void> {
  const { logs, log } = await start(version);
  log.append(batches);
  await logs.close({ cleanShutdownEpoch: undefined });
  memory.restart();
}

const anyBatches = fc
  .array(
    fc.constantFrom("small", "small", "small", "medium", "medium", "large", "empty", "epoch"),
    { minLength: 1, maxLength: 30, size: "max" },
  )
  .map((kinds) =>
    kinds.map((kind, index) => {
      const leaderEpoch = kinds.lastIndexOf("epoch", index) + 1;
      const valueBytes = { small: 5, medium: 30_000, large: 40_000, empty: 0, epoch: 9 }[kind];
      const batch = makeBatch({ baseOffset: 2 * index, recordsCount: 2, leaderEpoch, valueBytes });
      return kind === "empty" ? restOfBatch(batch.header, 2 * index, crc32c) : batch;
    }),
  );

test("entries give back their batches, and a run hides no epoch or empty batch", async () => {
  await fc.assert(
    fc.property(anyBatches, fc.boolean(), (batches, isPacked) => {
      const given = isPacked ? runsOf(concatBytes(batches.map(({ bytes }) => bytes))) : batches;
      const read = entriesOf(given).map((entry) => parseEntry(entry, crc32c));
      expect(digests(splitRuns(read))).toEqual(digests(batches));
      for (const run of read.filter(({ header }) => isRun(header))) {
        expect(run.bytes.length).toBeLessThanOrEqual(RUN_BYTES_MAX);
        for (const { header } of splitRuns([run])) {
          expect([header.leaderEpoch, isCompacted(header)]).toEqual([
            run.header.leaderEpoch,
            false,
          ]);
        }
      }
      const old = entriesOf(given, RUNS_FORMAT - 1);
      expect(old.map(({ value }) => crc32c(value))).toEqual(digests(batches));
    }),
  );
});

test("limits cut runs exactly where they cut single batches", async () => {
  const maxBytes = fc.oneof(fc.nat(500), fc.nat(300_000));
  const anyLimits = fc.record({ maxBytes, upTo: fc.nat(62), takesRuns: fc.boolean() });
  await fc.assert(
    fc.property(anyBatches, anyLimits, (batches, limits) => {
      let sum = 0;
      const expected = batches.filter(({ header }, index) => {
        sum += header.sizeBytes;
        return lastOffset(header) < limits.upTo && (index === 0 || sum <= limits.maxBytes);
      });
      const { taken, rest } = takeWithin(
        runsOf(concatBytes(batches.map(({ bytes }) => bytes))),
        limits,
      );
      expect(digests(limits.takesRuns ? splitRuns(taken) : taken)).toEqual(digests(expected));
      expect(digests(splitRuns(rest))).toEqual(digests(batches.slice(expected.length)));
    }),
  );
});

test("a run with any changed byte, a missing end or another key is refused", () => {
  const { key, value } = entriesOf(singles(0, 3))[0]!;
  const damaged = [...value].flatMap((byte, at) => [value.with(at, byte ^ 1), value.slice(0, at)]);
  for (const entry of [
    { key: batchKey(3), value },
    ...damaged.map((each) => ({ key, value: each })),
  ]) {
    expect(() => parseEntry(entry, crc32c)).toThrow(/stored batch up to offset/);
  }
});

test("a read from inside a damaged run returns the original bytes or fails", () => {
  const { key, value } = entriesOf(singles(0, 3))[0]!;
  const restAt = value.length - 2 * makeBatch({ baseOffset: 0 }).bytes.length;
  const read = (at: number) =>
    parseEntryFrom({ key, value: value.with(at, value[at]! ^ 1) }, 1, crc32c);
  expect(read(restAt - 1).bytes).toEqual(value.subarray(restAt));
  for (const at of range(restAt, value.length)) expect(() => read(at)).toThrow(/stored batch/);
});

test("a segment mixes old entries and runs, and a read may begin and end inside a run", async () => {
  await store(singles(0, 3), RUNS_FORMAT - 1);
  await store(singles(3, 20));
  expect(storedKeys()).toEqual([0, 1, 2, 19]);
  const { log } = await start();
  expect(baseOffsets(await log.read(1, ALL))).toEqual([1, 2, 3]);
  expect(baseOffsets(splitRuns(await log.read(5, { ...ALL, upTo: 9 })))).toEqual(range(5, 9));
  await log.raiseLogStart(7);
  expect(baseOffsets(await readAll(log))).toEqual(range(7, 20));
  expect(await log.offsetForTimestamp(0, 20)).toMatchObject({ offset: 7 });
});

test("the last batch of a run does not keep the run in memory", async () => {
  await store(singles(0, 100));
  const { log } = await start();
  const [last] = await log.read(99, ALL);
  const { rest } = takeWithin(await log.read(0, ALL), { ...ALL, upTo: 99 });
  for (const { bytes } of [last!, rest[0]!]) expect(bytes.buffer.byteLength).toBe(bytes.length);
});

test("the time index counts every batch of a run", async () => {
  await store(singles(0, 200).with(50, makeBatch({ baseOffset: 50, timestamp: 900 })));
  await store(singles(200, 400));
  const { log } = await start();
  expect(await log.offsetForTimestamp(500, 400)).toMatchObject({ offset: 50 });
  expect(await log.offsetOfMaxTimestamp(300)).toMatchObject({ offset: 50 });
  expect(await log.offsetOfMaxTimestamp(40)).toMatchObject({ offset: 39 });
});

test.each(["crash", "power loss"] as const)(
  "a %s at any moment of a cut inside a run loses nothing below it",
  async (how) => {
    for (let waitMs = 0, isDone = false; !isDone; waitMs += 0.25) {
      memory.dispose();
      memory = createMemoryPorts();
      await store(singles(0, 10));
      const cut = (await start()).log.truncateTo(4).then(() => true);
      isDone = await Promise.race([cut, memory.ports.timers.sleep(waitMs).then(() => false)]);
      memory.restart(how);
      const { logs, log } = await start();
      expect(logs.lostReplicas).toEqual([]);
      expect(isDone ? [4] : [4, 10]).toContain(log.logEndOffset);
      expect(storedKeys()).toEqual([log.logEndOffset - 1]);
      expect(baseOffsets(await readAll(log))).toEqual(range(0, log.logEndOffset));
    }
  },
);

test("a checkpoint may lie inside a run, but a damaged run is neither trusted nor cut", async () => {
  await store([0, 2, 4].map((baseOffset) => makeBatch({ baseOffset, recordsCount: 2 })));
  const opened = await memory.ports.stores.open(SEGMENT);
  const found = await Promise.all(range(3, 8).map((end) => hasBatchBefore(opened, end, crc32c)));
  expect(found).toEqual([false, true, false, true, false]);
  segment().get(batchKey(5))![70]! ^= 1;
  expect(await hasBatchBefore(opened, 4, crc32c)).toBe(false);
  await expect(deleteEntriesFrom(opened, 4, crc32c)).rejects.toThrow(/fails its CRC/);
  expect(storedKeys()).toEqual([5]);
});

test.each([2, 70])("damage at byte %i of a run is reported once, and never served", async (at) => {
  await store(singles(0, 10));
  segment().get(batchKey(9))![at]! ^= 1;
  const defects = [];
  for await (const replica of verifyDirectory(memory.ports, "/data"))
    defects.push(...replica.defects);
  expect(defects).toMatchObject([{ kind: "crc" }]);
  const { log } = await start();
  expect(baseOffsets(await readAll(log, 1))).toEqual(range(1, 10));
  await expect(log.read(0, ALL)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
});

test("the place of a checked run leaves out its head, and the batches before the read", async () => {
  const batches = singles(0, 5);
  const [entry] = entriesOf(batches);
  const chunks = [[{ ...entry, place: { file: {}, at: 0 } }], []];
  const store = { iterate: () => ({ next: async () => chunks.shift(), close: () => undefined }) };
  const placed: Uint8Array[] = [];
  const onChecked = ({ bytes }, { at }) => placed.push(entry.value.slice(at, at + bytes.length));
  await readSegment(store, 2, { ...ALL, onChecked }, crc32c);
  expect(placed).toEqual([concatBytes(batches.slice(2).map(({ bytes }) => bytes))]);
});

test("a reader of file ranges stops between two runs", () => {
  const runs = [singles(0, 5), singles(5, 10)].map((each) =>
    parseEntry(entriesOf(each)[0], crc32c),
  );
  const limits = { ...ALL, maxBytes: 1.5 * runs[0].bytes.length };
  expect(takeWithin(runs, limits).rest[0].header.baseOffset).toBe(7);
  expect(takeWithin(runs, { ...limits, takesRanges: true }).rest).toEqual([runs[1]]);
});
