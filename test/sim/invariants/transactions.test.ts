import { expect, test } from "vitest";
import { NONE } from "../../../src/core/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../src/core/model/internal-topics.ts";
import {
  type Batch,
  placeBatch,
  readBatchHeader,
  withTransactional,
  writeBatchHeader,
} from "../../../src/core/record/batch.ts";
import { buildMarker } from "../../../src/core/record/markers.ts";
import { BatchBuilder } from "../../../src/core/record/records.ts";
import { encodeKey, encodeValue } from "../../../src/core/transaction/records.ts";
import type { StoredState } from "../../../src/core/transaction/transaction.ts";
import { batchKey } from "../../../src/server/storage/segments/keys.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import {
  bytesOf,
  emptied,
  type Fixture,
  KEY,
  partitionState,
  play,
  segmentPath,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { coordinatorLog } from "../../../tools/sim/invariants/transactions/t2-coordinator-log.ts";
import { markers } from "../../../tools/sim/invariants/transactions/t4-markers.ts";
import { stableOffset } from "../../../tools/sim/invariants/transactions/t8-stable-offset.ts";

const producerId = 7;

function data(base: number, producerEpoch = 0): Batch {
  const producer = { id: producerId, epoch: producerEpoch, sequence: 0 };
  const bytes = bytesOf({ base, epoch: 0, producer });
  writeBatchHeader(bytes, withTransactional(readBatchHeader(bytes), true), crc32c);
  return { bytes, header: readBatchHeader(bytes) };
}

function marker(baseOffset: number, committed: boolean, coordinatorEpoch = 0): Batch {
  const made = buildMarker(
    { producerId, producerEpoch: 0, committed, coordinatorEpoch },
    0,
    crc32c,
  );
  return placeBatch(made, { baseOffset, leaderEpoch: 0 });
}

async function write(fixture: Fixture, ...batches: readonly Batch[]): Promise<void> {
  for (const { bytes } of batches) await fixture.stored(1, bytes);
}

/** The stage has one partition, so it serves as the coordinator's log and as the data's. */
async function logStates(
  fixture: Fixture,
  states: readonly StoredState[],
  holders = [1, 2],
  epochs = [0],
) {
  await fixture.commit(
    { type: "feature-level", name: "metadata.version", level: 2 },
    { type: "topic", topicId: TOPIC_ID, name: TRANSACTION_STATE_TOPIC },
    { type: "partition", topicId: TOPIC_ID, partition: 0, ...partitionState() },
    {
      type: "config",
      resource: "topic",
      name: TRANSACTION_STATE_TOPIC,
      key: "min.insync.replicas",
      value: "2",
    },
  );
  for (const [baseOffset, state] of states.entries()) {
    const producer = { producerId, producerEpoch: epochs[baseOffset] ?? 0 };
    const value = encodeValue({
      producer,
      previous: undefined,
      marker: state.startsWith("Prepare") ? { ...producer, transactionVersion: 1 } : undefined,
      state,
      timeoutMs: 1_000,
      partitions: new Map([[KEY, { topic: TOPIC, topicId: TOPIC_ID, partition: 0 }]]),
      startTimeMs: 0,
      updateTimeMs: 0,
    });
    const builder = new BatchBuilder(200);
    builder.append({ timestamp: 0, key: encodeKey("ledger"), value, headers: [] });
    const none = { producerId: NONE, producerEpoch: NONE, baseSequence: NONE };
    const bytes = builder.seal({ codec: "none", ...none, crc32c });
    const placed = placeBatch(
      { bytes, header: readBatchHeader(bytes) },
      { baseOffset, leaderEpoch: 0 },
    );
    for (const id of holders) await fixture.stored(id, placed.bytes);
  }
}

test("T2: a decision that changes", async () => {
  const script = (end: StoredState) => (fixture: Fixture) =>
    logStates(fixture, ["Empty", "Ongoing", "PrepareCommit", end]);
  expect(await play(coordinatorLog, script("CompleteAbort"))).toMatch(/^T2/);
  expect(await play(coordinatorLog, script("CompleteCommit"))).toBeUndefined();
});

test("T5: an epoch that falls", async () => {
  const script = (epoch: number) => (fixture: Fixture) =>
    logStates(fixture, ["Empty", "Empty"], [1], [3, epoch]);
  expect(await play(coordinatorLog, script(2))).toMatch(/^T5/);
  expect(await play(coordinatorLog, script(4))).toBeUndefined();
});

test("T3: a marker whose decision is another one, or is not replicated", async () => {
  const script = (committed: boolean, holders: number[]) => async (fixture: Fixture) => {
    await logStates(fixture, ["Empty", "Ongoing", "PrepareCommit"], holders);
    await write(fixture, marker(3, committed));
  };
  expect(await play(coordinatorLog, script(false, [1, 2]))).toMatch(/^T3.*not logged/);
  expect(await play(coordinatorLog, script(true, [1]))).toMatch(/^T3.*not replicated/);
  expect(await play(coordinatorLog, script(true, [1, 2]))).toBeUndefined();
});

test("T3: a decision that reached a replica's disk during a crash is replicated", async () => {
  const script = async (fixture: Fixture): Promise<void> => {
    await logStates(fixture, ["Empty", "Ongoing", "PrepareCommit"], [1]);
    fixture.crash(2);
    for (const { baseOffset, bytes } of fixture.cluster.logs.log("broker-1", KEY)?.batches ?? []) {
      fixture
        .store(2, segmentPath(0))
        .perform([{ type: "put", key: batchKey(baseOffset), value: bytes }], true);
    }
    await write(fixture, marker(3, true));
  };
  expect(await play(coordinatorLog, script)).toBeUndefined();
});

test("T7: a batch of an epoch that has no open transaction", async () => {
  const script = (epoch: number) => async (fixture: Fixture) => {
    await logStates(fixture, ["Empty", "Ongoing"]);
    await write(fixture, data(2, epoch));
  };
  expect(await play(coordinatorLog, script(1))).toMatch(/^T7/);
  expect(await play(coordinatorLog, script(0))).toBeUndefined();
});

test("T4: a batch of the next epoch in an open transaction, unless its leader is deposed", async () => {
  const script = (leaderEpoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ leaderEpoch }));
    await write(fixture, data(0), data(1, 1));
  };
  expect(await play(markers, script(0))).toMatch(/^T4/);
  expect(await play(markers, script(1))).toBeUndefined();
});

test("T11: a marker of an earlier coordinator", async () => {
  const script = (epoch: number) => (fixture: Fixture) =>
    write(fixture, marker(0, true, 2), marker(1, true, epoch));
  expect(await play(markers, script(1))).toMatch(/^T11/);
  expect(await play(markers, script(2))).toBeUndefined();
});

test("T15: a checkpoint without the open transaction, or without the abort", async () => {
  const script =
    (transactionStart: number | undefined, lastAbortOffset: number) => async (fixture: Fixture) => {
      await write(fixture, data(0), marker(1, false), data(2));
      const producers = [{ producerId, epoch: 0, batches: [], transactionStart }];
      await fixture.checkpoint(1, 3, { producers, transactions: { lastAbortOffset } });
    };
  expect(await play(markers, script(undefined, 1))).toMatch(/^T15.*no open/);
  expect(await play(markers, script(2, NONE))).toMatch(/^T15.*no abort/);
  expect(await play(markers, script(2, 1))).toBeUndefined();
});

function served(lastStableOffset: number, isListed: boolean, isEmptied = false) {
  return async (fixture: Fixture) => {
    const batches = [data(0), marker(1, false)];
    if (isEmptied) await fixture.compactedCluster3();
    await write(fixture, ...batches, data(2), data(3));
    if (isEmptied) await fixture.stored(1, emptied(data(2).bytes), 1);
    const offsets = { highWatermark: 4, lastStableOffset, logStartOffset: 0 };
    const abortedTransactions = isListed ? [{ producerId, firstOffset: 0 }] : [];
    answer(fixture, { ...offsets, batches, abortedTransactions });
  };
}

function answer(fixture: Fixture, content) {
  const place = { handle: 0, topic: TOPIC, partition: 0, offset: 0, currentLeaderEpoch: 0 };
  const start = { ...place, maxBytes: 1_000, isolationLevel: "read_committed" } as const;
  const fetched = { handle: 0, error: undefined, leader: undefined, ...content };
  const where = { node: "broker-1", boot: 1 };
  fixture.cluster.emit("onFetched", { where, key: KEY, start, image: fixture.image }, fetched);
}

test("T8: a last stable offset that is not the oldest open transaction", async () => {
  expect(await play(stableOffset, served(3, true))).toMatch(/^T8.*has no marker/);
  expect(await play(stableOffset, served(1, true))).toMatch(/^T8.*the log has 2/);
  expect(await play(stableOffset, served(2, true))).toBeUndefined();
});

test("T8: retention removes the marker's segment before that of its transaction", async () => {
  const script = (second: Batch) => async (fixture: Fixture) => {
    await fixture.stored(1, data(0).bytes);
    await fixture.stored(1, second.bytes, 1);
    fixture.cluster.diskOf("broker-1").remove(segmentPath(1));
    const offsets = { highWatermark: 2, lastStableOffset: 2, logStartOffset: 0 };
    answer(fixture, { ...offsets, batches: [], abortedTransactions: [] });
  };
  expect(await play(stableOffset, script(marker(1, true)))).toBeUndefined();
  expect(await play(stableOffset, script(data(1)))).toMatch(/^T8.*has no marker/);
});

test("T8: a batch that a cleaner has emptied does not hold back the last stable offset", async () => {
  expect(await play(stableOffset, served(3, true, true))).toBeUndefined();
});

test("markers and aborted records are unreadable also when only the store has them", async () => {
  await play(
    () => ({}),
    async (fixture) => {
      const { logs, transactions } = fixture.cluster;
      await write(fixture, data(0), marker(1, false), data(2), marker(3, true));
      const log = logs.log("broker-1", KEY)!;
      const tiered = [...log.batches];
      fixture.cluster.diskOf("broker-1").remove(segmentPath(0));
      expect([0, 2, 3].map((offset) => transactions.nextReadable(log, offset, tiered))).toEqual([
        2, 2, 4,
      ]);
    },
  );
});

test("T9: an aborted batch that is not listed", async () => {
  expect(await play(stableOffset, served(2, false))).toMatch(/^T9/);
});

test("T10: a transaction that is open at the end", async () => {
  const script =
    (...batches: Batch[]) =>
    async (fixture: Fixture) => {
      await fixture.cluster3();
      await write(fixture, ...batches);
      fixture.cluster.finish();
    };
  expect(await play(stableOffset, script(data(0)))).toMatch(/^T10/);
  expect(await play(stableOffset, script(data(0), marker(1, true)))).toBeUndefined();
});
