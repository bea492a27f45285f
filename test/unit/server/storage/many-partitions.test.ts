import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { levelStores } from "../../../../src/adapters/leveldb/level-stores.ts";
import { JOURNAL_FORMAT } from "../../../../src/server/storage/directory/formats.ts";
import { defaultJournalBytes } from "../../../../src/server/storage/journal/default-size.ts";
import { Journal } from "../../../../src/server/storage/journal/journal.ts";
import { SegmentIndexes } from "../../../../src/server/storage/log/read/segment-indexes.ts";
import type { ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { PendingOperations } from "../../../../src/server/storage/pending-operations.ts";
import { batchKey } from "../../../../src/server/storage/segments/keys.ts";
import { StorePool } from "../../../../src/server/storage/segments/store-pool.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import {
  appendRecords,
  baseOffsets,
  makeBatch,
  readAll,
  TOPIC_CONFIG,
} from "../../../support/storage.ts";

let memory: MemoryPorts;
beforeEach(() => {
  memory = createMemoryPorts();
});
afterEach(() => memory.dispose());

function replica(partition: number): ReplicaName {
  return { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition };
}

function upTo(end: number): number[] {
  return Array.from({ length: end }, (_, index) => index);
}

async function start(logDirs: readonly string[], journalMaxBytes?: number): Promise<LevelLogs> {
  const logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs, journalMaxBytes });
  await logs.raiseFormat(JOURNAL_FORMAT);
  await logs.recover();
  return logs;
}

test("2,000 databases that are needed at once are not all open at once", async () => {
  const { ports } = memory;
  await ports.files.makeDirectory("/data");
  const pool = new StorePool(ports, new PendingOperations(ports.clock));
  const counts = await Promise.all(
    upTo(2_000).map((index) =>
      pool.use(`/data/${index}`, { active: true, create: true }, async (store) => {
        await store.get(Uint8Array.of(1));
        return pool.openCount;
      }),
    ),
  );
  expect(Math.max(...counts)).toBeGreaterThan(900);
  expect(Math.max(...counts)).toBeLessThan(1_100);
});

test("a database is reopened after a failed write, because LevelDB would lose later ones", async () => {
  const { ports } = memory;
  await ports.files.makeDirectory("/data");
  const open = vi.spyOn(ports.stores, "open");
  const pool = new StorePool(ports, new PendingOperations(ports.clock));
  const use = (work: () => Promise<void>): Promise<void> =>
    pool.use("/data/0", { active: true, create: true }, work);
  await use(() => Promise.resolve());
  await expect(use(() => Promise.reject(new Error("EIO")))).rejects.toThrow("EIO");
  expect(open).toHaveBeenCalledTimes(1);
  await use(() => Promise.resolve());
  expect(open).toHaveBeenCalledTimes(2);
});

test("writers to more databases than fit do not close each other's", async () => {
  const root = mkdtempSync(`${tmpdir()}/ottla-pool-`);
  const open = vi.fn(levelStores.open);
  const ports = { ...memory.ports, stores: { ...levelStores, open, openCountMax: 2 } };
  const pool = new StorePool(ports, new PendingOperations(ports.clock));
  onTestFinished(() => pool.closeAll().then(() => rmSync(root, { recursive: true })));
  const paths = upTo(6).map((index) => `${root}/${index}`);
  const write = (path: string, offset: number) => {
    const put = { type: "put", key: batchKey(offset), value: new Uint8Array(70_000) } as const;
    return pool.append(path, [put], { sync: true, create: true });
  };
  const count = (path: string) =>
    pool.use(path, { active: true, create: false }, async (store) => {
      return (await store.iterate({}).next(100, Number.POSITIVE_INFINITY)).length;
    });
  for (const offset of upTo(4)) await Promise.all(paths.map((path) => write(path, offset)));
  expect(open).toHaveBeenCalledTimes(6);
  expect(pool.openCount).toBe(2);
  await Promise.all(paths.flatMap((path) => [write(path, 4), count(path), write(path, 5)]));
  expect(await Promise.all(paths.map(count))).toEqual(paths.map(() => 6));
  await pool.closeAll();
  expect(pool.openCount).toBe(0);
}, 60_000);

/** A log of 40 large batches on disk, whose reader has had the first. */
async function indexedLog() {
  const first = await (await start(["/data"])).open(replica(0), TOPIC_CONFIG);
  first.append(upTo(40).map((baseOffset) => makeBatch({ baseOffset, valueBytes: 70_000 })));
  await first.flush();
  memory.restart("power loss");
  const logs = await start(["/data"]);
  const log = await logs.open(replica(0), TOPIC_CONFIG);
  const read = async (from: number) => log.read(from, { maxBytes: 1, upTo: log.logEndOffset });
  await read(0);
  return { logs, log, read };
}

test("a reader of large batches goes on without the segment's database", async () => {
  const { logs, log, read } = await indexedLog();
  await memory.ports.timers.sleep(200_000);
  const closedCount = logs.openDatabasesCount();
  for (const from of [1, 5, 3]) expect(baseOffsets(await read(from))).toEqual([from]);
  expect(logs.openDatabasesCount()).toBe(closedCount);
  expect(baseOffsets(await readAll(log))).toEqual(upTo(40));
  expect(logs.openDatabasesCount()).toBe(closedCount + 1);
});

test("an index serves neither damaged nor truncated batches", async () => {
  const { log, read } = await indexedLog();
  const [intact] = await read(3);
  memory.node.disk.arm("damaged-iterator", { path: "/logs/" });
  expect(await read(3)).toEqual([intact]);
  await log.truncateTo(4);
  const others = upTo(36).map((index) => makeBatch({ baseOffset: 4 + index, valueBytes: 80_000 }));
  log.append(others);
  await log.flush();
  expect((await read(6))[0]?.bytes.length).toBe(others[2]?.bytes.length);
});

test("the least recently read segment loses its index first", () => {
  const indexes = new SegmentIndexes(250);
  const index = { lastKey: batchKey(9), memoryBytes: 100 } as never;
  const [a, b, c] = [{}, {}, {}] as [never, never, never];
  indexes.add(a, 5, index);
  indexes.add(b, 5, index);
  expect([4, 5, 9, 10].filter((offset) => indexes.find(a, offset))).toEqual([5, 9]);
  indexes.add(c, 5, index);
  expect([a, b, c].map((segment) => indexes.find(segment, 5))).toEqual([index, undefined, index]);
});

test("forty readers at different offsets of a segment all keep their index", () => {
  const indexes = new SegmentIndexes();
  const segment = {};
  const offsets = Array.from({ length: 40 }, (_, at) => 10 * at);
  for (const from of offsets)
    indexes.add(segment, from, { lastKey: batchKey(from + 9), memoryBytes: 100 });
  expect(offsets.filter((offset) => indexes.find(segment, offset))).toEqual(offsets);
});

test("logs that find the journal full use it again once others have made space", async () => {
  const journalMaxBytes = 1024 * 1024;
  const partitions = upTo(200);
  const logs = await start(["/data"], journalMaxBytes);
  const all = await Promise.all(partitions.map((one) => logs.open(replica(one), TOPIC_CONFIG)));
  let roundsCount = 0;
  for (; logs.openDatabasesCount() < 10; roundsCount++) {
    for (const log of all) appendRecords(log, 1);
    await Promise.all(all.map((log) => log.flush()));
  }
  expect(roundsCount).toBeGreaterThan(5);
  expect(logs.openDatabasesCount()).toBeLessThan(70);

  memory.restart("power loss");
  const again = await start(["/data"], journalMaxBytes);
  for (const partition of partitions) {
    const log = await again.open(replica(partition), TOPIC_CONFIG);
    expect(baseOffsets(await readAll(log))).toEqual(upTo(roundsCount));
  }
});

test("a replica that waits to open its segment can be deleted", async () => {
  const logs = await start(["/data"], 0);
  const all = await Promise.all(upTo(100).map((one) => logs.open(replica(one), TOPIC_CONFIG)));
  for (const log of all) appendRecords(log, 1);
  const flushes = Promise.allSettled(all.map((log) => log.flush()));
  await memory.ports.timers.yield();
  await logs.delete(replica(99));
  const statuses = (await flushes).map(({ status }) => status);
  expect(statuses).toEqual([...Array(99).fill("fulfilled"), "rejected"]);
  expect(memory.node.disk.list("/data/logs")).toHaveLength(99);
  expect(memory.fatals).toEqual([]);
});

test("a large topic's directories are not all made at once", async () => {
  const logs = await start(["/data"]);
  const { files } = memory.ports;
  const makeDirectory = files.makeDirectory.bind(files);
  let runningCount = 0;
  let mostCount = 0;
  vi.spyOn(files, "makeDirectory").mockImplementation(async (path) => {
    mostCount = Math.max(mostCount, ++runningCount);
    await makeDirectory(path);
    runningCount--;
  });
  await Promise.all(upTo(300).map((one) => logs.open(replica(one), TOPIC_CONFIG)));
  expect(memory.node.disk.list("/data/logs")).toHaveLength(300);
  expect(mostCount).toBe(128);
});

test("new replicas go to the directory that deletions have emptied", async () => {
  const logs = await start(["/a", "/b"]);
  for (const partition of upTo(6)) await logs.open(replica(partition), TOPIC_CONFIG);
  const [, emptied] = logs.directories;
  for (const one of logs.replicas) if (one.directoryId === emptied) await logs.delete(one);
  for (const partition of [6, 7, 8]) {
    await logs.open(replica(partition), TOPIC_CONFIG);
    expect(logs.directoryOf(replica(partition))).toBe(emptied);
  }
});

test("the default journal grows with the replicas, from 64 to 256 MiB", () => {
  const mebibytes = [0, 500, 1_024, 50_000].map((count) => defaultJournalBytes(count) / 2 ** 20);
  expect(mebibytes).toEqual([64, 64, 96, 256]);
});

test("a journal follows its directory's replicas, unless its limit is set", async () => {
  const resize = vi.spyOn(Journal.prototype, "resize");
  onTestFinished(() => resize.mockRestore());
  const limited = await start(["/limited"], defaultJournalBytes(0));
  await limited.open(replica(0), TOPIC_CONFIG);
  expect(resize).not.toHaveBeenCalled();

  const logs = await start(["/data"]);
  await Promise.all(upTo(700).map((one) => logs.open(replica(one), TOPIC_CONFIG)));
  expect(resize).toHaveBeenLastCalledWith(700 * 96 * 1024);
  await logs.delete(replica(0));
  expect(resize).toHaveBeenLastCalledWith(699 * 96 * 1024);

  const journal = resize.mock.contexts.at(-1) as Journal;
  expect(journal.hasSpace).toBe(true);
  journal.resize(0);
  expect(journal.hasSpace).toBe(false);
  resize.mockRestore();
});
