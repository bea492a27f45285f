/** Segments leave a log, by each way there is, at every moment of somebody's reading them. */
import { afterEach, describe, expect, test } from "vitest";
import type { TopicConfig } from "../../../../src/core/config/topic-config.ts";
import { lastOffset } from "../../../../src/core/record/batch.ts";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { keyedBatch, readDense } from "../../../support/compaction.ts";
import { TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const KEPT: TopicConfig = { ...TOPIC_CONFIG, segmentBytes: 500 };
const CLEANED: TopicConfig = { ...KEPT, cleanupPolicy: ["compact"], minCleanableDirtyRatio: 0.01 };
/** The cleaner asks each segment for its first record, and cleans none. */
const AGED: TopicConfig = { ...CLEANED, minCleanableDirtyRatio: 1, maxCompactionLagMs: 1_000_000 };
const END = 50;
/** Of virtual time, from the opening of the log on: what is tried takes some 5 ms. */
const MOMENTS_MS = Array.from({ length: 40 }, (_, index) => index / 4);

let memory: MemoryPorts;
afterEach(() => memory.dispose());

async function open(config: TopicConfig): Promise<PartitionLog> {
  const logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
  await logs.recover();
  return await logs.open(REPLICA, config);
}

/** Just opened, so that nothing of it is in memory, and the log cleaner begins. */
async function storedLog(config: TopicConfig): Promise<PartitionLog> {
  memory = createMemoryPorts();
  const before = await open(KEPT);
  for (let offset = 0; offset < END; offset++) {
    const record = { key: `k${offset % 5}`, value: "x".repeat(60) };
    before.append([keyedBatch([record], { baseOffset: offset })]);
  }
  await before.flush();
  before.saveHighWatermark(END);
  await memory.ports.timers.sleep(2_000);
  memory.restart();
  return await open(config);
}

/** Some readers, each again and again: the log answers, or says that the offset lies outside. */
async function readEverywhere(log: PartitionLog): Promise<void> {
  const readFrom = async (offset: number): Promise<void> => {
    const [batch] = await log.read(offset, { maxBytes: 300, upTo: END });
    if (batch !== undefined) expect(lastOffset(batch.header)).toBe(offset);
  };
  const repeated = async (read: () => Promise<unknown>): Promise<void> => {
    for (let round = 0; round < 6; round++) {
      await read().catch((error: unknown) => {
        expect(error).toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
      });
    }
  };
  const readers = [0, 18, 28, 48].flatMap((offset) => [
    () => readFrom(offset),
    () => log.offsetForTimestamp(1_000 + offset, END),
    () => log.offsetOfMaxTimestamp(offset),
  ]);
  await Promise.all(readers.map(repeated));
}

async function expectSound(log: PartitionLog): Promise<void> {
  await memory.ports.timers.sleep(1_000);
  expect(log.failure).toBeUndefined();
  expect(memory.fatals).toEqual([]);
  await readDense(log);
}

describe.each<[string, (log: PartitionLog) => Promise<void>]>([
  ["a reset above the end", (log) => log.resetTo(END + 100)],
  ["a reset to the beginning", (log) => log.resetTo(0)],
  ["a truncation", (log) => log.truncateTo(13)],
  ["a deletion of records", (log) => log.raiseLogStart(37)],
  [
    "a deletion beside a truncation",
    async (log) => {
      await Promise.all([log.raiseLogStart(37), log.truncateTo(20)]);
    },
  ],
  [
    "retention",
    (log) => {
      log.configure({ ...CLEANED, cleanupPolicy: ["compact", "delete"], retentionBytes: 1_000 });
      return log.applyRetention(memory.ports.clock.wallMs(), END);
    },
  ],
])("%s takes no replica offline", (_, change) => {
  test.each([
    ["whose records' age the log cleaner asks for", AGED],
    ["that is cleaned", CLEANED],
  ])("%s", async (_, config) => {
    for (const moment of MOMENTS_MS) {
      const log = await storedLog(config);
      await memory.ports.timers.sleep(moment);
      await change(log);
      await expectSound(log);
      memory.dispose();
    }
  });

  test("that is read", async () => {
    for (const moment of MOMENTS_MS) {
      const log = await storedLog(KEPT);
      const read = readEverywhere(log);
      await memory.ports.timers.sleep(moment);
      await change(log);
      await read;
      await expectSound(log);
      memory.dispose();
    }
  });
});

test("a read waits for a truncation that waits for a cleaning, and keeps neither from its end", async () => {
  for (const moment of MOMENTS_MS) {
    const log = await storedLog(CLEANED);
    await memory.ports.timers.sleep(moment);
    const cut = log.truncateTo(20);
    // A truncation flushes first, which takes some turns even where nothing is to be flushed.
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    const [batch] = await log.read(19, { maxBytes: 1, upTo: END });
    expect(batch?.header.lastOffsetDelta).toBeGreaterThanOrEqual(0);
    await cut;
    await expectSound(log);
    memory.dispose();
  }
});
