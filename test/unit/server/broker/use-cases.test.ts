import { describe, expect, test } from "vitest";
import { groupsConfig } from "../../../../src/core/config/groups-config.ts";
import { OttlaError } from "../../../../src/core/model/errors.ts";
import { newInternalTopic } from "../../../../src/server/coordinator/new-internal-topic.ts";
import { deleteRecordsOf } from "../../../../src/server/operations/admin/delete-records.ts";
import {
  describeLogDirectories,
  describeProducersOf,
} from "../../../../src/server/operations/admin/descriptions.ts";
import { listOffset } from "../../../../src/server/operations/fetch/offset-lookup.ts";
import { ProducerIds } from "../../../../src/server/operations/produce/producer-ids.ts";
import { Topics } from "../../../../src/server/operations/topics.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { groupImage } from "../coordinator/group-cluster.ts";
import { image, partition, TOPIC } from "../replication/cluster-image.ts";
import { BrokerFixture } from "./broker-fixture.ts";

describe("descriptions", () => {
  test("of the producers that the leader remembers", async () => {
    const fixture = await BrokerFixture.start(image([partition()]));
    const given = { producerId: 7, producerEpoch: 2, baseSequence: 0, records: 3, timestamp: 90 };
    await fixture.produce(fixture.batch("a", given));
    expect(describeProducersOf(fixture.partitions, TOPIC, 0)).toEqual({
      error: undefined,
      producers: [
        {
          producerId: 7,
          producerEpoch: 2,
          lastSequence: 2,
          lastTimestamp: 90,
          coordinatorEpoch: -1,
          currentTxnStartOffset: -1,
        },
      ],
    });
    expect(describeProducersOf(fixture.partitions, TOPIC, 1)).toMatchObject({
      error: { code: "UNKNOWN_TOPIC_OR_PARTITION" },
      producers: [],
    });
  });

  test("of producers are given by a follower too", async () => {
    const fixture = await BrokerFixture.start(image([partition({ leader: 2 })]));
    expect(describeProducersOf(fixture.partitions, TOPIC, 0)).toEqual({
      error: undefined,
      producers: [],
    });
  });

  test("of what lies in which directory", async () => {
    const fixture = await BrokerFixture.start(image([partition(), partition()]));
    await fixture.produce(fixture.batch("a"));
    const { manager } = fixture.cluster.member(1);
    const logs = {
      offlineDirectories: ["/second"],
      pathOf: ({ partition: index }: { readonly partition: number }) =>
        index === 0 ? "/first" : "/second",
      spaces: async () => [{ directory: "/first", freeBytes: 7, reserveBytes: 2, totalBytes: 8 }],
    };
    const [first, second] = await describeLogDirectories(logs, manager);
    const sizeBytes = fixture.cluster.log(1).sizeBytes;
    expect(first).toEqual({
      path: "/first",
      replicas: [{ topic: TOPIC, partition: 0, sizeBytes, offsetLag: 0 }],
      totalBytes: 8,
      usableBytes: 5,
    });
    expect(second).toMatchObject({ usableBytes: -1, replicas: [], offline: true });
  });
});

describe("offsets", () => {
  test("earliest, latest, by time", async () => {
    const fixture = await BrokerFixture.start(image([partition()]));
    await fixture.produce(fixture.batch("a", { timestamp: 100 }));
    await fixture.produce(fixture.batch("b", { timestamp: 200 }));
    const at = async (timestamp: number): Promise<unknown> => {
      const { error, offset } = await listOffset(fixture.partitions, {
        topic: TOPIC,
        partition: 0,
        timestamp,
      });
      return error?.code ?? offset;
    };
    expect(await at(-2)).toBe(0);
    expect(await at(-1)).toBe(2);
    expect(await at(150)).toBe(1);
    expect(await at(300)).toBe(-1);
    // Java's Long.MAX_VALUE.
    expect(await at(2 ** 63)).toBe(-1);
    expect([await at(-4), await at(-5), await at(-6)]).toEqual([0, -1, -1]);
    expect(await at(-7)).toBe("INVALID_REQUEST");
  });

  test("a new leader does not say what is latest before it has caught up", async () => {
    // Else a consumer that had read further under the old leader would see the end move back.
    const fixture = await BrokerFixture.start(image([partition({ leader: 2 })]));
    fixture.cluster.append(2, "a");
    fixture.cluster.log(3).autoSync = false;
    await fixture.cluster.until(() => fixture.cluster.log(1).durableEndOffset === 1);
    await fixture.publish(image([partition({ leaderEpoch: 2, partitionEpoch: 2 })]));
    const latest = { topic: TOPIC, partition: 0, timestamp: -1 };
    expect((await listOffset(fixture.partitions, latest)).error?.code).toBe("OFFSET_NOT_AVAILABLE");
    // Nor does it delete "all" up to what it knows, or call an offset that was served out of range.
    for (const beforeOffset of [-1, 1]) {
      const item = { topic: TOPIC, partition: 0, beforeOffset };
      const removed = await deleteRecordsOf(fixture.ports, fixture, item, 1_000);
      expect(removed.error?.code).toBe("OFFSET_NOT_AVAILABLE");
    }
    fixture.cluster.log(3).sync();
    await fixture.cluster.until(() => fixture.cluster.leader(1)?.highWatermark === 1);
    expect((await listOffset(fixture.partitions, latest)).offset).toBe(1);
  });

  test("delete-records raises the start, never above the high watermark", async () => {
    const fixture = await BrokerFixture.start(image([partition()]));
    for (const text of ["a", "b", "c"]) await fixture.produce(fixture.batch(text));
    const { world } = fixture.cluster.member(1).memory;
    const remove = (beforeOffset: number) =>
      world.settle(
        deleteRecordsOf(
          fixture.ports,
          fixture,
          { topic: TOPIC, partition: 0, beforeOffset },
          1_000,
        ),
      );
    expect(await remove(2)).toMatchObject({ error: undefined, lowWatermark: 2 });
    expect((await remove(4)).error?.code).toBe("OFFSET_OUT_OF_RANGE");
    expect((await remove(-2)).error?.code).toBe("OFFSET_OUT_OF_RANGE");
    expect(await remove(-1)).toMatchObject({ lowWatermark: 3 });
  });

  test.each([
    [["compact"], "POLICY_VIOLATION", 0],
    [["compact", "delete"], undefined, 1],
    [[], undefined, 1],
  ] as const)(
    "delete-records with cleanup.policy %j answers %s",
    async (cleanupPolicy, code, start) => {
      const fixture = await BrokerFixture.start(image([partition()]), { cleanupPolicy });
      fixture.cluster.append(1, "a");
      await fixture.cluster.until(() => fixture.cluster.leader(1)?.highWatermark === 1);
      const item = { topic: TOPIC, partition: 0, beforeOffset: -1 };
      const removed = deleteRecordsOf(fixture.ports, fixture, item, 1_000);
      const { error } = await fixture.cluster.member(1).memory.world.settle(removed);
      expect(error?.code).toBe(code);
      expect(fixture.cluster.log(1).logStartOffset).toBe(start);
    },
  );

  test("delete-records leaves what groups have committed alone", async () => {
    // The next coordinator would read the log from where it then begins.
    const fixture = await BrokerFixture.start(groupImage());
    const item = { topic: "__consumer_offsets", partition: 0, beforeOffset: -1 };
    const removed = deleteRecordsOf(fixture.ports, fixture, item, 1_000);
    const { error } = await fixture.cluster.member(1).memory.world.settle(removed);
    expect(error?.code).toBe("INVALID_TOPIC_EXCEPTION");
  });
});

describe("producer ids", () => {
  test("come from blocks, each once; the next block is fetched before the last id is gone", async () => {
    let blocks = 0;
    const ids = new ProducerIds(async () => ({ start: 100 * blocks++, count: 100 }));
    const given = new Set<number>();
    for (let index = 0; index < 95; index++) given.add((await ids.init()).producerId);
    expect(blocks).toBe(2);
    const rest = await Promise.all(Array.from({ length: 205 }, () => ids.init()));
    for (const { producerId } of rest) given.add(producerId);
    expect(given.size).toBe(300);
  });

  test("a failed allocation is told to those who need it, and tried again", async () => {
    let fails = true;
    const ids = new ProducerIds(async () => {
      if (fails) throw new OttlaError("NO_QUORUM", "no controller");
      return { start: 0, count: 10 };
    });
    await expect(ids.init()).rejects.toMatchObject({ code: "NO_QUORUM" });
    fails = false;
    expect(await ids.init()).toEqual({ producerId: 0, producerEpoch: 0 });
  });
});

describe("topics", () => {
  const known = image([partition()]);
  const nothing = image([], { topics: new Map(), topicIds: new Map() });

  function topics(
    options: {
      autoCreate?: boolean;
      isCurrent?: boolean;
      error?: "INVALID_TOPIC_EXCEPTION";
      /** Controllers that fall over the first requests. */
      falls?: number;
    } = {},
  ) {
    const memory = createMemoryPorts({ auto: false });
    let current = nothing;
    const asked: string[] = [];
    let fallsCount = options.falls ?? 0;
    let requestsCount = 0;
    const found = new Topics(memory.ports, {
      image: () => current,
      isCurrent: () => options.isCurrent ?? true,
      autoCreate: options.autoCreate ?? true,
      newInternalTopic: (name) => newInternalTopic(name, groupsConfig(new Map())),
      timeoutMs: 1_000,
      createTopics: async ({ topics: wanted }) => {
        requestsCount++;
        if (fallsCount-- > 0) throw new OttlaError("REQUEST_TIMED_OUT", "its term ended");
        asked.push(...wanted.map(({ name }) => name));
        const error = options.error === undefined ? null : { code: options.error, message: "no" };
        return {
          topics: wanted.map(({ name }) => ({
            name,
            error,
            topicId: "topic-id",
            partitionsCount: 1,
            replicationFactor: 3,
          })),
        };
      },
    });
    return {
      memory,
      asked,
      found,
      requestsCount: () => requestsCount,
      publish: () => {
        current = known;
        found.onMetadata();
      },
    };
  }

  test("a missing topic is created once for all who ask, and told once it is known here", async () => {
    const { memory, asked, found, publish } = topics();
    const both = Promise.all([found.find([TOPIC], true), found.find([TOPIC], true)]);
    await memory.world.runFor(10);
    publish();
    const [first, second] = await memory.world.settle(both);
    expect(first?.[0]).toBe(known.topics.get("topic-id"));
    expect(second?.[0]).toBe(first?.[0]);
    expect(asked).toEqual([TOPIC]);
  });

  test("many that are missing are one request, and a name that cannot be one holds none up", async () => {
    const { memory, asked, found, publish, requestsCount } = topics();
    const names = [TOPIC, ...Array.from({ length: 499 }, (_, index) => `t${index}`)];
    const waiting = found.find([...names, TOPIC, "x".repeat(10_000)], true);
    await memory.world.runFor(10);
    publish();
    expect((await memory.world.settle(waiting))[0]).toBe(known.topics.get("topic-id"));
    expect(asked.slice(0, 500)).toEqual(names);
    expect(requestsCount()).toBe(2);
  });

  test("a controller that falls meanwhile costs nobody the topic", async () => {
    const { memory, found, publish } = topics({ falls: 2 });
    const waiting = found.find([TOPIC], true);
    await memory.world.runFor(10);
    publish();
    expect((await memory.world.settle(waiting))[0]).toBe(known.topics.get("topic-id"));
  });

  test("only if both the caller and auto.create.topics.enable allow it", async () => {
    const refused = [{ name: TOPIC, code: "UNKNOWN_TOPIC_OR_PARTITION" }];
    expect(await topics().found.find([TOPIC], false)).toMatchObject(refused);
    expect(await topics({ autoCreate: false }).found.find([TOPIC], true)).toMatchObject(refused);
  });

  // The metadata that a broker has from before its start may lack what is there.
  test("a broker that starts denies none", async () => {
    const starting = topics({ isCurrent: false });
    expect(await starting.found.find([TOPIC], false)).toMatchObject([
      { name: TOPIC, code: "LEADER_NOT_AVAILABLE" },
    ]);
  });

  test("the controller's refusal, and metadata that does not come, are told", async () => {
    const refused = topics({ error: "INVALID_TOPIC_EXCEPTION" });
    expect(await refused.found.find(["."], true)).toMatchObject([
      { code: "INVALID_TOPIC_EXCEPTION" },
    ]);
    const late = topics();
    const waiting = late.found.find([TOPIC], true);
    expect(await late.memory.world.settle(waiting)).toMatchObject([
      { code: "LEADER_NOT_AVAILABLE" },
    ]);
  });
});
