// Another program takes all free space of a broker's disk.
import { afterEach, beforeEach, expect, test } from "vitest";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { RESERVE_BYTES_MAX } from "../../../../src/server/storage/directory/disk-reserve.ts";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, readAll, TOPIC_CONFIG } from "../../../support/storage.ts";

const MIB = 1024 * 1024;
const replica = (partition: number): ReplicaName => {
  return { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition };
};

let memory: MemoryPorts;
let logs: LevelLogs;

async function start(): Promise<void> {
  logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
  await logs.recover();
  await logs.reserves.settled();
}

async function filled(partition: number, valueBytes = 100): Promise<PartitionLog> {
  const log = await logs.open(replica(partition), TOPIC_CONFIG);
  appendRecords(log, 5, { valueBytes });
  await log.flush();
  log.saveHighWatermark(5);
  return log;
}

const heldBytes = (): number => memory.node.disk.sizeBytes("/data/reserve");
const put = (key: string) => [{ type: "put", key: utf8(key), value: utf8(key) }] as const;

beforeEach(async () => {
  memory = createMemoryPorts();
  await start();
});
afterEach(() => memory.dispose());

test("the reserve starts small, grows to its limit, and counts as free space", async () => {
  expect(heldBytes()).toBe(8 * MIB);
  await memory.ports.timers.sleep(400_000);
  expect(heldBytes()).toBe(RESERVE_BYTES_MAX);
  memory.node.disk.fill();
  expect(await logs.spaces()).toMatchObject([{ freeBytes: RESERVE_BYTES_MAX }]);
});

test("replicas are deleted at 0 bytes while the others stay readable", async () => {
  const kept = await filled(0);
  const partitions = [1, 2, 3, 4, 5, 6, 7, 8];
  for (const partition of partitions) await filled(partition);
  // The other program also takes what is left over of each step.
  memory.ports.timers.every(20, () => memory.node.disk.fill());
  await memory.ports.timers.sleep(2_000);
  expect(logs.fullDirectories).toEqual(["/data"]);
  await Promise.all(partitions.map((partition) => logs.delete(replica(partition))));
  expect(memory.node.disk.list("/data/logs")).toHaveLength(1);
  expect(await readAll(kept)).toHaveLength(5);
  memory.restart("power loss");
  await start();
  expect(logs.replicas).toMatchObject([{ partition: 0 }]);
  expect(logs.lostReplicas).toEqual([]);
});

test("a broker starts at 0 bytes, frees part of a segment, and refills its reserve", async () => {
  await filled(0, 400_000);
  memory.restart();
  const giveBack = memory.node.disk.fill();
  await start();
  const log = await logs.open(replica(0), TOPIC_CONFIG);
  log.saveHighWatermark(5);
  await log.raiseLogStart(4);
  await memory.ports.timers.sleep(1_000);
  expect(memory.node.disk.sizeBytes("/data/logs")).toBeLessThan(500_000);
  expect(await readAll(log)).toHaveLength(1);
  expect(heldBytes()).toBeLessThan(8 * MIB);
  giveBack();
  await memory.ports.timers.sleep(6_000);
  expect(heldBytes()).toBeGreaterThanOrEqual(8 * MIB);
  appendRecords(log, 1);
});

test("an idle full disk costs no reserve and takes no log offline", async () => {
  await logs.raiseFormat(3);
  const log = await filled(0);
  await memory.ports.timers.sleep(2_000);
  const before = heldBytes();
  memory.node.disk.fill();
  await memory.ports.timers.sleep(120_000);
  expect([heldBytes(), log.failure]).toEqual([before, undefined]);
  expect(() => appendRecords(log, 1)).toThrow(expect.objectContaining({ code: "DISK_FULL" }));
});

test("segments use only their share, and metadata fails once the rest is spent", async () => {
  const { stores } = logs.reserves.ports;
  const store = await stores.open("/data/raft");
  memory.node.disk.full = true;
  await expect(stores.open("/data/logs/a/0")).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(heldBytes()).toBe(4 * MIB);
  await expect(store.write(put("a"), { sync: true })).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(heldBytes()).toBe(0);
  memory.node.disk.full = false;
  await expect(store.write(put("b"), { sync: true })).rejects.toMatchObject({ code: "DISK_FULL" });
  await store.close();
});

test("a repeated write keeps its order, and reads around it succeed", async () => {
  logs.reserves.keep("/metadata");
  await logs.reserves.settled();
  let store = await logs.reserves.ports.stores.open("/metadata/raft");
  await store.write(put("a"), { sync: true });
  const iterator = store.iterate({});
  memory.node.disk.fill();
  const writes = ["b", "c"].map((key) => store.write(put(key), { sync: true }));
  await memory.ports.timers.sleep(100);
  const read = store.get(utf8("b"));
  expect(await iterator.next(10, MIB)).toHaveLength(1);
  await iterator.close();
  await Promise.all(writes);
  expect(await read).toEqual(utf8("b"));
  store = await memory.restart("power loss").stores.open("/metadata/raft");
  expect(await store.iterate({}).next(10, MIB)).toHaveLength(3);
});
