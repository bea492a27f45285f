// The scrubber's reads of a log that is in use.
import { afterEach, beforeEach, expect, test } from "vitest";
import { RUNS_FORMAT } from "../../../../src/server/storage/directory/formats.ts";
import type { LevelPartitionLog } from "../../../../src/server/storage/log/level-partition-log.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const CONFIG = { ...TOPIC_CONFIG, retentionMs: -1, segmentBytes: 300_000 };

let memory: MemoryPorts;
let logs: LevelLogs;
let log: LevelPartitionLog;

async function start(): Promise<void> {
  logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
  await logs.raiseFormat(RUNS_FORMAT);
  await logs.recover();
  log = (await logs.open(REPLICA, CONFIG)) as LevelPartitionLog;
}

beforeEach(async () => {
  memory = createMemoryPorts();
  await start();
});
afterEach(() => memory.dispose());

test.each([1, 1_000])(
  "appends, rolls and truncations are not damage, with flush.messages=%i",
  async (flushMessages) => {
    log.configure({ ...CONFIG, flushMessages });
    const { random, timers } = memory.ports;
    let isOver = false;
    let activeCount = 0;
    const change = async (): Promise<void> => {
      for (let leaderEpoch = 1; leaderEpoch <= 100; leaderEpoch++) {
        appendRecords(log, 1, { leaderEpoch, valueBytes: random.below(2) * 70_000 });
        await timers.sleep(random.below(3));
        appendRecords(log, 4, { leaderEpoch });
        await timers.sleep(random.below(5));
        if (random.below(3) === 0) await log.truncateTo(log.logEndOffset - random.below(6));
        if (leaderEpoch % 40 === 0) await log.resetTo(log.logEndOffset + 3);
      }
      isOver = true;
    };
    const check = async (): Promise<void> => {
      while (!isOver) {
        const read = await log.checkStored(log.logEndOffset - random.below(12), 1_000);
        if (read === undefined) await timers.sleep(1);
        else if (read.endOffset > (log.segments.at(-1)?.baseOffset ?? 0)) activeCount++;
        if (random.below(2) === 0) await timers.sleep(1);
      }
    };
    await Promise.all([change(), check()]);
    expect(activeCount).toBeGreaterThan(0);
    expect(memory.fatals).toEqual([]);
  },
);

test("an idle log's database is closed again, and its journaled batches are left alone", async () => {
  appendRecords(log, 5);
  await log.flush();
  await logs.close({ cleanShutdownEpoch: 1 });
  await start();
  appendRecords(log, 2);
  await log.flush();
  const openCount = logs.openDatabasesCount();
  expect(await log.checkStored(0, 1_000)).toMatchObject({ endOffset: 5 });
  expect(await log.checkStored(5, 1_000)).toBeUndefined();
  await memory.ports.timers.sleep(100);
  expect(logs.openDatabasesCount()).toBe(openCount);
});
