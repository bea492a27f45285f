/** Consumers that read from a replica near them (KIP-392). */
import { describe, expect, test } from "vitest";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import type { PartitionState } from "../../../../src/core/metadata/records.ts";
import type {
  PartitionFetch,
  StreamedPartition,
} from "../../../../src/server/operations/fetch/fetch-api.ts";
import {
  leaderEpochEnd,
  listOffset,
} from "../../../../src/server/operations/fetch/offset-lookup.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";

const FOLLOWED = { leader: 2, leaderEpoch: 1 };

/** Broker 1 in rack a, 2 and 3 in rack b; the fixture is broker 1's. */
function racks(state: Partial<PartitionState> = {}): MetadataImage {
  const plain = image([partition(state)]);
  const brokers = [...plain.brokers.values()].map((broker) => ({
    ...broker,
    rack: broker.id === 1 ? "a" : "b",
  }));
  return { ...plain, brokers: new Map(brokers.map((broker) => [broker.id, broker])) };
}

function one(change: Partial<PartitionFetch> = {}): PartitionFetch {
  const unknown = { currentLeaderEpoch: -1, lastFetchedEpoch: -1 };
  return { topic: TOPIC, partition: 0, offset: 0, ...unknown, maxBytes: 1_000_000, ...change };
}

async function ask(
  fixture: BrokerFixture,
  change: Partial<PartitionFetch> = {},
  clientRack?: string,
) {
  const fetch = fixture.fetchOnce([one(change)], { clientRack, maxWaitMs: 100 });
  const [result] = await fixture.cluster.member(1).memory.world.settle(fetch.done);
  if (result === undefined) throw new Error("one result for one partition");
  const { error, highWatermark, preferredReadReplica, batches } = result;
  const offsets = batches.map(({ header }) => header.baseOffset);
  return { code: error?.code, highWatermark, preferredReadReplica, offsets };
}

describe("a leader", () => {
  test("names a replica in the client's rack, and sends nothing", async () => {
    const fixture = await BrokerFixture.start(racks());
    await fixture.produce(fixture.batch("a"));
    expect(await ask(fixture, {}, "b")).toEqual({
      code: undefined,
      highWatermark: 1,
      preferredReadReplica: 2,
      offsets: [],
    });
  });

  test("serves who is in its own rack, in none, or in one without a replica", async () => {
    const fixture = await BrokerFixture.start(racks());
    await fixture.produce(fixture.batch("a"));
    for (const rack of ["a", "", "elsewhere", undefined]) {
      expect(await ask(fixture, {}, rack)).toMatchObject({
        preferredReadReplica: -1,
        offsets: [0],
      });
    }
  });

  test("names nobody who is out of sync, fenced, or lacks what is asked for", async () => {
    const fixture = await BrokerFixture.start(racks());
    fixture.cluster.log(2).autoSync = false;
    fixture.cluster.append(1, "a");
    await fixture.cluster.until(() => fixture.cluster.log(3).durableEndOffset === 1);
    await fixture.cluster.run(20);
    expect(await ask(fixture, { offset: 1 }, "b")).toMatchObject({ preferredReadReplica: 3 });
    await fixture.publish(racks({ isr: [1, 2], partitionEpoch: 2 }));
    expect(await ask(fixture, { offset: 1 }, "b")).toMatchObject({ preferredReadReplica: -1 });
    const next = racks({ partitionEpoch: 3 });
    const brokers = new Map(next.brokers);
    for (const id of [2, 3]) {
      const broker = brokers.get(id);
      if (broker !== undefined) brokers.set(id, { ...broker, fenced: id === 3 });
    }
    await fixture.publish({ ...next, brokers });
    expect(await ask(fixture, { offset: 1 }, "b")).toMatchObject({ preferredReadReplica: -1 });
    expect(await ask(fixture, { offset: 0 }, "b")).toMatchObject({ preferredReadReplica: 2 });
  });
});

/** The partition belongs to a default dead-letter topic. */
async function askForLetters(state: Partial<PartitionState>, clientRack: string) {
  const name = "__dead-letters.mail";
  const plain = racks(state);
  const topic = { ...plain.topics.get(TOPIC_ID), name };
  const topics = { topics: new Map([[TOPIC_ID, topic]]), topicIds: new Map([[name, TOPIC_ID]]) };
  return ask(await BrokerFixture.start({ ...plain, ...topics }), { topic: name }, clientRack);
}

test("only the leader serves a default dead-letter topic", async () => {
  expect(await askForLetters({}, "b")).toMatchObject({ code: undefined, preferredReadReplica: -1 });
  expect(await askForLetters(FOLLOWED, "a")).toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
});

describe("a follower", () => {
  test("serves up to the high watermark that it knows, and no further", async () => {
    const fixture = await BrokerFixture.start(racks(FOLLOWED));
    fixture.cluster.append(2, "a");
    await fixture.cluster.until(() => fixture.cluster.leader(2)?.highWatermark === 1);
    await fixture.cluster.run(100);
    fixture.cluster.log(3).autoSync = false;
    fixture.cluster.append(2, "b");
    await fixture.cluster.until(() => fixture.cluster.log(1).durableEndOffset === 2);
    await fixture.cluster.run(100);
    expect(await ask(fixture, {}, "a")).toMatchObject({ highWatermark: 1, offsets: [0] });
    expect(await ask(fixture, { offset: 1 }, "a")).toMatchObject({ code: undefined, offsets: [] });
    fixture.cluster.log(3).sync();
    await fixture.cluster.run(100);
    expect(await ask(fixture, { offset: 1 }, "a")).toMatchObject({
      highWatermark: 2,
      offsets: [1],
    });
  });

  test("is not read by clients that know nothing of it", async () => {
    const fixture = await BrokerFixture.start(racks(FOLLOWED));
    expect(await ask(fixture)).toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
  });

  test.each([
    [0, "FENCED_LEADER_EPOCH"],
    [1, "NOT_LEADER_OR_FOLLOWER"],
    [2, "UNKNOWN_LEADER_EPOCH"],
  ])("answers a lookup in leader epoch %i with %s", async (currentLeaderEpoch, code) => {
    const { partitions } = await BrokerFixture.start(racks(FOLLOWED));
    const item = { topic: TOPIC, partition: 0, currentLeaderEpoch };
    expect((await listOffset(partitions, { timestamp: -1, ...item })).error?.code).toBe(code);
    expect(leaderEpochEnd(partitions, { leaderEpoch: 0, ...item }).error?.code).toBe(code);
  });

  test("wakes a fetch that waits, by the high watermark alone", async () => {
    const fixture = await BrokerFixture.start(racks(FOLLOWED));
    const fetch = fixture.fetchOnce([one()], { clientRack: "a", maxWaitMs: 60_000 });
    fixture.cluster.log(3).autoSync = false;
    fixture.cluster.append(2, "a");
    await fixture.cluster.until(() => fixture.cluster.log(1).durableEndOffset === 1);
    await fixture.cluster.run(200);
    expect(fetch.settled).toBe(false);
    fixture.cluster.log(3).sync();
    await fixture.cluster.until(() => fetch.settled);
  });

  test("leaves it to the leader what an offset means that it does not have", async () => {
    const fixture = await BrokerFixture.start(racks(FOLLOWED));
    fixture.cluster.append(2, "a");
    await fixture.cluster.run(200);
    const code = "OFFSET_NOT_AVAILABLE";
    expect(await ask(fixture, { offset: 9 }, "a")).toMatchObject({ code });
    expect(await ask(fixture, { offset: 1, lastFetchedEpoch: 3 }, "a")).toMatchObject({ code });
    expect(await ask(fixture, { offset: 1, lastFetchedEpoch: 1 }, "a")).toMatchObject({
      code: undefined,
    });
    expect(await ask(fixture, { currentLeaderEpoch: 4 }, "a")).toMatchObject({
      code: "UNKNOWN_LEADER_EPOCH",
    });
  });

  test("ends a fetch that waits when the partition has a new leader", async () => {
    const fixture = await BrokerFixture.start(racks(FOLLOWED));
    const fetch = fixture.fetchOnce([one()], { clientRack: "a", maxWaitMs: 60_000 });
    await fixture.publish(racks({ leader: 3, leaderEpoch: 2, partitionEpoch: 2 }));
    await fixture.cluster.until(() => fetch.settled);
    const [result] = await fetch.done;
    expect(result?.error?.code).toBe("NOT_LEADER_OR_FOLLOWER");
  });
});

describe("an open fetch", () => {
  function open(fixture: BrokerFixture) {
    const fetched: StreamedPartition[] = [];
    const session = fixture.openFetch((responses) => {
      fetched.push(...responses);
    });
    session.credit(1_000_000);
    return { fetched, session };
  }

  test("ends where the leader knows of a nearer replica", async () => {
    const fixture = await BrokerFixture.start(racks());
    const { fetched, session } = open(fixture);
    session.start({ ...one(), handle: 1, clientRack: "b" });
    await fixture.cluster.until(() => fetched.length > 0);
    expect(fetched).toMatchObject([{ handle: 1, error: undefined, preferredReadReplica: 2 }]);
    await fixture.produce(fixture.batch("a"));
    await fixture.cluster.run(100);
    expect(fetched).toHaveLength(1);
  });

  test("reads on at a follower that gets another leader", async () => {
    const fixture = await BrokerFixture.start(racks(FOLLOWED));
    const { fetched, session } = open(fixture);
    session.start({ ...one(), handle: 1, clientRack: "a" });
    fixture.cluster.append(2, "a");
    const served = () =>
      fetched.flatMap(({ batches }) => batches.map(({ header }) => header.baseOffset));
    await fixture.cluster.until(() => served().length === 1);
    await fixture.publish(racks({ leader: 3, leaderEpoch: 2, partitionEpoch: 2 }));
    fixture.cluster.append(3, "b");
    await fixture.cluster.until(() => served().length === 2);
    expect(served()).toEqual([0, 1]);
    expect(fetched.every(({ error }) => error === undefined)).toBe(true);
  });
});
