// The number of files in a real log directory, and what happens when no more can be made.
import { expect, onTestFinished, test, vi } from "vitest";
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import { nodeFiles } from "../../src/adapters/disk/node-files.ts";
import { levelStores } from "../../src/adapters/leveldb/level-stores.ts";
import { systemClock } from "../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../src/adapters/system/system-timers.ts";
import { OttlaError } from "../../src/core/model/errors.ts";
import type { Files } from "../../src/ports/files.ts";
import type { KeyValueStores } from "../../src/ports/key-value-store.ts";
import type { Ports } from "../../src/ports/ports.ts";
import { DiskReserve } from "../../src/server/storage/directory/disk-reserve.ts";
import { LevelLogs } from "../../src/server/storage/manager/level-logs.ts";
import { PendingOperations } from "../../src/server/storage/pending-operations.ts";
import { StorePool } from "../../src/server/storage/segments/store-pool.ts";
import { createMemoryPorts } from "../../tools/support/memory-ports.ts";
import { filesLike, scratchDirectory } from "../support/level-files.ts";
import { appendRecords, readAll, TOPIC_CONFIG } from "../support/storage.ts";

const REPLICA = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const CONFIG = { ...TOPIC_CONFIG, segmentBytes: 45_000 };
const PATIENCE = { timeout: 60_000 };

function realPorts(stores: KeyValueStores = levelStores): Ports {
  const memory = createMemoryPorts();
  onTestFinished(() => memory.dispose());
  return {
    ...memory.ports,
    clock: systemClock,
    timers: systemTimers,
    stores,
    files: nodeFiles,
    codecs: nativeCodecs,
  };
}

function reportInodes(freeCount: () => number, totalCount = 1e6): void {
  const spy = vi.spyOn(nodeFiles as Required<Files>, "inodes");
  spy.mockImplementation(async () => ({ freeCount: freeCount(), totalCount }));
  onTestFinished(() => spy.mockRestore());
}

async function start(ports: Ports, path: string) {
  const logs = await LevelLogs.open(ports, {
    brokerId: 1,
    logDirs: [path],
    freeSpaceReserveBytes: 0,
  });
  const stop = () => logs.close({ cleanShutdownEpoch: 1 });
  onTestFinished(stop);
  await logs.recover();
  return { log: await logs.open(REPLICA, CONFIG), stop };
}

/** A log with a table for each record, and about 42 records in a segment. */
async function fragmented(count: number) {
  const path = scratchDirectory();
  const ports = realPorts({
    open: (at, options) => levelStores.open(at, { ...options, appendOnly: false }),
  });
  for (let round = 0; round < count; round++) {
    const { log, stop } = await start(ports, path);
    appendRecords(log, 1, { valueBytes: 1_000 });
    await stop();
  }
  const tablesCount = (): number => filesLike(`${path}/logs`, /\.ldb$/).length;
  expect(tablesCount()).toBeGreaterThan(count - 5);
  return { path, tablesCount };
}

test("segments with many tables are merged without being used, sealed or not", async () => {
  const { path, tablesCount } = await fragmented(81);
  expect(filesLike(`${path}/broker`, /\.ldb$/).length).toBeLessThan(15);
  const { log } = await start(realPorts(), path);
  expect(log.segmentsCount).toBe(2);
  await expect.poll(tablesCount, PATIENCE).toBeLessThan(24);
  expect(await readAll(log)).toHaveLength(81);
}, 120_000);

test("a start without free inodes frees some", async () => {
  const { path, tablesCount } = await fragmented(25);
  reportInodes(() => 0);
  const { log } = await start(realPorts(), path);
  expect(tablesCount()).toBeLessThan(13);
  expect(await readAll(log)).toHaveLength(25);
}, 120_000);

test("a merge has its database closed, and holds back both users and removals", async () => {
  const events: string[] = [];
  const mergeTables = async (at: string) => {
    await (await levelStores.open(at)).close();
    events.push("merged");
    return { freedCount: 0, unreadable: [] };
  };
  const path = scratchDirectory();
  const pool = new StorePool(
    realPorts({ ...levelStores, mergeTables }),
    new PendingOperations(systemClock),
  );
  const use = () => pool.use(path, { active: true, create: true }, async () => events.push("used"));
  const merge = () => pool.mergeTables(path, () => false);
  await Promise.all([use(), merge(), use()]);
  await Promise.all([merge(), pool.close(path).then(() => events.push("closed"))]);
  await pool.mergeTables(path, () => true);
  expect(events).toEqual(["used", "merged", "used", "merged", "closed"]);
});

test.each([
  [1e6, 4_095, 5_120],
  [2_000, 199, 250],
])("of %i inodes, %i free ones stop appends, and %i resume them", async (total, few, enough) => {
  let freeCount = few;
  reportInodes(() => freeCount, total);
  const { log } = await start(realPorts(), scratchDirectory());
  expect(() => appendRecords(log, 1)).toThrow("out of inodes");
  freeCount = enough;
  await expect.poll(() => log.diskFull, PATIENCE).toBeUndefined();
  appendRecords(log, 1);
  await log.flush();
});

test("the reserve releases inodes, keeps the last for metadata, and takes them back", async () => {
  const path = scratchDirectory();
  const heldCount = (): number => filesLike(path, /reserve-inodes./).length;
  let leftCount = 1_000;
  reportInodes(() => leftCount - heldCount());
  const createFile = async (): Promise<void> => {
    if (leftCount === heldCount()) throw new OttlaError("DISK_FULL", "no inode");
    leftCount--;
  };
  const reserve = new DiskReserve(realPorts(), path);
  await reserve.grow();
  leftCount = heldCount();
  for (let count = 0; count < 96; count++) await reserve.spend("logs", createFile);
  await expect(reserve.spend("logs", createFile)).rejects.toThrow("no inode");
  await reserve.spend("metadata", createFile);
  leftCount = 1_000;
  await reserve.grow();
  expect(heldCount()).toBe(128);
});

test.runIf(process.platform === "linux")("a file system without inodes has no limit", async () => {
  expect(await (nodeFiles as Required<Files>).inodes("/proc")).toBeUndefined();
});
