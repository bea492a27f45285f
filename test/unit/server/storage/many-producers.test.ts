import { afterEach, beforeEach, expect, test } from "vitest";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { ReplicaStates } from "../../../../src/server/storage/directory/replica-states.ts";
import type { Checkpoint } from "../../../../src/server/storage/log/checkpoint.ts";
import type { LevelPartitionLog } from "../../../../src/server/storage/log/level-partition-log.ts";
import { LevelLogs } from "../../../../src/server/storage/manager/level-logs.ts";
import { PendingOperations } from "../../../../src/server/storage/pending-operations.ts";
import { createMemoryPorts, type MemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { makeBatch, TOPIC_CONFIG } from "../../../support/storage.ts";

const TOPIC = { topic: "events", topicId: "AAAAAAAAAAAAAAAAAAAAAA" };

let memory: MemoryPorts;
let logs: LevelLogs;
let opened: LevelPartitionLog[];

async function start(producerStatesMaxCount?: number): Promise<void> {
  logs = await LevelLogs.open(memory.ports, {
    brokerId: 1,
    logDirs: ["/data"],
    producerStatesMaxCount,
  });
  await logs.recover();
  const config = { ...TOPIC_CONFIG, segmentBytes: 8_000 };
  const opening = [0, 1].map((partition) => logs.open({ ...TOPIC, partition }, config));
  opened = (await Promise.all(opening)) as LevelPartitionLog[];
}

/** Closes the logs, and returns their checkpoints as they were before `edit`. */
async function stop(edit = (checkpoint: Checkpoint) => checkpoint): Promise<Checkpoint[]> {
  await logs.close({ cleanShutdownEpoch: 1 });
  const { stores, codecs, clock } = memory.ports;
  const pending = new PendingOperations(clock);
  const states = await ReplicaStates.open({
    stores,
    crc32c: codecs.crc32c,
    pending,
    path: "/data/broker",
    createIfMissing: false,
  });
  const found: Checkpoint[] = [];
  for (const replica of states.replicas()) {
    for (const offset of await states.checkpointOffsets(replica)) {
      const checkpoint = (await states.checkpoint(replica, offset)) as Checkpoint;
      found.push(checkpoint);
      await states.commit([{ type: "checkpoint", replica, checkpoint: edit(checkpoint) }]);
    }
  }
  await states.close();
  return found;
}

beforeEach(async () => {
  memory = createMemoryPorts();
  await start();
  for (const log of opened) {
    for (let at = 0; at < 400; at++) {
      log.append([
        makeBatch({ baseOffset: at, producerId: at, producerEpoch: 0, baseSequence: 0 }),
      ]);
    }
    await log.flush();
    log.saveHighWatermark(400);
  }
});
afterEach(() => memory.dispose());

test("checkpoints without write times load within the limit, and are replaced", async () => {
  await stop((checkpoint) => ({ ...checkpoint, producerCoverage: { firstSequences: [] } }));
  await start(500);
  expect(opened.reduce((sum, log) => sum + log.producers.size, 0)).toBeLessThanOrEqual(500);
  const nowMs = memory.ports.clock.wallMs();
  expect(() => opened[0]?.producers.admit(0, nowMs)).toThrow(/may have been evicted/);
  for (const log of opened) await log.settleIfIdle();
  const stored = await stop();
  expect(stored.map((one) => one.producerCoverage?.writes !== undefined)).toEqual([true, true]);
});

test("expired producers leave the checkpoints of a log that gets no more writes", async () => {
  expect(await stop()).toHaveLength(4);
  await start();
  for (const log of opened) {
    log.producers.expire(Number.POSITIVE_INFINITY);
    await log.settleIfIdle();
  }
  const counts = (await stop()).map(({ producers }) => producers.length);
  expect(counts).toEqual([LIMITS.producersKeptCount, LIMITS.producersKeptCount]);
});
