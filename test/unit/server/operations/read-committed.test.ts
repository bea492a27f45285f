import { beforeEach, describe, expect, test, vi } from "vitest";
import { showPartitions } from "../../../../src/server/broker/metrics/partition-metrics.ts";
import { LogEnds } from "../../../../src/server/coordinator/groups/log-ends.ts";
import { describeProducersOf } from "../../../../src/server/operations/admin/descriptions.ts";
import type {
  FetchOptions,
  StreamedPartition,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import { listOffset } from "../../../../src/server/operations/fetch/offset-lookup.ts";
import type { ListOffsetOne } from "../../../../src/server/operations/fetch/offsets-api.ts";
import { batchesOf } from "../../../support/transaction-batches.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";

const COMMITTED = { isolationLevel: "read_committed" } as const;
const POSITION = {
  topic: TOPIC,
  partition: 0,
  currentLeaderEpoch: -1,
  lastFetchedEpoch: -1,
  maxBytes: 1_000_000,
};

let fixture: BrokerFixture;

beforeEach(async () => {
  fixture = await BrokerFixture.start(image([partition()]));
});

async function append(script: string, leaderId = 1): Promise<void> {
  const { cluster } = fixture;
  for (const batch of batchesOf(script, cluster.log(leaderId).logEndOffset))
    cluster.leader(leaderId)?.append(batch);
  await cluster.run(50);
}

function settle<Result>(work: Promise<Result>): Promise<Result> {
  return fixture.cluster.member(1).memory.world.settle(work);
}

async function fetchFrom(
  offset: number,
  options: Partial<FetchOptions> = COMMITTED,
  maxBytes = 1_000_000,
) {
  const [result] = await settle(
    fixture.fetchOnce([{ ...POSITION, offset, maxBytes }], options).done,
  );
  return {
    offsets: result?.batches.map(({ header }) => header.baseOffset),
    aborted: result?.abortedTransactions?.map(({ producerId, firstOffset }) => [
      producerId,
      firstOffset,
    ]),
    stable: result?.lastStableOffset,
  };
}

describe("a Kafka fetch", () => {
  test("stops at the last stable offset only with read_committed", async () => {
    await append("1 a1 2 -");
    expect(await fetchFrom(0)).toEqual({ offsets: [0, 1], aborted: [[1, 0]], stable: 2 });
    expect(await fetchFrom(0, {})).toEqual({ offsets: [0, 1, 2, 3], stable: 2 });
  });

  test("is woken by a marker once it is replicated", async () => {
    await append("1 -");
    fixture.cluster.log(2).autoSync = false;
    const fetch = fixture.fetchOnce([{ ...POSITION, offset: 0 }], COMMITTED);
    await append("c1");
    expect(fetch.settled).toBe(false);
    fixture.cluster.log(2).sync();
    expect((await settle(fetch.done))[0]?.batches).toHaveLength(3);
  });

  test("lists an abort whose marker is beyond the response, and none without records in it", async () => {
    await append("1 2 - - a2 a1");
    expect(await fetchFrom(1, COMMITTED, 1)).toMatchObject({ offsets: [1], aborted: [[2, 1]] });
    expect((await fetchFrom(2)).aborted).toEqual([]);
  });

  test("lists aborts in the order of their records, sorted by first offset", async () => {
    await append("1 2 2 1 a1 a2 1 c1 1 a1");
    expect((await fetchFrom(2)).aborted).toEqual([
      [2, 1],
      [1, 1],
      [1, 8],
    ]);
  });

  test("gathers the aborts of all its reads", async () => {
    await append("1 a1");
    fixture.cluster.log(1).cold = true;
    const fetched = fetchFrom(0, { ...COMMITTED, minBytes: 300 });
    await append("2 a2");
    expect(await fetched).toMatchObject({
      offsets: [0, 1, 2, 3],
      aborted: [
        [1, 0],
        [2, 2],
      ],
    });
  });

  test("counts what it has read from memory while it waits", async () => {
    await append("- -");
    const memory = { freeBytes: () => 1_000_000, hold: vi.fn(), handOver: vi.fn() };
    const fetch = fixture.fetchOnce([{ ...POSITION, offset: 0 }], { minBytes: 10_000, memory });
    const sizeBytes = 2 * fixture.cluster.log(1).batches[0]!.bytes.length;
    expect(memory.hold.mock.calls).toEqual([[sizeBytes]]);
    await settle(fetch.done);
    expect(memory.handOver.mock.calls).toEqual([[sizeBytes]]);
  });

  test("a follower serves the same", async () => {
    fixture = await BrokerFixture.start(image([partition({ leader: 2 })]));
    await append("1 a1 2 -", 2);
    expect(await fetchFrom(0, { ...COMMITTED, clientRack: "" })).toEqual({
      offsets: [0, 1],
      aborted: [[1, 0]],
      stable: 2,
    });
  });
});

test.each([false, true])(
  "a fetch stream sends aborted batches as empty ones (from disk: %s)",
  async (cold) => {
    fixture.cluster.log(1).cold = cold;
    const fetched: StreamedPartition[] = [];
    const stream = fixture.openFetch((responses) => {
      fetched.push(...responses);
    });
    const counts = () =>
      fetched.flatMap(({ batches }) => batches.map(({ header }) => header.recordsCount));
    stream.start({ ...POSITION, ...COMMITTED, handle: 1, offset: 0 });
    stream.credit(1_000_000);
    await append("- 1 2 c2");
    expect(counts()).toEqual([1]);
    await append("a1");
    expect(counts()).toEqual([1, 0, 1, 1, 1]);
  },
);

test("a fetch stream's offsets stay in order if records are deleted during its read", async () => {
  await append("- 1 - -");
  const log = fixture.cluster.log(1);
  log.cold = true;
  vi.spyOn(log, "seek").mockImplementation(() => log.raiseLogStart(3));
  const fetched: StreamedPartition[] = [];
  const stream = fixture.openFetch((responses) => void fetched.push(...responses));
  stream.start({ ...POSITION, handle: 1, offset: 0 });
  stream.credit(1_000_000);
  await fixture.cluster.run(50);
  expect(log.logStartOffset).toBe(3);
  expect(fetched[0]).toMatchObject({ logStartOffset: 0, lastStableOffset: 1, highWatermark: 4 });
});

test.each([
  ["1 c1", "read_committed", true],
  ["1 a1", "read_uncommitted", true],
  ["1 a1", "read_committed", false],
] as const)(
  "both fetches of %j with %s take runs: %s",
  async (script, isolationLevel, takesRuns) => {
    await append(script);
    const read = vi.spyOn(fixture.cluster.log(1), "read");
    await fetchFrom(0, { isolationLevel });
    const stream = fixture.openFetch(() => undefined);
    stream.start({ ...POSITION, isolationLevel, handle: 1, offset: 0 });
    stream.credit(1_000_000);
    await fixture.cluster.run(50);
    const limits = read.mock.calls.filter(([from]) => from === 0).map(([, each]) => each);
    expect(limits).toMatchObject([{ takesRuns }, { takesRuns }]);
  },
);

test("ListOffsets honours the last stable offset, and can skip what is not delivered", async () => {
  await append("- 1 a1 2 -");
  const list = async (item: Omit<ListOffsetOne, "topic" | "partition">) =>
    (await settle(listOffset(fixture.partitions, { topic: TOPIC, partition: 0, ...item }))).offset;
  expect([await list({ timestamp: -1 }), await list({ timestamp: -1, ...COMMITTED })]).toEqual([
    5, 3,
  ]);
  expect([await list({ timestamp: 4 }), await list({ timestamp: 4, ...COMMITTED })]).toEqual([
    4, -1,
  ]);
  expect(await list({ timestamp: -2, fromOffset: 1 })).toBe(3);
  expect(await list({ timestamp: -2, fromOffset: 99 })).toBe(5);
});

test("DescribeProducers shows open transactions and coordinator epochs", async () => {
  await append("1 c1 2");
  expect(describeProducersOf(fixture.partitions, TOPIC, 0).producers).toMatchObject([
    { producerId: 1, coordinatorEpoch: 0, currentTxnStartOffset: -1, lastTimestamp: 1 },
    { producerId: 2, coordinatorEpoch: -1, currentTxnStartOffset: 2 },
  ]);
});

test("lag skips markers, and records that are aborted after they were first measured", async () => {
  const ends = new LogEnds(fixture.ports, {
    self: 1,
    image: () => fixture.image,
    interBrokerListenerName: "",
    leaderHere: () => fixture.cluster.leader(1),
  });
  const measure = async () => {
    await settle(ends.refresh([{ topicId: TOPIC_ID, partition: 0, offsets: new Set([1]) }]));
    return [ends.skippedCount(TOPIC_ID, 0, 1), ends.timestamp(TOPIC_ID, 0, 1)];
  };
  await append("1 c1");
  expect(await measure()).toEqual([1, undefined]);
  await append("1");
  expect(await measure()).toEqual([1, 2]);
  await append("a1");
  expect(await measure()).toEqual([3, undefined]);
});

test("the leader reports the last stable offset and the oldest open transaction", async () => {
  const scrape = async () => {
    const gauges: Record<string, number> = {};
    const options = {
      replicas: fixture.cluster.member(1).manager,
      logs: { offlineDirectories: [], pathOf: () => undefined },
    };
    await settle(
      showPartitions(
        (name, _labels, value) => {
          gauges[name] = value;
        },
        fixture.ports,
        options,
      ),
    );
    return gauges;
  };
  expect(await scrape()).not.toHaveProperty("ottla_partition_last_stable_offset");
  await append("- 1 -");
  await scrape();
  await fixture.cluster.run(2_000);
  expect(await scrape()).toMatchObject({
    ottla_partition_last_stable_offset: 1,
    kafka_cluster_partition_laststableoffsetlag: 2,
    ottla_partition_open_transaction_age_seconds: expect.closeTo(2, 1),
    ottla_partition_open_transaction_max_age_seconds: expect.closeTo(2, 1),
  });
});
