import { afterEach, beforeEach, expect, test } from "vitest";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import type { ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, readAll, TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };

let memory: MemoryPorts;
beforeEach(() => {
  memory = createMemoryPorts();
});
afterEach(() => memory.dispose());

function open(logDirs: readonly string[] = ["/data"], brokerId = 1): Promise<LevelLogs> {
  return LevelLogs.open(memory.ports, { brokerId, logDirs });
}

test("a directory keeps its identity, and its cluster once it has one", async () => {
  const logs = await open();
  expect(logs.clusterId).toBeUndefined();
  const [id] = logs.directories;
  await logs.adoptCluster("cluster-a");
  await logs.adoptCluster("cluster-a");
  await expect(logs.adoptCluster("cluster-b")).rejects.toMatchObject({
    code: "INCONSISTENT_CLUSTER_ID",
  });
  await logs.close({ cleanShutdownEpoch: undefined });
  const again = await open();
  expect(again.directories).toEqual([id]);
  expect(again.clusterId).toBe("cluster-a");
});

test("a directory that is not ours is refused, and the lock given back", async () => {
  const logs = await open();
  await expect(open()).rejects.toMatchObject({ code: "DIRECTORY_LOCKED" });
  await logs.close({ cleanShutdownEpoch: undefined });
  await expect(open(["/data"], 2)).rejects.toMatchObject({
    code: "DIRECTORY_FOREIGN",
    message: expect.stringContaining("belongs to broker 1, this is broker 2"),
  });
  const { files } = memory.ports;
  const meta = (await files.read("/data/meta.json"))!;
  await files.replace("/data/meta.json", utf8("{"));
  await expect(open()).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
  await files.replace("/data/meta.json", utf8(text(meta).replace('"version": 1', '"version": 99')));
  await expect(open()).rejects.toMatchObject({
    code: "NEWER_RELEASE_REQUIRED",
    message: expect.stringContaining("is at format version 99, which a newer release"),
  });
  await files.remove("/data/meta.json");
  await expect(open()).rejects.toMatchObject({ code: "DIRECTORY_DAMAGED" });
  await files.replace("/data/meta.json", meta);
  await (await open()).close({ cleanShutdownEpoch: undefined });
});

test("directories of two clusters do not go together; a new one joins the others'", async () => {
  for (const [path, cluster] of [
    ["/a", "one"],
    ["/b", "two"],
  ] as const) {
    const logs = await open([path]);
    await logs.adoptCluster(cluster);
    await logs.close({ cleanShutdownEpoch: undefined });
  }
  await expect(open(["/a", "/b"])).rejects.toMatchObject({ code: "INCONSISTENT_CLUSTER_ID" });
  const grown = await open(["/a", "/c"]);
  expect(grown.directories).toHaveLength(2);
  await grown.close({ cleanShutdownEpoch: undefined });
  const alone = await open(["/c"]);
  expect(alone.clusterId).toBe("one");
});

test("replicas spread over the directories and are found again where they are", async () => {
  const logs = await open(["/a", "/b"]);
  for (let partition = 0; partition < 6; partition++) {
    const log = await logs.open({ ...REPLICA, partition }, TOPIC_CONFIG);
    appendRecords(log, partition);
  }
  const places = logs.replicas.map(({ directoryId }) => directoryId);
  for (const id of logs.directories) {
    expect(places.filter((place) => place === id)).toHaveLength(3);
  }
  const before = logs.directoryOf({ ...REPLICA, partition: 4 });
  await logs.close({ cleanShutdownEpoch: 9 });
  const again = await open(["/a", "/b"]);
  expect(again.cleanShutdownEpoch).toBe(9);
  expect(again.directoryOf({ ...REPLICA, partition: 4 })).toBe(before);
  const log = await again.open({ ...REPLICA, partition: 4 }, TOPIC_CONFIG);
  expect(log.logEndOffset).toBe(4);
});

test("a clean stop is believed once", async () => {
  const logs = await open();
  await logs.close({ cleanShutdownEpoch: 12 });
  expect((await open()).cleanShutdownEpoch).toBe(12);
  memory.restart();
  expect((await open()).cleanShutdownEpoch).toBe(-1);
});

test("a deleted replica is gone, also after a crash at any moment of it", async () => {
  for (let delayMs = 0; delayMs < 8; delayMs += 0.3) {
    const { disk } = memory.node;
    const logs = await open();
    const log = await logs.open(REPLICA, TOPIC_CONFIG);
    appendRecords(log, 10);
    await log.raiseLogStart(5);
    await memory.ports.timers.sleep(2_000);
    void logs.delete(REPLICA);
    await memory.ports.timers.sleep(delayMs);
    memory.restart("power loss");
    const after = await open();
    await after.recover();
    if (after.replicas.length > 0) {
      expect(await readAll(await after.open(REPLICA, TOPIC_CONFIG))).toHaveLength(5);
      await after.delete(REPLICA);
    }
    expect(after.replicas).toEqual([]);
    expect(after.lostReplicas).toEqual([]);
    expect(disk.list("/data/logs")).toEqual([]);
    const fresh = await after.open(REPLICA, TOPIC_CONFIG);
    expect([fresh.logStartOffset, fresh.logEndOffset]).toEqual([0, 0]);
    await after.delete(REPLICA);
    memory.restart();
  }
});

test("a replica that could not be deleted is there as before, and goes the next time", async () => {
  const { disk } = memory.node;
  const logs = await open();
  const log = await logs.open(REPLICA, TOPIC_CONFIG);
  appendRecords(log, 10);
  await log.flush();
  log.saveHighWatermark(10);
  disk.arm("read-error", { path: "/data/broker" });
  await expect(logs.delete(REPLICA)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  expect(await readAll(await logs.open(REPLICA, TOPIC_CONFIG))).toHaveLength(10);
  // This time the log is gone already when what is remembered of it cannot be written.
  disk.arm("sync-error", { path: "/data/broker" });
  await expect(logs.delete(REPLICA)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  // And this time all is forgotten, and what lies there cannot be removed yet.
  disk.arm("remove-error", { path: "/data/logs", nth: 2 });
  await expect(logs.delete(REPLICA)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  expect(logs.replicas).toHaveLength(1);
  await logs.delete(REPLICA);
  expect(disk.list("/data/logs")).toEqual([]);
  expect(logs.replicas).toEqual([]);
  const fresh = await logs.open(REPLICA, TOPIC_CONFIG);
  expect([fresh.logEndOffset, fresh.savedHighWatermark]).toEqual([0, 0]);
});

test("what is left of a replica that was to be deleted goes as it comes back", async () => {
  const { disk } = memory.node;
  const logs = await open();
  const log = await logs.open(REPLICA, TOPIC_CONFIG);
  appendRecords(log, 10);
  await log.flush();
  disk.arm("remove-error", { path: "/data/logs", nth: 2 });
  await expect(logs.delete(REPLICA)).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  const [left] = disk.list("/data/logs");
  const fresh = await logs.open(REPLICA, TOPIC_CONFIG);
  appendRecords(fresh, 1);
  await fresh.flush();
  expect(fresh.logEndOffset).toBe(1);
  expect(disk.list("/data/logs")).not.toContain(left);
  await logs.delete(REPLICA);
  expect(disk.list("/data/logs")).toEqual([]);
});

test("a topic name of the greatest length fits a directory and comes back whole", async () => {
  const topic = "t".repeat(249);
  const logs = await open();
  appendRecords(await logs.open({ ...REPLICA, topic }, TOPIC_CONFIG), 1);
  await logs.close({ cleanShutdownEpoch: 1 });
  const [name] = memory.node.disk.list("/data/logs");
  expect(name!.length + ".quarantined-1798012800".length).toBeLessThan(255);
  expect((await open()).replicas[0]?.topic).toBe(topic);
});

test("opening twice gives one log; closing refuses appends and opens", async () => {
  const logs = await open();
  const [one, other] = await Promise.all([
    logs.open(REPLICA, TOPIC_CONFIG),
    logs.open(REPLICA, TOPIC_CONFIG),
  ]);
  expect(one).toBe(other);
  await logs.close({ cleanShutdownEpoch: undefined });
  expect(() => appendRecords(one, 1)).toThrow(expect.objectContaining({ code: "CLOSED" }));
  await expect(logs.open(REPLICA, TOPIC_CONFIG)).rejects.toMatchObject({ code: "CLOSED" });
});

test("a replica whose log could not be loaded is deleted with what that has left open", async () => {
  const { disk } = memory.node;
  let failuresCount = 0;
  for (let nth = 1; nth <= 12; nth++) {
    const first = await open();
    const log = await first.open(REPLICA, { ...TOPIC_CONFIG, segmentBytes: 100 });
    for (let count = 0; count < 3; count++) {
      appendRecords(log, 5);
      await log.flush();
    }
    memory.restart();
    const logs = await open();
    const disarm = disk.arm("read-error", { path: "/data", nth });
    await logs.open(REPLICA, TOPIC_CONFIG).catch(() => failuresCount++);
    disarm();
    await logs.delete(REPLICA);
    expect(disk.list("/data/logs")).toEqual([]);
    memory.restart();
  }
  expect(failuresCount).toBeGreaterThanOrEqual(3);
});

test("the replicas of a directory whose states failed come back together", async () => {
  const logs = await open();
  const replicas = [0, 1, 2].map((partition) => ({ ...REPLICA, partition }));
  const opened = await Promise.all(replicas.map((replica) => logs.open(replica, TOPIC_CONFIG)));
  memory.node.disk.arm("sync-error", { path: "/data/broker" });
  for (const log of opened) appendRecords(log, 1);
  await memory.ports.timers.sleep(2_000);
  expect(opened.every(({ failure }) => failure !== undefined)).toBe(true);
  await Promise.all(replicas.map((replica) => logs.open(replica, TOPIC_CONFIG)));
});

test("a replica whose directory is gone counts as lost until it holds as much again", async () => {
  const first = await open(["/a", "/b"]);
  const log = await first.open(REPLICA, TOPIC_CONFIG);
  appendRecords(log, 10);
  await log.flush();
  await memory.ports.timers.sleep(2_000);
  memory.restart();
  memory.node.disk.remove("/a/logs/events-0.AAAAAAAAAAAAAAAAAAAAAA");
  const logs = await open(["/a", "/b"]);
  // The directory that vouches for it is not the least loaded one.
  await logs.open({ ...REPLICA, partition: 1 }, TOPIC_CONFIG);
  await logs.open(REPLICA, TOPIC_CONFIG);
  expect(logs.isLost(REPLICA)).toBe(true);
});

test("a stop with a log that has failed is not clean", async () => {
  const logs = await open();
  const log = await logs.open(REPLICA, { ...TOPIC_CONFIG, flushMessages: 1_000 });
  memory.node.disk.arm("write-error", { path: "/data/logs" });
  const failed = new Promise((resolve) => {
    log.onFailure = resolve;
  });
  appendRecords(log, 10);
  await failed;
  await logs.close({ cleanShutdownEpoch: 12 });
  expect((await open()).cleanShutdownEpoch).toBe(-1);
});
