import { beforeEach, describe, expect, test } from "vitest";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { DenseBatches } from "../../../../src/core/record/dense-batches.ts";
import { AnswerMemory } from "../../../../src/server/operations/answer-memory.ts";
import type { DelayedFetch } from "../../../../src/server/operations/fetch/delayed-fetch.ts";
import type {
  PartitionFetch,
  PartitionFetchResult,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC } from "../replication/cluster-image.ts";

let fixture: BrokerFixture;

beforeEach(async () => {
  fixture = await BrokerFixture.start(image([partition(), partition()]));
});

function one(change: Partial<PartitionFetch> = {}): PartitionFetch {
  return {
    topic: TOPIC,
    partition: 0,
    offset: 0,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    maxBytes: 1024 * 1024,
    ...change,
  };
}

function done(fetch: DelayedFetch): Promise<readonly PartitionFetchResult[]> {
  return fixture.cluster.member(1).memory.world.settle(fetch.done);
}

function offsets(result: PartitionFetchResult | undefined): number[] {
  return (result?.batches ?? []).map(({ header }) => header.baseOffset);
}

async function fill(count: number, bytes: number, change = {}): Promise<void> {
  for (let index = 0; index < count; index++) {
    await fixture.produce(fixture.batch("x".repeat(bytes)), change);
  }
}

describe("a fetch that is answered once", () => {
  test("brings what is committed, at once", async () => {
    await fill(3, 10);
    const fetch = fixture.fetchOnce([one({ offset: 1 }), one({ partition: 1 })]);
    expect(fetch.settled).toBe(true);
    const [first, second] = await done(fetch);
    expect(offsets(first)).toEqual([1, 2]);
    expect(first).toMatchObject({ error: undefined, highWatermark: 3, logStartOffset: 0 });
    expect(second).toMatchObject({ error: undefined, highWatermark: 0, batches: [] });
  });

  test("is woken by a high watermark, not by what is only appended", async () => {
    const fetch = fixture.fetchOnce([one({ partition: 1 }), one()], { maxWaitMs: 60_000 });
    fixture.cluster.log(2).autoSync = false;
    fixture.cluster.append(1, "a");
    await fixture.cluster.run(100);
    expect(fetch.settled).toBe(false);
    fixture.cluster.log(2).sync();
    await fixture.cluster.until(() => fetch.settled);
    const results = await done(fetch);
    expect(results.map(offsets)).toEqual([[], [0]]);
  });

  test("comes back empty when its time is over", async () => {
    const fetch = fixture.fetchOnce([one()], { maxWaitMs: 500 });
    await fixture.cluster.run(499);
    expect(fetch.settled).toBe(false);
    await fixture.cluster.run(2);
    expect(fetch.settled).toBe(true);
    expect(await done(fetch)).toMatchObject([{ error: undefined, highWatermark: 0 }]);
  });

  test("waits for minBytes over all its partitions, each batch once", async () => {
    await fill(1, 1_000);
    const fetch = fixture.fetchOnce([one(), one({ partition: 1 })], {
      minBytes: 3_000,
      maxWaitMs: 60_000,
    });
    expect(fetch.settled).toBe(false);
    await fill(1, 1_000, { partition: 1 });
    expect(fetch.settled).toBe(false);
    await fill(1, 1_000);
    await fixture.cluster.until(() => fetch.settled);
    expect((await done(fetch)).map(offsets)).toEqual([[0, 1], [0]]);
  });

  test("does not wait for more than its limits let in", async () => {
    await fill(2, 1_000);
    const fetch = fixture.fetchOnce([one({ maxBytes: 100 })], {
      minBytes: 5_000,
      maxWaitMs: 60_000,
    });
    expect(fetch.settled).toBe(true);
    expect((await done(fetch)).map(offsets)).toEqual([[0]]);
  });

  test("brings one batch whatever the limits, and then keeps to them (KIP-74)", async () => {
    await fill(3, 10_000);
    await fill(3, 10_000, { partition: 1 });
    const [first, second] = await done(
      fixture.fetchOnce([one({ maxBytes: 1 }), one({ partition: 1 })], { maxBytes: 1 }),
    );
    expect([offsets(first), offsets(second)]).toEqual([[0], []]);
    const both = await done(
      fixture.fetchOnce([one({ maxBytes: 15_000 }), one({ partition: 1, maxBytes: 1 })], {
        maxBytes: 1_000_000,
      }),
    );
    expect(both.map(offsets)).toEqual([[0], [0]]);
  });

  test("reads from disk too", async () => {
    await fill(3, 10);
    fixture.cluster.log(1).cold = true;
    const fetch = fixture.fetchOnce([one(), one({ partition: 1 })]);
    expect(fetch.settled).toBe(false);
    expect((await done(fetch)).map(offsets)).toEqual([[0, 1, 2], []]);
  });

  // kafkajs asks for the same offset again, and sarama for the next one, and so on.
  test.each([
    ["whose records are all gone", false, 0],
    ["that reaches over those it lost", true, 2],
  ])("goes on to a record behind a batch %s", async (_, keepsFirst, offset) => {
    await fill(6, 10);
    const log = fixture.cluster.log(1);
    const { crc32c } = fixture.ports.codecs;
    const dense = new DenseBatches({ crc32c, isReferenced: () => false });
    const [first, ...others] = log.batches.splice(0, 5) as [Batch, ...Batch[]];
    if (keepsFirst) dense.keep(first);
    else dense.remove(first.header);
    for (const { header } of others) dense.remove(header);
    log.batches.unshift(dense.finish() as Batch);
    // As if each lay in a segment of its own.
    const read = log.read.bind(log);
    log.read = (from, { upTo }) => read(from, { maxBytes: 1, upTo });
    expect((await done(fixture.fetchOnce([one({ offset })]))).map(offsets)).toEqual([[0, 5]]);
    expect((await done(fixture.fetchOnce([one({ offset: 5 })]))).map(offsets)).toEqual([[5]]);
  });

  // kafkajs would ask for the same offset again, without a pause.
  test("waits for a record where the log ends with a batch without any", async () => {
    await fill(2, 10);
    const log = fixture.cluster.log(1);
    const { crc32c } = fixture.ports.codecs;
    const dense = new DenseBatches({ crc32c, isReferenced: () => false });
    for (const { header } of log.batches.splice(0)) dense.remove(header);
    log.batches.push(dense.finish() as Batch);
    const fetch = fixture.fetchOnce([one()], { maxWaitMs: 500 });
    // kafka-go rewinds to offset 1 if this response is even a fraction of a ms early.
    await fixture.cluster.run(501);
    expect(fetch.settled).toBe(false);
    await fixture.cluster.run(10);
    expect(fetch.settled).toBe(true);
    expect((await done(fetch)).map(offsets)).toEqual([[0]]);
    const next = fixture.fetchOnce([one()], { maxWaitMs: 60_000 });
    await fill(1, 10);
    await fixture.cluster.until(() => next.settled);
    expect((await done(next)).map(offsets)).toEqual([[0, 2]]);
  });

  test.each([
    ["on disk", true],
    ["in memory", false],
  ])("brings no more than it may if every partition has a large batch %s", async (_, cold) => {
    for (const index of [0, 1]) {
      await fill(1, 10_000, { partition: index });
      fixture.cluster.log(1, index).cold = cold;
    }
    const ones = [one({ maxBytes: 1_000 }), one({ partition: 1, maxBytes: 1_000 })];
    const limits = { minBytes: 15_000, maxBytes: 15_000, maxWaitMs: 60_000 };
    expect((await done(fixture.fetchOnce(ones, limits))).map(offsets)).toEqual([[0], []]);
    // The one whose turn it is comes, also if the other is there sooner.
    fixture.cluster.log(1, 1).seek = () => fixture.ports.timers.sleep(10);
    const [second] = await done(fixture.fetchOnce(ones.toReversed(), limits));
    expect(offsets(second)).toEqual([0]);
  });

  // Each that begins at the start may ask for 50 MB, and a hundred do so at once after a failure.
  test("shares the memory for what is read from disk with the others", async () => {
    await fill(10, 1_000);
    const log = fixture.cluster.log(1);
    log.cold = true;
    log.seek = () => fixture.ports.timers.sleep(10);
    const memory = new AnswerMemory(fixture.ports.clock, () => [], 16_000);
    const countOf = async (fetch: DelayedFetch) => offsets((await done(fetch))[0]).length;
    const fetches = Array.from({ length: 6 }, () => fixture.fetchOnce([one()], { memory }));
    const counts = await Promise.all(fetches.map(countOf));
    expect(counts).toEqual([3, 2, 2, 1, 1, 1]);
    // Until the answers are counted among what clients have not read.
    expect(memory.freeBytes()).toBeLessThan(2_000);
    await fixture.cluster.run(100);
    expect(memory.freeBytes()).toBe(4_000);
    const cancelled = fixture.fetchOnce([one()], { memory });
    cancelled.cancel();
    await fixture.cluster.run(100);
    expect(memory.freeBytes()).toBe(4_000);
  });

  test("sends its client on if the log is closed while it reads from disk", async () => {
    await fill(1, 10);
    const log = fixture.cluster.log(1);
    log.cold = true;
    log.seek = () => Promise.reject(new OttlaError("CLOSED", "the log was closed"));
    expect(await done(fixture.fetchOnce([one()]))).toMatchObject([
      { error: { code: "NOT_LEADER_OR_FOLLOWER" }, batches: [] },
    ]);
  });

  test("sees what is committed while it reads from disk", async () => {
    await fill(1, 1_000);
    const log = fixture.cluster.log(1);
    log.cold = true;
    log.seek = () => fixture.ports.timers.sleep(1_000);
    const fetch = fixture.fetchOnce([one(), one({ partition: 1 })], {
      minBytes: 2_000,
      maxWaitMs: 60_000,
    });
    await fill(1, 1_000, { partition: 1 });
    await fixture.cluster.until(() => fetch.settled);
    expect((await done(fetch)).map(offsets)).toEqual([[0], [0]]);
  });

  test("names no log start above the high watermark of a leader that fell while it read", async () => {
    const { cluster } = fixture;
    await fill(1, 10);
    await fill(1, 10, { partition: 1 });
    const slow = cluster.log(1, 1);
    slow.cold = true;
    slow.seek = () => fixture.ports.timers.sleep(5_000);
    const fetch = fixture.fetchOnce([one(), one({ partition: 1 })], { maxWaitMs: 60_000 });
    await fixture.publish(
      image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }), partition()]),
    );
    cluster.append(2, "later");
    await cluster.until(() => cluster.leader(2)?.highWatermark === 2);
    const deleted = cluster.leader(2)?.deleteBefore(2, Number.POSITIVE_INFINITY);
    await cluster.member(2).memory.world.settle(Promise.resolve(deleted));
    expect([cluster.log(1).logStartOffset, fetch.settled]).toEqual([2, false]);
    const [fallen] = await done(fetch);
    expect(fallen).toMatchObject({ error: undefined, highWatermark: 1, logStartOffset: 1 });
  });

  test("is answered with what there is when it is cancelled", async () => {
    await fill(1, 10);
    const fetch = fixture.fetchOnce([one()], { minBytes: 1_000_000, maxWaitMs: 60_000 });
    fetch.cancel();
    expect((await done(fetch)).map(offsets)).toEqual([[0]]);
  });

  test("brings what it is reading when it is to wait for nothing more", async () => {
    await fill(1, 10);
    const limits = { minBytes: 1_000_000, maxWaitMs: 60_000 };
    const waiting = fixture.fetchOnce([one()], limits);
    waiting.finish();
    expect(waiting.settled).toBe(true);
    fixture.cluster.log(1).cold = true;
    const reading = fixture.fetchOnce([one()], limits);
    reading.finish();
    expect((await done(reading)).map(offsets)).toEqual([[0]]);
  });

  test("without partitions is answered at once", async () => {
    expect(fixture.fetchOnce([], { maxWaitMs: 60_000 }).settled).toBe(true);
  });

  test.each([{ maxWaitMs: -1 }, { minBytes: -1 }, { maxBytes: -1 }, { maxBytes: 0 }])(
    "does not wait with %j",
    async (limits) => {
      const fetch = fixture.fetchOnce([one()], limits);
      expect(fetch.settled).toBe(true);
      expect((await done(fetch)).map(offsets)).toEqual([[]]);
    },
  );

  test("keeps waiting if batches without records exceed its limits", async () => {
    await fill(6, 10);
    const log = fixture.cluster.log(1);
    const dense = new DenseBatches({
      crc32c: fixture.ports.codecs.crc32c,
      isReferenced: () => true,
    });
    const emptied = log.batches.splice(0).flatMap(({ header }) => dense.remove(header) ?? []);
    log.batches.push(...emptied, dense.finish() as Batch);
    const fetch = fixture.fetchOnce([one({ maxBytes: 150 })], { maxBytes: 150, maxWaitMs: 60_000 });
    await fixture.cluster.run(100);
    expect(fetch.settled).toBe(false);
    await fill(1, 10);
    await fixture.cluster.run(100);
    expect(fetch.settled).toBe(true);
    expect(offsets((await done(fetch))[0]).at(-1)).toBe(6);
  });
});

describe.each([
  ["in memory", false],
  ["on disk", true],
])("minBytes with records %s", (_, cold) => {
  /** The offsets of a response that comes without waiting; undefined if the fetch waits. */
  async function promptOffsets(
    ones: PartitionFetch[],
    limits: { minBytes: number; maxBytes?: number },
  ) {
    for (const index of [0, 1]) fixture.cluster.log(1, index).cold = cold;
    const fetch = fixture.fetchOnce(ones, { ...limits, maxWaitMs: 60_000 });
    await fixture.cluster.run(100);
    return fetch.settled ? (await done(fetch)).map(offsets) : undefined;
  }

  const both = (maxBytes: number) => [one({ maxBytes }), one({ partition: 1, maxBytes })];

  test("counts a backlog up to the partition's limit", async () => {
    await fill(5, 1_000);
    expect(await promptOffsets(both(2_500), { minBytes: 2_500 })).toEqual([[0, 1], []]);
    expect(await promptOffsets(both(2_500), { minBytes: 2_501 })).toBeUndefined();
  });

  test("adds up the backlogs of all partitions", async () => {
    await fill(5, 1_000);
    await fill(1, 1_000, { partition: 1 });
    expect(await promptOffsets(both(2_500), { minBytes: 3_500 })).toEqual([[0, 1], [0]]);
  });

  test("does not wait for more than the limit of the response", async () => {
    await fill(5, 1_000);
    const limits = { minBytes: 100_000, maxBytes: 2_500 };
    expect(await promptOffsets(both(100_000), limits)).toEqual([[0, 1], []]);
  });

  test("counts a partition that the first round of reads left out", async () => {
    await fill(1, 1_000);
    await fill(1, 1_000, { partition: 1 });
    const limits = { minBytes: 2_000, maxBytes: 10_000 };
    expect(await promptOffsets(both(10_000), limits)).toEqual([[0], [0]]);
  });

  test("does not wait at the end of an older segment", async () => {
    await fill(2, 10);
    const log = fixture.cluster.log(1);
    const read = log.read.bind(log);
    Object.assign(log, { segmentsCount: 2 });
    log.read = (from, { upTo }) => read(from, { maxBytes: 1, upTo });
    expect(await promptOffsets(both(2_500), { minBytes: 100_000 })).toEqual([[0], []]);
  });
});

describe("what is wrong is told at once, beside what is right", () => {
  async function errorsOf(...ones: PartitionFetch[]): Promise<(string | undefined)[]> {
    const fetch = fixture.fetchOnce([...ones, one()], { minBytes: 1_000_000, maxWaitMs: 60_000 });
    await fixture.cluster.run(0);
    expect(fetch.settled).toBe(true);
    const results = await done(fetch);
    expect(offsets(results.at(-1))).toEqual([0]);
    return results.slice(0, -1).map(({ error }) => error?.code);
  }

  beforeEach(() => fill(1, 10));

  test("names, offsets and epochs that are none", async () => {
    const errors = await errorsOf(
      one({ topic: "nobody" }),
      one({ partition: 2 }),
      one({ offset: 2 }),
      one({ offset: -1 }),
      one({ currentLeaderEpoch: 0 }),
      one({ currentLeaderEpoch: 2 }),
    );
    expect(errors).toEqual([
      "UNKNOWN_TOPIC_OR_PARTITION",
      "UNKNOWN_TOPIC_OR_PARTITION",
      "OFFSET_OUT_OF_RANGE",
      "OFFSET_OUT_OF_RANGE",
      "FENCED_LEADER_EPOCH",
      "UNKNOWN_LEADER_EPOCH",
    ]);
  });

  test("a leader that cannot tell whether it still is one does not know where the log ends", async () => {
    fixture.passed = Promise.resolve(false);
    const errors = await errorsOf(one({ offset: 2 }), one({ offset: -1 }));
    expect(errors).toEqual(["NOT_LEADER_OR_FOLLOWER", "OFFSET_OUT_OF_RANGE"]);
  });

  test("nor does one that learns of its successor by asking", async () => {
    const fetch = fixture.fetchOnce([one({ offset: 2 })]);
    await fixture.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
    expect(await done(fetch)).toMatchObject([{ error: { code: "NOT_LEADER_OR_FOLLOWER" } }]);
  });

  test("offsets beyond 2^53 are out of range", async () => {
    const errors = await errorsOf(one({ offset: 2 ** 63 }), one({ offset: -(2 ** 63) }));
    expect(errors).toEqual(["OFFSET_OUT_OF_RANGE", "OFFSET_OUT_OF_RANGE"]);
  });

  test("an offset past the end diverges if the leader knows the last fetched epoch", async () => {
    const [known, unknown] = await done(
      fixture.fetchOnce([
        one({ offset: 5, lastFetchedEpoch: 1 }),
        one({ offset: 5, lastFetchedEpoch: 2 }),
      ]),
    );
    expect(known).toMatchObject({ error: undefined, diverging: { epoch: 1, endOffset: 1 } });
    expect(unknown?.error?.code).toBe("OFFSET_OUT_OF_RANGE");
  });

  test("another history of the client's log (KIP-595)", async () => {
    const fetch = fixture.fetchOnce(
      [
        one({ offset: 1, lastFetchedEpoch: 1 }),
        one({ offset: 1, lastFetchedEpoch: 2 }),
        one({ offset: 1, lastFetchedEpoch: 0 }),
      ],
      { maxWaitMs: 60_000 },
    );
    const [same, newer, older] = await done(fetch);
    expect(same).toMatchObject({ error: undefined, diverging: undefined });
    expect(newer?.diverging).toEqual({ epoch: 1, endOffset: 1 });
    expect(older?.diverging).toEqual({ epoch: 0, endOffset: 0 });
  });

  test("a leader that moves while the fetch waits, and who leads then", async () => {
    const fetch = fixture.fetchOnce([one({ offset: 1 })], { maxWaitMs: 60_000 });
    await fixture.publish(
      image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }), partition()]),
    );
    await fixture.cluster.until(() => fetch.settled);
    expect(await done(fetch)).toMatchObject([
      { error: { code: "NOT_LEADER_OR_FOLLOWER" }, leader: { brokerId: 2, leaderEpoch: 2 } },
    ]);
  });
});

test("a fetch reads 8 MiB of backlogs, and more only for minBytes or from partitions near their end", async () => {
  fixture = await BrokerFixture.start(image([partition(), partition(), partition()]));
  for (const [index, sizeBytes] of [1e9, 1e9, 100].entries()) {
    await fill(1, 10, { partition: index });
    fixture.cluster.log(1, index).cold = true;
    Object.defineProperty(fixture.cluster.log(1, index), "sizeBytes", { value: sizeBytes });
  }
  const fetched = async (order: number[], minBytes: number) => {
    const ones = order.map((index) => one({ partition: index, maxBytes: 8 * 1024 * 1024 }));
    return (await done(fixture.fetchOnce(ones, { maxBytes: 50e6, minBytes }))).map(offsets);
  };
  expect(await fetched([0, 1, 2], 1)).toEqual([[0], [], [0]]);
  expect(await fetched([1, 0, 2], 1)).toEqual([[0], [], [0]]);
  expect(await fetched([0, 1, 2], 200)).toEqual([[0], [0], [0]]);
});
