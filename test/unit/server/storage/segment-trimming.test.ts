// Deleted and expired records free their space even if they share a segment with others.
import { afterEach, beforeEach, expect, test } from "vitest";
import type { TopicConfig } from "../../../../src/core/config/topic-config.ts";
import { RUNS_FORMAT } from "../../../../src/server/storage/directory/formats.ts";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { verifyDirectory } from "../../../../src/server/storage/verify/verify.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, baseOffsets, readAll, TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const PATH = "/data/logs/events-0.AAAAAAAAAAAAAAAAAAAAAA";
const VALUE_BYTES = 300_000;
const CONFIG: TopicConfig = { ...TOPIC_CONFIG, retentionMs: -1 };

let memory: MemoryPorts;
let logs: LevelLogs;
let log: PartitionLog;

async function start(): Promise<void> {
  logs = await LevelLogs.open(memory.ports, {
    brokerId: 1,
    logDirs: ["/data"],
    journalMaxBytes: 0,
  });
  await logs.raiseFormat(RUNS_FORMAT);
  expect(await logs.recover()).toMatchObject({ damaged: [], truncated: [] });
  expect(logs.lostReplicas).toEqual([]);
  log = await logs.open(REPLICA, CONFIG);
}

/** Appends committed records whose timestamps are their offsets. */
async function fill(count: number, valueBytes = VALUE_BYTES): Promise<void> {
  appendRecords(log, count, { valueBytes });
  await log.flush();
  log.saveHighWatermark(log.logEndOffset);
}

/** The size of the log's files, in records, once the background work is done. */
async function storedCount(): Promise<number> {
  await memory.ports.timers.sleep(1_000);
  return Math.round(memory.node.disk.sizeBytes(PATH) / VALUE_BYTES);
}

async function expectRecords(from: number, to: number): Promise<void> {
  const expected = Array.from({ length: to - from }, (_, index) => from + index);
  expect(baseOffsets(await readAll(log))).toEqual(expected);
  await logs.close({ cleanShutdownEpoch: 1 });
  for await (const findings of verifyDirectory(memory.ports, "/data")) {
    expect(findings).toMatchObject({ defects: [], logEndOffset: to });
  }
  expect(memory.fatals).toEqual([]);
}

beforeEach(async () => {
  memory = createMemoryPorts();
  await start();
});
afterEach(() => memory.dispose());

test.each([
  { before: 10, stored: 0 },
  { before: 7, stored: 3 },
  { before: 4, stored: 6 },
  { before: 2, stored: 10 },
])("deleting $before of 10 records leaves $stored on disk", async ({ before, stored }) => {
  await fill(10);
  await log.raiseLogStart(before);
  expect(await storedCount()).toBe(stored);
  await fill(1);
  memory.restart("power loss");
  await start();
  await expectRecords(before, 11);
});

test("a small segment whose records are all deleted goes at the next retention check", async () => {
  await fill(2);
  await log.raiseLogStart(2);
  await log.applyRetention(0, 2);
  expect(await storedCount()).toBe(0);
  await expectRecords(2, 2);
});

test("the decision counts bytes, not offsets", async () => {
  await fill(5);
  await fill(200, 10);
  await log.raiseLogStart(5);
  expect(await storedCount()).toBe(0);
  await expectRecords(5, 205);
});

test.each([
  { change: { retentionBytes: 2 * VALUE_BYTES }, from: 8 },
  { change: { retentionBytes: 0 }, from: 10 },
  { change: { retentionMs: 3 }, from: 7 },
  { change: { retentionMs: 3, cleanupPolicy: ["compact", "delete"] as const }, from: 7 },
  { change: { retentionMs: 3, cleanupPolicy: ["compact"] as const }, from: 0 },
  { change: { retentionBytes: 7 * VALUE_BYTES }, from: 0 },
])("retention $change keeps the active segment from offset $from", async ({ change, from }) => {
  await fill(10);
  log.configure({ ...CONFIG, ...change });
  await log.applyRetention(10, 10);
  expect(await storedCount()).toBe(10 - from);
  await expectRecords(from, 10);
});

test("a retention that was raised again deletes only what has expired by now", async () => {
  await fill(10);
  log.configure({ ...CONFIG, retentionMs: 6 });
  await log.applyRetention(10, 10);
  log.configure({ ...CONFIG, retentionMs: 100 });
  // On a full disk the same prefix would be enough.
  memory.node.disk.fill();
  await memory.ports.timers.sleep(2_000);
  await log.applyRetention(10, 10);
  expect(log.logStartOffset).toBe(0);
});

test("records above the high watermark are neither expired nor copied", async () => {
  appendRecords(log, 10, { valueBytes: VALUE_BYTES });
  await log.flush();
  log.configure({ ...CONFIG, retentionBytes: 0 });
  await log.applyRetention(10, 6);
  expect([log.logStartOffset, await storedCount()]).toEqual([6, 10]);
  await log.truncateTo(8);
  await expectRecords(6, 8);
});

test("a trimmed segment can be searched and truncated", async () => {
  log.configure({ ...CONFIG, segmentBytes: 10.5 * VALUE_BYTES });
  await fill(20);
  await log.raiseLogStart(16);
  expect(await storedCount()).toBe(4);
  expect(await log.offsetForTimestamp(18, 20)).toMatchObject({ offset: 18 });
  await log.truncateTo(18);
  await expectRecords(16, 18);
});

test("damage among the deleted records leaves the log online", async () => {
  await fill(5);
  memory.node.disk.arm("read-error", { path: "/logs/" });
  await log.raiseLogStart(4);
  expect(await storedCount()).toBe(5);
  expect(log.failure).toBeUndefined();
  await log.applyRetention(0, 5);
  expect(await storedCount()).toBe(1);
});

test("a crash or power loss at any event of a trimming loses nothing", async () => {
  for (let after = 1, isDone = false; !isDone; after++) {
    memory.dispose();
    memory = createMemoryPorts({ seed: after });
    await start();
    await fill(1, 1_100_000);
    await fill(3, 10);
    await log.raiseLogStart(1);
    const before = memory.world.eventsCount;
    await new Promise<void>((resolve) => {
      let isOver = false;
      memory.world.observers.push(() => {
        if (isOver || memory.world.eventsCount - before < after) return;
        isOver = true;
        isDone = memory.node.disk.sizeBytes(PATH) < VALUE_BYTES;
        memory.restart(after % 2 === 0 ? "crash" : "power loss");
        resolve();
      });
    });
    await start();
    await log.applyRetention(0, 4);
    expect(await storedCount()).toBe(0);
    await expectRecords(1, 4);
  }
});
