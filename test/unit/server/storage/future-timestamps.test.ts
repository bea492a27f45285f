import { afterEach, beforeEach, expect, test } from "vitest";
import type { PartitionLog, ReplicaName } from "../../../../src/server/storage/log-api.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { appendRecords, TOPIC_CONFIG } from "../../../support/storage.ts";

const REPLICA: ReplicaName = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA", partition: 0 };
const RETENTION_MS = 10_000;
const YEAR_MS = 365 * 86_400_000;

let memory: MemoryPorts;
let log: PartitionLog;

async function start(): Promise<void> {
  const logs = await LevelLogs.open(memory.ports, { brokerId: 1, logDirs: ["/data"] });
  await logs.recover();
  log = await logs.open(REPLICA, { ...TOPIC_CONFIG, retentionMs: RETENTION_MS });
}

async function append(aheadMs: number): Promise<void> {
  appendRecords(log, 1, { timestamp: Math.floor(memory.ports.clock.wallMs()) + aheadMs });
  await log.flush();
}

/** The local start after so many retention times, with the records below `upTo` in the store. */
async function startAfter(retentions: number, upTo = log.logEndOffset): Promise<number> {
  await memory.ports.timers.sleep(retentions * RETENTION_MS);
  const limits = { upTo, retentionMs: RETENTION_MS, retentionBytes: -1 };
  await log.applyRetention(memory.ports.clock.wallMs(), log.logEndOffset, limits);
  return log.logStartOffset;
}

beforeEach(async () => {
  memory = createMemoryPorts();
  await start();
});
afterEach(() => memory.dispose());

test.each([YEAR_MS, RETENTION_MS])(
  "a record dated %i ms ahead ages from its append, and leaves once it is uploaded",
  async (aheadMs) => {
    await append(aheadMs);
    expect([await startAfter(0.5), await startAfter(0.6, 0), await startAfter(0)]).toEqual([
      0, 0, 1,
    ]);
  },
);

test("it leaves an active segment that keeps growing", async () => {
  await append(YEAR_MS);
  for (let count = 0; count < 4; count++) {
    await append(0);
    await startAfter(0.6);
  }
  expect(log.logStartOffset).toBe(3);
});

test("a restart does not renew a rolled segment", async () => {
  await append(YEAR_MS);
  await startAfter(1.1, 0);
  await append(YEAR_MS);
  await startAfter(1.1, 0);
  memory.restart();
  await start();
  expect([await startAfter(0, 1), await startAfter(0), await startAfter(1.1)]).toEqual([1, 1, 2]);
});

test("a log that is not tiered keeps the record", async () => {
  await append(YEAR_MS);
  await log.applyRetention(memory.ports.clock.wallMs() + YEAR_MS / 2, 1);
  expect(log.logStartOffset).toBe(0);
});
