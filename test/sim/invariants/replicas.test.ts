import { expect, test } from "vitest";
import { type Batch, readBatchHeader } from "../../../src/core/record/batch.ts";
import { DenseBatches } from "../../../src/core/record/dense-batches.ts";
import type { FetchRefusal } from "../../../src/core/replica/messages.ts";
import type { StreamedPartition } from "../../../src/server/operations/fetch/fetch-api.ts";
import type { ProduceResult } from "../../../src/server/operations/produce/produce-api.ts";
import { crc32c } from "../../../src/simulation/world/sim-codecs.ts";
import {
  bytesOf,
  emptied,
  type Fixture,
  KEY,
  type MadeBatch,
  partitionState,
  play,
  TOPIC,
  TOPIC_ID,
} from "../../../tools/sim/invariants/fixture.ts";
import { noGrowth } from "../../../tools/sim/invariants/liveness/l10-no-growth.ts";
import { noAcknowledgedLoss } from "../../../tools/sim/invariants/partitions/p1-no-acknowledged-loss.ts";
import { committedImmutable } from "../../../tools/sim/invariants/partitions/p2-committed-immutable.ts";
import { logMatching } from "../../../tools/sim/invariants/partitions/p3-log-matching.ts";
import { servedHighWatermark } from "../../../tools/sim/invariants/partitions/p5-served-high-watermark.ts";
import { offsetsInOrder } from "../../../tools/sim/invariants/partitions/p6-offsets-in-order.ts";
import { maximalIsr } from "../../../tools/sim/invariants/partitions/p10-maximal-isr.ts";
import { leaderEpochs } from "../../../tools/sim/invariants/partitions/p11-leader-epochs.ts";
import { truncation } from "../../../tools/sim/invariants/partitions/p12-truncation.ts";
import { fencing } from "../../../tools/sim/invariants/partitions/p13-fencing.ts";
import { staleLeader } from "../../../tools/sim/invariants/partitions/p14-stale-leader.ts";
import { ackTruth } from "../../../tools/sim/invariants/partitions/p16-ack-truth.ts";
import { refusedNotAppended } from "../../../tools/sim/invariants/partitions/p18-refused-not-appended.ts";
import { storedBytes } from "../../../tools/sim/invariants/partitions/p21-bytes.ts";
import { timestamps } from "../../../tools/sim/invariants/partitions/p22-timestamps.ts";
import { oneFetcher } from "../../../tools/sim/invariants/partitions/p23-one-fetcher.ts";
import { writeFence } from "../../../tools/sim/invariants/partitions/p25-write-fence.ts";
import { noDuplicates } from "../../../tools/sim/invariants/producers/i2-no-duplicates.ts";
import { retries } from "../../../tools/sim/invariants/producers/i3-retries.ts";
import { producerIds } from "../../../tools/sim/invariants/producers/i7-producer-ids.ts";
import { recovery } from "../../../tools/sim/invariants/storage/s1-recovery.ts";
import { durableReports } from "../../../tools/sim/invariants/storage/s2-durable-reports.ts";
import { lostTail } from "../../../tools/sim/invariants/storage/s3-lost-tail.ts";
import type { Fetching, ListCall, ProduceCall } from "../../../tools/sim/observers/run-context.ts";

// Each statement about replicas, producers and storage is broken once on purpose, and once almost.

const where = (id: number) => ({ node: `broker-${id}`, boot: 1 });

const shown = (id: number, highWatermark: number, leaderEpoch = 0) => ({
  ...where(id),
  key: KEY,
  leaderEpoch,
  highWatermark,
});

function fetching(
  follower: number,
  fields: Partial<Fetching["start"]> = {},
  stream = {},
): Fetching {
  return {
    follower: where(follower),
    followerId: follower,
    brokerEpoch: follower,
    leader: "broker-1",
    key: KEY,
    start: {
      handle: 1,
      topicId: TOPIC_ID,
      partition: 0,
      leaderEpoch: 0,
      fetchOffset: 0,
      lastFetchedEpoch: -1,
      logStartOffset: 0,
      ...fields,
    },
    stream,
  };
}

const fetched = (highWatermark: number, made: readonly MadeBatch[] = []): StreamedPartition => ({
  handle: 1,
  error: undefined,
  highWatermark,
  lastStableOffset: highWatermark,
  logStartOffset: 0,
  batches: made.map(bytesOf).map((bytes) => ({ bytes, header: readBatchHeader(bytes) })),
  leader: undefined,
});

const started = (fixture: Fixture, id: number, currentLeaderEpoch = -1) => ({
  where: where(id),
  key: KEY,
  start: {
    handle: 1,
    topic: TOPIC,
    partition: 0,
    offset: 0,
    currentLeaderEpoch,
    maxBytes: 1_000,
  },
  image: fixture.image,
});

function produceCall(
  fixture: Fixture,
  id: number,
  made: MadeBatch,
  acks: -1 | 0 | 1 = -1,
): ProduceCall {
  return {
    where: where(id),
    key: KEY,
    one: { topic: TOPIC, partition: 0, acks, timeoutMs: 1_000 },
    header: readBatchHeader(bytesOf(made)),
    image: fixture.image,
  };
}

const produced = (baseOffset: number, code?: string): ProduceResult => ({
  error: code === undefined ? undefined : ({ code, message: code } as ProduceResult["error"]),
  baseOffset,
  logAppendTimeMs: -1,
  logStartOffset: 0,
  leader: undefined,
});

const acknowledged = (id: number, made: MadeBatch, acks: -1 | 1 = -1) => ({
  node: `broker-${id}`,
  key: KEY,
  baseOffset: made.base,
  recordsCount: made.count ?? 1,
  crc: readBatchHeader(bytesOf(made)).crc,
  acks,
  minIsr: 2,
});

const refusal = (fields: Partial<FetchRefusal>): FetchRefusal => ({
  handle: 1,
  error: undefined,
  diverging: undefined,
  producers: [],
  logStartOffset: 0,
  logEndOffset: 0,
  ...fields,
});

const batch = (base: number, epoch = 0, value?: string): MadeBatch => ({
  base,
  epoch,
  ...(value === undefined ? {} : { value }),
});

test("P1: an acknowledged batch on too few disks, or not with a later leader", async () => {
  const acks = (holders: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of holders) await fixture.batch(id, batch(0));
    await fixture.emit(1, "onAcknowledged", acknowledged(1, batch(0)));
  };
  expect(await play(noAcknowledgedLoss, acks([1]))).toMatch(/^P1/);
  expect(await play(noAcknowledgedLoss, acks([2, 3]))).toMatch(/^P1/);
  expect(await play(noAcknowledgedLoss, acks([1, 2]))).toBeUndefined();
  const elects = (leader: number) => async (fixture: Fixture) => {
    await acks([1, 2])(fixture);
    await fixture.commit({ type: "partition-change", topicId: TOPIC_ID, partition: 0, leader });
  };
  expect(await play(noAcknowledgedLoss, elects(3))).toMatch(/^P1/);
  expect(await play(noAcknowledgedLoss, elects(2))).toBeUndefined();
  const cuts = (last: number) => async (fixture: Fixture) => {
    await acks([1, 2])(fixture);
    await fixture.batch(2, batch(1));
    await fixture.dropBatch(2, last);
  };
  expect(await play(noAcknowledgedLoss, cuts(0))).toMatch(/^P12/);
  expect(await play(noAcknowledgedLoss, cuts(1))).toBeUndefined();
});

test("P12: what follows a tear may be cut off, until the log is written again", async () => {
  const script =
    (cut: number, isWritten = false) =>
    async (fixture: Fixture) => {
      await fixture.cluster3();
      for (const base of [0, 1, 2]) {
        for (const id of [1, 2, 3]) await fixture.batch(id, batch(base));
        await fixture.emit(1, "onAcknowledged", acknowledged(1, batch(base)));
      }
      fixture.crash(3, "power loss");
      fixture.loseBatch(3, 1);
      await fixture.boot(3);
      if (isWritten) await fixture.batch(3, batch(1));
      await fixture.dropBatch(3, cut);
    };
  expect(await play(noAcknowledgedLoss, script(2))).toBeUndefined();
  expect(await play(noAcknowledgedLoss, script(0))).toMatch(/^P12/);
  expect(await play(noAcknowledgedLoss, script(2, true))).toMatch(/^P12/);
});

test("P12: a truncation that was asked for before the acknowledgement may end after it", async () => {
  const script =
    (...steps: readonly ("fetch" | "part" | "acknowledge")[]) =>
    async (fixture: Fixture) => {
      await fixture.cluster3();
      for (const id of [1, 2, 3]) await fixture.batch(id, batch(0));
      const first = fetching(3);
      await fixture.emit(3, "onFetchStart", first);
      const parts = refusal({ diverging: { epoch: 0, endOffset: 0 } });
      for (const step of steps) {
        if (step === "fetch") await fixture.emit(3, "onFetchStart", fetching(3));
        else if (step === "part") await fixture.emit(1, "onRefusal", first, parts);
        else await fixture.emit(1, "onAcknowledged", acknowledged(1, batch(0)));
      }
      await fixture.dropBatch(3, 0);
    };
  expect(await play(noAcknowledgedLoss, script("part", "acknowledge"))).toBeUndefined();
  for (const wrong of [
    script("acknowledge", "part"),
    script("acknowledge", "part", "acknowledge"),
    script("part", "fetch", "acknowledge"),
    script("fetch", "part", "acknowledge"),
  ]) {
    expect(await play(noAcknowledgedLoss, wrong)).toMatch(/^P12/);
  }
});

/** Broker 1 shows two batches as committed that brokers 1 and 2 and the given ones hold. */
const commits =
  (also: readonly number[], highWatermark = 2) =>
  async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr: [1, 2] }));
    for (const id of [1, 2, ...also]) {
      await fixture.batch(id, batch(0));
      await fixture.batch(id, batch(1));
    }
    await fixture.emit(1, "onHighWatermark", shown(1, highWatermark));
  };

test("P2, P7: other bytes where something was committed, and reading too far", async () => {
  const serves = (made: MadeBatch, highWatermark: number) => async (fixture: Fixture) => {
    await commits([])(fixture);
    const one = fetched(highWatermark, [made]);
    await fixture.emit(1, "onServed", { node: "broker-1", key: KEY, fetched: one });
  };
  expect(await play(committedImmutable, serves(batch(1, 0, "other"), 2))).toMatch(/^P2/);
  expect(await play(committedImmutable, serves(batch(1), 1))).toMatch(/^P7/);
  expect(await play(committedImmutable, serves(batch(1), 2))).toBeUndefined();
});

test("P2: a replica serves what its leader deleted before anybody was shown it", async () => {
  const serves = (made: MadeBatch) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of [1, 2, 3]) for (const base of [0, 1]) await fixture.batch(id, batch(base));
    await fixture.head(1, { logStartOffset: 1 });
    await fixture.dropBatch(1, 0);
    await fixture.emit(1, "onHighWatermark", shown(1, 2));
    const one = fetched(2, [made]);
    await fixture.emit(2, "onServed", { node: "broker-2", key: KEY, fetched: one });
  };
  expect(await play(committedImmutable, serves(batch(0)))).toBeUndefined();
  expect(await play(committedImmutable, serves(batch(1, 0, "other")))).toMatch(/^P2/);
});

test("P4, P5, P9: a high watermark beyond logs, that falls, or that a member lacks", async () => {
  expect(await play(committedImmutable, commits([], 3))).toMatch(/^P4/);
  expect(await play(committedImmutable, commits([], 2))).toBeUndefined();
  const then = (highWatermark: number) => async (fixture: Fixture) => {
    await commits([])(fixture);
    await fixture.emit(1, "onHighWatermark", shown(1, highWatermark));
  };
  expect(await play(committedImmutable, then(1))).toMatch(/^P5/);
  expect(await play(committedImmutable, then(2))).toBeUndefined();
  const joins = (also: readonly number[]) => async (fixture: Fixture) => {
    await commits(also)(fixture);
    await fixture.commit({
      type: "partition-change",
      topicId: TOPIC_ID,
      partition: 0,
      isr: [1, 2, 3],
    });
  };
  expect(await play(committedImmutable, joins([]))).toMatch(/^P9/);
  expect(await play(committedImmutable, joins([3]))).toBeUndefined();
});

test("P3, P15: logs that differ in one epoch, and holes", async () => {
  const script = (made: MadeBatch) => async (fixture: Fixture) => {
    await fixture.batch(1, batch(0));
    await fixture.batch(1, batch(1));
    await fixture.batch(2, batch(0));
    await fixture.batch(2, made);
  };
  expect(await play(logMatching, script(batch(1, 0, "other")))).toMatch(/^P3/);
  expect(await play(logMatching, script(batch(2)))).toMatch(/^P15/);
  expect(await play(logMatching, script(batch(1, 1, "other")))).toBeUndefined();
  expect(await play(logMatching, script(batch(1)))).toBeUndefined();
});

test("L7: a replica lacks a batch at the end, unless that lies below its log's start", async () => {
  const script = (logStartOffset: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of [1, 2, 3]) for (const base of [0, 1, 2]) await fixture.batch(id, batch(base));
    await fixture.head(3, { logStartOffset });
    await fixture.dropBatch(3, 1);
    await fixture.emit(1, "atEnd");
  };
  expect(await play(logMatching, script(1))).toMatch(/^L7/);
  expect(await play(logMatching, script(2))).toBeUndefined();
});

test("P5: a latest offset below what a client was shown", async () => {
  const script = (offset: number, leaderEpoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ leaderEpoch: 1 }));
    await fixture.emit(1, "onFetched", started(fixture, 1), fetched(5));
    const item = { topic: TOPIC, partition: 0, timestamp: -1 };
    const call: ListCall = { where: where(2), key: KEY, item };
    await fixture.emit(2, "onListCall", call);
    const result = { ...item, error: undefined, offset, leaderEpoch, leader: undefined };
    await fixture.emit(2, "onListed", call, result);
  };
  expect(await play(servedHighWatermark, script(4, 1))).toMatch(/^P5/);
  expect(await play(servedHighWatermark, script(4, 2))).toMatch(/^P5/);
  expect(await play(servedHighWatermark, script(5, 2))).toBeUndefined();
  // A leader that does not know of its fall.
  expect(await play(servedHighWatermark, script(4, 0))).toBeUndefined();
});

test("P6, S6: a high watermark beyond the log, a start beyond the high watermark", async () => {
  const saves = (offset: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(1, batch(0));
    await fixture.savedHighWatermark(1, offset);
  };
  expect(await play(offsetsInOrder, saves(2))).toMatch(/^S6/);
  expect(await play(offsetsInOrder, saves(1))).toBeUndefined();
  const sends = (logStartOffset: number, onDisk: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of [1, 2]) await fixture.batch(id, { ...batch(0), count: 4 });
    await fixture.head(1, { logStartOffset: onDisk });
    const one = { handle: 1, highWatermark: 3, logStartOffset, batches: new Uint8Array(0) };
    await fixture.emit(1, "onFrame", { from: where(1), fetching: fetching(2), fetched: one });
  };
  expect(await play(offsetsInOrder, sends(4, 4))).toMatch(/^P6 offsets/);
  expect(await play(offsetsInOrder, sends(3, 3))).toBeUndefined();
  expect(await play(offsetsInOrder, sends(3, 2))).toMatch(/^P6 a log start is durable/);
});

test("S6: a high watermark may arrive as its log is set aside, and not once there is another", async () => {
  const script =
    (isMadeAnew: boolean, suffix = ".quarantined-1") =>
    async (fixture: Fixture) => {
      await fixture.cluster3();
      const path = `/data/logs/${TOPIC}-0.${TOPIC_ID}`;
      fixture.store(1, `${path}${suffix}/${"0".repeat(20)}`);
      if (isMadeAnew) await fixture.batch(1, batch(0));
      await fixture.savedHighWatermark(1, 2);
    };
  expect(await play(offsetsInOrder, script(false))).toBeUndefined();
  expect(await play(offsetsInOrder, script(false, ".deleted"))).toBeUndefined();
  expect(await play(offsetsInOrder, script(true))).toMatch(/^S6/);
});

test("P19: a log start above what enough replicas hold", async () => {
  const script = (holders: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of holders) await fixture.batch(id, batch(0));
    await fixture.head(1, { logStartOffset: 1 });
  };
  expect(await play(offsetsInOrder, script([1]))).toMatch(/^P19/);
  expect(await play(offsetsInOrder, script([1, 2]))).toBeUndefined();
  const later = (logStartOffset: number) => async (fixture: Fixture) => {
    await script([1, 2])(fixture);
    await fixture.dropBatch(2, 0);
    await fixture.head(1, { logStartOffset, cleanEnd: 1 });
  };
  // Its log is said to be clean, and nothing is deleted by that.
  expect(await play(offsetsInOrder, later(1))).toBeUndefined();
  expect(await play(offsetsInOrder, later(2))).toMatch(/^P19/);
});

test("P10: a high watermark that does not wait for a proposed member", async () => {
  const propose = async (fixture: Fixture, code?: string): Promise<void> => {
    const newIsr = [1, 2, 3].map((brokerId) => ({ brokerId, brokerEpoch: brokerId }));
    const item = { topicId: TOPIC_ID, partition: 0, leaderEpoch: 0, partitionEpoch: 0, newIsr };
    const request = {
      from: where(1),
      to: "broker-2",
      name: "alter-partition" as const,
      body: { brokerId: 1, brokerEpoch: 1, partitions: [item] },
      image: fixture.image,
    };
    await fixture.emit(1, "onControllerRequest", request);
    const body = { partitions: [{ error: { code, message: "" } }] };
    const reply = { request, from: where(2), body, error: null };
    if (code !== undefined) await fixture.emit(2, "onControllerReply", reply);
  };
  const script = (also: readonly number[], code?: string) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr: [1, 2] }));
    for (const id of [1, 2, ...also]) await fixture.batch(id, batch(0));
    await propose(fixture, code);
    await fixture.emit(1, "onHighWatermark", shown(1, 1));
  };
  expect(await play(maximalIsr, script([]))).toMatch(/^P10/);
  expect(await play(maximalIsr, script([3]))).toBeUndefined();
  expect(await play(maximalIsr, script([], "INELIGIBLE_REPLICA"))).toBeUndefined();
  // Its first copy may have been granted.
  expect(await play(maximalIsr, script([], "INVALID_UPDATE_VERSION"))).toMatch(/^P10/);
  const sentAway =
    (durableEnd: number, wasGranted = true) =>
    async (fixture: Fixture) => {
      await fixture.cluster3(partitionState({ isr: [1, 2] }));
      for (const id of [1, 2]) await fixture.batch(id, batch(0));
      const { image } = fixture;
      const progress = { handle: 1, receivedEnd: 1, durableEnd, logStartOffset: 0 };
      await fixture.emit(3, "onProgress", fetching(3), progress);
      const change = { type: "partition-change", topicId: TOPIC_ID, partition: 0 } as const;
      if (wasGranted) await fixture.commit({ ...change, isr: [1, 2, 3] });
      await fixture.commit({ ...change, isr: [1, 2], replicas: [1, 2], directories: ["", ""] });
      // The leader has not heard of either.
      fixture.knows(1, image);
      await propose(fixture);
      await fixture.emit(1, "onHighWatermark", shown(1, 1));
    };
  expect(await play(maximalIsr, sentAway(0))).toMatch(/^P10/);
  expect(await play(maximalIsr, sentAway(1))).toBeUndefined();
  expect(await play(maximalIsr, sentAway(1, false))).toBeUndefined();
});

test("P11: an epoch that nobody leads, and remembered epochs that are not the log's", async () => {
  const writes = (epoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(1, batch(0, epoch));
  };
  expect(await play(leaderEpochs, writes(1))).toMatch(/^P11/);
  expect(await play(leaderEpochs, writes(0))).toBeUndefined();
  const remembers = (startOffset: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.commit({ type: "partition-change", topicId: TOPIC_ID, partition: 0, leader: 2 });
    await fixture.batch(1, batch(0, 0));
    await fixture.batch(1, batch(1, 1));
    const epochs = [
      { epoch: 0, startOffset: 0 },
      { epoch: 1, startOffset },
    ];
    await fixture.checkpoint(1, 2, { epochs, producers: [] });
  };
  expect(await play(leaderEpochs, remembers(2))).toMatch(/^P11/);
  expect(await play(leaderEpochs, remembers(1))).toBeUndefined();
});

test("P12: a truncation that nobody asked for, and one below what was committed", async () => {
  const script = (told: boolean, saved: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(2, batch(0));
    await fixture.batch(2, batch(1));
    await fixture.savedHighWatermark(2, saved);
    const diverging = { epoch: 0, endOffset: 1 };
    if (told) await fixture.emit(1, "onRefusal", fetching(2), refusal({ diverging }));
    await fixture.dropBatch(2, 1);
  };
  expect(await play(truncation, script(false, 1))).toMatch(/^P12/);
  expect(await play(truncation, script(true, 2))).toMatch(/^P12/);
  expect(await play(truncation, script(true, 1))).toBeUndefined();
});

test("P13: data in an epoch that the leader does not lead, or to who named another", async () => {
  const sends = (leaderEpoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ leaderEpoch: 2 }));
    const one = { handle: 1, highWatermark: 0, logStartOffset: 0, batches: new Uint8Array(0) };
    const frame = { from: where(1), fetching: fetching(2, { leaderEpoch }), fetched: one };
    await fixture.emit(1, "onFrame", frame);
  };
  expect(await play(fencing, sends(1))).toMatch(/^P13/);
  expect(await play(fencing, sends(2))).toBeUndefined();
  const serves = (epoch: number) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ leaderEpoch: 2 }));
    await fixture.emit(1, "onFetched", started(fixture, 1, epoch), fetched(1));
  };
  expect(await play(fencing, serves(1))).toMatch(/^P13/);
  expect(await play(fencing, serves(3))).toMatch(/^P13/);
  expect(await play(fencing, serves(2))).toBeUndefined();
});

test("P14: a stale leader acknowledges what its successor lacks", async () => {
  const script = (holders: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    for (const id of holders) await fixture.batch(id, batch(0));
    await fixture.commit({ type: "partition-change", topicId: TOPIC_ID, partition: 0, leader: 2 });
    await fixture.emit(1, "onAcknowledged", acknowledged(1, batch(0)));
  };
  expect(await play(staleLeader, script([1, 3]))).toMatch(/^P14/);
  expect(await play(staleLeader, script([1, 2]))).toBeUndefined();
});

test("P16, P17: an acknowledgement of another place, or before the sync", async () => {
  const script = (acked: MadeBatch, sync: boolean) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(1, batch(0), sync);
    await fixture.emit(1, "onAcknowledged", acknowledged(1, acked, 1));
  };
  expect(await play(ackTruth, script(batch(1), true))).toMatch(/^P16/);
  expect(await play(ackTruth, script(batch(0, 0, "other"), true))).toMatch(/^P16/);
  expect(await play(ackTruth, script(batch(0), false))).toMatch(/^P17/);
  expect(await play(ackTruth, script(batch(0), true))).toBeUndefined();
});

test("P18: a small ISR that takes a batch, and a large one that refuses it as small", async () => {
  const script = (isr: readonly number[], code?: string) => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr }));
    const call = produceCall(fixture, 1, batch(0));
    await fixture.emit(1, "onProduceCall", call);
    await fixture.emit(1, "onProduced", call, produced(0, code));
  };
  expect(await play(refusedNotAppended, script([1]))).toMatch(/^P18/);
  expect(await play(refusedNotAppended, script([1, 2], "NOT_ENOUGH_REPLICAS"))).toMatch(/^P18/);
  expect(await play(refusedNotAppended, script([1, 2]))).toBeUndefined();
  expect(await play(refusedNotAppended, script([1], "NOT_ENOUGH_REPLICAS"))).toBeUndefined();
});

test("P18: an ISR that was large enough between the request and the append", async () => {
  const script = (grows: "before" | "after") => async (fixture: Fixture) => {
    await fixture.cluster3(partitionState({ isr: [1] }));
    const change = { type: "partition-change", topicId: TOPIC_ID, partition: 0 } as const;
    const growAndShrink = async (): Promise<void> => {
      await fixture.commit({ ...change, isr: [1, 2] });
      await fixture.commit({ ...change, isr: [1] });
    };
    const call = produceCall(fixture, 1, batch(0));
    await fixture.emit(1, "onProduceCall", call);
    if (grows === "before") await growAndShrink();
    await fixture.batch(1, batch(0));
    if (grows === "after") await growAndShrink();
    await fixture.emit(1, "onProduced", call, produced(0));
  };
  expect(await play(refusedNotAppended, script("before"))).toBeUndefined();
  expect(await play(refusedNotAppended, script("after"))).toMatch(/^P18/);
});

test("P18: an ISR that became too small while a batch was opened", async () => {
  const script = (isr: readonly number[]) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const call = produceCall(fixture, 1, batch(0));
    await fixture.emit(1, "onProduceCall", call);
    const change = { type: "partition-change", topicId: TOPIC_ID, partition: 0 } as const;
    await fixture.commit({ ...change, isr });
    await fixture.emit(1, "onProduced", call, produced(-1, "NOT_ENOUGH_REPLICAS"));
  };
  expect(await play(refusedNotAppended, script([1]))).toBeUndefined();
  expect(await play(refusedNotAppended, script([1, 2]))).toMatch(/^P18/);
});

test("S8: a refused batch that lies in the log later", async () => {
  const script = (code: string, again: boolean) => async (fixture: Fixture) => {
    await fixture.cluster3();
    const call = produceCall(fixture, 1, batch(0));
    await fixture.emit(1, "onProduceCall", call);
    await fixture.emit(1, "onProduced", call, produced(-1, code));
    if (again) await fixture.emit(1, "onProduceCall", produceCall(fixture, 1, batch(0)));
    await fixture.batch(1, batch(0));
  };
  expect(await play(refusedNotAppended, script("DISK_FULL", false))).toMatch(/^S8/);
  expect(await play(refusedNotAppended, script("DISK_FULL", true))).toBeUndefined();
  expect(await play(refusedNotAppended, script("REQUEST_TIMED_OUT", false))).toBeUndefined();
});

test("P21, S5: bytes that nobody sent, that differ, or that were not stored", async () => {
  const script =
    (sent: MadeBatch, second: MadeBatch, served: MadeBatch) => async (fixture: Fixture) => {
      await fixture.emit(1, "onProduceCall", produceCall(fixture, 1, sent));
      await fixture.batch(1, batch(0));
      await fixture.batch(2, second);
      await fixture.emit(1, "onFetched", started(fixture, 1), fetched(1, [served]));
    };
  const other = batch(0, 0, "other");
  expect(await play(storedBytes, script(other, batch(0), batch(0)))).toMatch(/^P21 only/);
  expect(await play(storedBytes, script(batch(0), other, batch(0)))).toMatch(/^P21 replicas/);
  expect(await play(storedBytes, script(batch(0), batch(0), other))).toMatch(/^S5/);
  expect(await play(storedBytes, script(batch(0), batch(0), batch(0)))).toBeUndefined();
});

test("P22: another offset than the first of a timestamp", async () => {
  const script = (offset: number, timestamp: number) => async (fixture: Fixture) => {
    await fixture.batch(1, { base: 0, epoch: 0, timestamp: 1_000 });
    await fixture.batch(1, { base: 1, epoch: 0, timestamp: 2_000 });
    await fixture.savedHighWatermark(1, 2);
    const item = { topic: TOPIC, partition: 0, timestamp };
    const call: ListCall = { where: where(1), key: KEY, item };
    await fixture.emit(1, "onListCall", call);
    const result = { ...item, error: undefined, offset, leaderEpoch: 0, leader: undefined };
    await fixture.emit(1, "onListed", call, result);
  };
  expect(await play(timestamps, script(0, 1_500))).toMatch(/^P22/);
  expect(await play(timestamps, script(-1, 1_500))).toMatch(/^P22/);
  expect(await play(timestamps, script(1, 1_500))).toBeUndefined();
  expect(await play(timestamps, script(-1, 2_500))).toBeUndefined();
});

test("P22: a replica that is removed meanwhile answers from the log that it had", async () => {
  const script = (offset: number) => async (fixture: Fixture) => {
    await fixture.batch(1, { base: 0, epoch: 0, timestamp: 1_000 });
    await fixture.batch(1, { base: 1, epoch: 0, timestamp: 2_000 });
    const item = { topic: TOPIC, partition: 0, timestamp: 1_500 };
    const call: ListCall = { where: where(1), key: KEY, item };
    await fixture.emit(1, "onListCall", call);
    for (const base of [1, 0]) await fixture.dropBatch(1, base);
    const result = { ...item, error: undefined, offset, leaderEpoch: 0, leader: undefined };
    await fixture.emit(1, "onListed", call, result);
  };
  expect(await play(timestamps, script(1))).toBeUndefined();
  expect(await play(timestamps, script(0))).toMatch(/^P22/);
});

test("P22: a record that is cleaned away is the answer only while its segment is put in its place", async () => {
  const script =
    ({ isUnderWay, offset }: { isUnderWay: boolean; offset: number }) =>
    async (fixture: Fixture) => {
      await fixture.cluster3();
      const policy = { key: "cleanup.policy", value: "compact" };
      await fixture.commit({ type: "config", resource: "topic", name: TOPIC, ...policy });
      const made = [0, 1, 2].map((base) => ({ base, epoch: 0, key: "a", timestamp: 1_000 + base }));
      for (const each of made) await fixture.batch(1, each);
      await fixture.savedHighWatermark(1, 3);
      await fixture.swap(1, { base: 0, replaced: [0] });
      const dense = new DenseBatches({ crc32c, isReferenced: () => false });
      for (const each of made.slice(0, 2)) dense.remove(readBatchHeader(bytesOf(each)));
      // Elsewhere, as a segment that is swapped in is at first.
      await fixture.stored(1, (dense.finish() as Batch).bytes, 1);
      if (!isUnderWay) await fixture.swap(1, undefined);
      const item = { topic: TOPIC, partition: 0, timestamp: 1_001 };
      const call: ListCall = { where: where(1), key: KEY, item };
      await fixture.emit(1, "onListCall", call);
      const result = { ...item, error: undefined, offset, leaderEpoch: 0, leader: undefined };
      await fixture.emit(1, "onListed", call, result);
    };
  expect(await play(timestamps, script({ isUnderWay: true, offset: 2 }))).toBeUndefined();
  expect(await play(timestamps, script({ isUnderWay: true, offset: 1 }))).toBeUndefined();
  expect(await play(timestamps, script({ isUnderWay: true, offset: 0 }))).toMatch(/^P22/);
  expect(await play(timestamps, script({ isUnderWay: false, offset: 1 }))).toMatch(/^P22/);
});

test("P23: two fetches of one partition", async () => {
  const script = (end: "stop" | "refuse" | "stream" | undefined) => async (fixture: Fixture) => {
    const first = fetching(2);
    await fixture.emit(2, "onFetchStart", first);
    const { stream } = first;
    const ended = {
      incarnation: fixture.process(2),
      peer: "broker-1",
      channel: "replication",
      stream,
    } as const;
    if (end === "stop") await fixture.emit(2, "onFetchStop", first);
    if (end === "refuse") await fixture.emit(1, "onRefusal", first, refusal({}));
    if (end === "stream") await fixture.emit(2, "onStreamEnd", ended);
    await fixture.emit(2, "onFetchStart", { ...fetching(2), leader: "broker-3" });
  };
  expect(await play(oneFetcher, script(undefined))).toMatch(/^P23/);
  for (const end of ["stop", "refuse", "stream"] as const) {
    expect(await play(oneFetcher, script(end))).toBeUndefined();
  }
});

test("P25: a write to a store that has refused one", async () => {
  const script = (again: boolean) => async (fixture: Fixture) => {
    if (again) fixture.cluster.broker(1).node.disk.onWriteAfterFailure("/data/broker");
    await fixture.at(1);
  };
  expect(await play(writeFence, script(true))).toMatch(/^P25/);
  expect(await play(writeFence, script(false))).toBeUndefined();
});

const of = (id: number, epoch: number, base: number, sequence: number): MadeBatch => ({
  base,
  epoch: 0,
  producer: { id, epoch, sequence },
});

test("I1, I2, I4: sequences with a gap, twice, or of a fenced epoch", async () => {
  const script = (second: MadeBatch) => async (fixture: Fixture) => {
    await fixture.batch(1, of(7, 1, 0, 0));
    await fixture.batch(1, second);
  };
  expect(await play(noDuplicates, script(of(7, 1, 1, 2)))).toMatch(/^I2/);
  expect(await play(noDuplicates, script(of(7, 1, 1, 0)))).toMatch(/^I2/);
  expect(await play(noDuplicates, script(of(7, 0, 1, 0)))).toMatch(/^I4/);
  expect(await play(noDuplicates, script(of(7, 1, 1, 1)))).toBeUndefined();
  expect(await play(noDuplicates, script(of(7, 2, 1, 0)))).toBeUndefined();
});

test("I3: a retry with other offsets, or refused while it is known", async () => {
  const script =
    (second: ProduceResult, laterCount = 0) =>
    async (fixture: Fixture) => {
      await fixture.batch(1, of(7, 0, 0, 0));
      for (let at = 1; at <= laterCount; at++) await fixture.batch(1, of(7, 0, at, at));
      const call = produceCall(fixture, 1, of(7, 0, 0, 0));
      await fixture.emit(1, "onProduced", call, produced(0));
      for (let at = 1; at <= laterCount; at++) {
        await fixture.emit(1, "onProduceCall", produceCall(fixture, 1, of(7, 0, at, at)));
      }
      await fixture.emit(1, "onProduced", { ...call }, second);
    };
  expect(await play(retries, script(produced(1)))).toMatch(/^I3/);
  expect(await play(retries, script(produced(-1, "OUT_OF_ORDER_SEQUENCE_NUMBER")))).toMatch(/^I3/);
  expect(await play(retries, script(produced(0)))).toBeUndefined();
  const refused = script(produced(-1, "OUT_OF_ORDER_SEQUENCE_NUMBER"), 5);
  expect(await play(retries, refused)).toMatch(/^I3/);
  expect(await play(retries, script(produced(-1), 4))).toMatch(/^I3/);
  expect(await play(retries, script(produced(-1), 5))).toBeUndefined();
});

test("I3: a retry without its offset, by a replica whose log begins behind it or does not", async () => {
  const script = (logStartOffset: number) => async (fixture: Fixture) => {
    await fixture.emit(1, "onProduced", produceCall(fixture, 1, of(7, 0, 0, 0)), produced(4));
    await fixture.head(2, { logStartOffset });
    await fixture.emit(2, "onProduced", produceCall(fixture, 2, of(7, 0, 0, 0)), produced(-1));
  };
  expect(await play(retries, script(4))).toMatch(/^I3/);
  expect(await play(retries, script(5))).toBeUndefined();
  const writtenAgain = async (fixture: Fixture) => {
    await fixture.batch(2, { ...of(7, 0, 5, 0), value: "0" });
    await script(5)(fixture);
  };
  expect(await play(retries, writtenAgain)).toMatch(/^I3/);
});

test("I6: a producer that the log knows is unknown", async () => {
  const script = (timestamp: number, id: number) => async (fixture: Fixture) => {
    await fixture.batch(1, { ...of(7, 0, 0, 0), timestamp });
    const call = produceCall(fixture, 1, of(id, 0, 1, 1));
    await fixture.emit(1, "onProduced", call, produced(-1, "UNKNOWN_PRODUCER_ID"));
  };
  const now = Date.UTC(2026, 0, 1);
  expect(await play(retries, script(now, 7))).toMatch(/^I6/);
  expect(await play(retries, script(now - 2 * 86_400_000, 7))).toBeUndefined();
  expect(await play(retries, script(now, 8))).toBeUndefined();
});

test("I3: a replica need not know a deleted batch that it copied without its producer", async () => {
  const script = (logStartOffset: number) => async (fixture: Fixture) => {
    const made = of(7, 0, 0, 0);
    await fixture.compactedCluster3();
    await fixture.batch(2, made);
    await fixture.stored(1, emptied(bytesOf(made)));
    await fixture.head(1, { logStartOffset });
    await fixture.emit(
      1,
      "onProduced",
      produceCall(fixture, 1, made),
      produced(-1, "UNKNOWN_PRODUCER_ID"),
    );
  };
  expect(await play(retries, script(0))).toMatch(/^I3/);
  expect(await play(retries, script(1))).toBeUndefined();
});

test("I7: a producer id for two callers", async () => {
  const script = (producerId: number) => async (fixture: Fixture) => {
    await fixture.emit(1, "onProducerId", where(1), { producerId: 7, producerEpoch: 0 });
    await fixture.emit(2, "onProducerId", where(2), { producerId, producerEpoch: 0 });
  };
  expect(await play(producerIds, script(7))).toMatch(/^I7/);
  expect(await play(producerIds, script(8))).toBeUndefined();
});

test("S1, S2: a start that removes what is whole", async () => {
  const script = (second: number) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(1, batch(0));
    await fixture.batch(1, batch(second));
    fixture.crash(1);
    fixture.neverUp(1);
    await fixture.boot(1);
    await fixture.dropBatch(1, second);
  };
  expect(await play(recovery, script(1))).toMatch(/^S2/);
  expect(await play(recovery, script(2))).toBeUndefined();
});

test("S2, S7: reports of what is not durable, and cuts that may come back", async () => {
  const reports = (durableEnd: number, sync: boolean) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(2, batch(0), sync);
    const progress = { handle: 1, receivedEnd: 2, durableEnd, logStartOffset: 0 };
    await fixture.emit(2, "onProgress", fetching(2), progress);
  };
  expect(await play(durableReports, reports(2, true))).toMatch(/^S2/);
  expect(await play(durableReports, reports(1, false))).toMatch(/^S2/);
  expect(await play(durableReports, reports(1, true))).toBeUndefined();
  const cuts = (sync: boolean) => async (fixture: Fixture) => {
    await fixture.cluster3();
    await fixture.batch(2, batch(0));
    await fixture.batch(2, batch(1));
    await fixture.dropBatch(2, 1, sync);
    await fixture.emit(2, "onFetchStart", fetching(2, { fetchOffset: 1 }));
  };
  expect(await play(durableReports, cuts(false))).toMatch(/^S7/);
  expect(await play(durableReports, cuts(true))).toBeUndefined();
});

test("S3: a lost tail that is not reported", async () => {
  const script =
    (mark: number, told: boolean, diskFails = false) =>
    async (fixture: Fixture) => {
      await fixture.cluster3();
      await fixture.batch(2, batch(0));
      fixture.durableMark(2, mark);
      fixture.crash(2);
      await fixture.boot(2);
      if (diskFails) fixture.cluster.diskOf("broker-2").faultsCount++;
      const lostReplicas = told ? [{ topicId: TOPIC_ID, partition: 0 }] : [];
      await fixture.emit(2, "onControllerRequest", {
        from: { node: "broker-2", boot: 2 },
        to: "broker-1",
        name: "register-broker",
        body: { incarnationId: "x", lostReplicas },
        image: fixture.image,
      });
    };
  expect(await play(lostTail, script(2, false))).toMatch(/^S3/);
  expect(await play(lostTail, script(2, true))).toBeUndefined();
  expect(await play(lostTail, script(2, false, true))).toBeUndefined();
  expect(await play(lostTail, script(1, false))).toBeUndefined();
});

test("L10: timers that nobody cancels", async () => {
  const script = (count: number) => async (fixture: Fixture) => {
    fixture.process(1).timersCount = count;
    fixture.cluster.rest();
    await fixture.at(1);
  };
  expect(await play(noGrowth, script(2_000))).toMatch(/^L10/);
  expect(await play(noGrowth, script(20))).toBeUndefined();
});
