/** What the default retention does to the records that a consumer group has not read, on virtual time. */
import { expect, test } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const DAY_MS = 86_400_000;
const topic = "orders";

/** The group has read one record and stopped. */
function withStoppedGroup(
  configs: object,
  run: (sim: Simulation) => Promise<void>,
  options = {},
  shape = {},
) {
  const topics = [{ name: topic, partitions: 1, configs }];
  const cluster = { brokers: 1, topics, checkDeterminism: false, maxVirtualMs: 9_000_000 };
  return simulate({ ...cluster, ...shape }, async (sim) => {
    // The broker has learned that no group reads the topic.
    await new Admin(sim.clientOptions).listGroupOffsets("billing");
    await sim.runFor(12_000);
    await add(sim, "read");
    const consumer = new Consumer({ ...sim.clientOptions, groupId: "billing", ...options });
    await consumer.subscribe({ topics: [topic] });
    await new Promise((eachMessage) => void consumer.run({ eachMessage }));
    await consumer.close();
    await run(sim);
  });
}

function add(sim: Simulation, value: string): Promise<unknown> {
  return new Producer(sim.clientOptions).send({ topic, value });
}

async function storedAfter(sim: Simulation, days: number): Promise<string[]> {
  await sim.skip(days * DAY_MS);
  await sim.runFor(320_000);
  return (await sim.records(topic)).map(({ value }) => String(value));
}

test.each(["classic", "consumer"])(
  "unread records of a %s group stay 30 days longer",
  async (groupProtocol) => {
    const run = async (sim: Simulation): Promise<void> => {
      await add(sim, "unread");
      expect(await storedAfter(sim, 36)).toContain("unread");
      expect(await storedAfter(sim, 2)).toEqual([]);
    };
    await withStoppedGroup({}, run, { groupProtocol });
  },
);

test("a broker that cannot reach the coordinator does not trust its answer from before the group began", async () => {
  const properties = { "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1 };
  const run = async (sim: Simulation): Promise<void> => {
    await add(sim, "unread");
    await sim.killBroker(sim.leaderOf("__consumer_offsets"));
    await sim.runFor(10_000);
    expect(await storedAfter(sim, 8)).toContain("unread");
  };
  await withStoppedGroup({}, run, {}, { brokers: 3, properties });
});

test.each(["classic", "consumer"])(
  "a %s group that has committed nothing holds its topic, until its offsets are deleted",
  async (groupProtocol) => {
    await withStoppedGroup({}, async (sim) => {
      const admin = new Admin(sim.clientOptions);
      await admin.createTopics([{ name: "quiet", partitions: 1 }]);
      const options = { groupId: "audit", groupProtocol, enableAutoCommit: false };
      const consumer = new Consumer({ ...sim.clientOptions, ...options });
      await consumer.subscribe({ topics: ["quiet"] });
      void consumer.run({ eachMessage: async () => undefined });
      await sim.runFor(10_000);
      await consumer.close();
      await new Producer(sim.clientOptions).send({ topic: "quiet", value: "unread" });
      await sim.stopBroker(1);
      await sim.startBroker(1);
      await storedAfter(sim, 30);
      await sim.runFor(320_000);
      expect(await sim.records("quiet")).toHaveLength(1);
      await admin.deleteGroupOffsets("audit", [{ topic: "quiet", partition: 0 }]);
      await sim.runFor(640_000);
      expect(await sim.records("quiet")).toEqual([]);
    });
  },
);

test.each(["classic", "consumer"])(
  "a quiet topic is held for 37 days after a %s group has left it",
  async (groupProtocol) => {
    const run = async (sim: Simulation): Promise<void> => {
      await new Admin(sim.clientOptions).createTopics([{ name: "other" }]);
      await storedAfter(sim, 30);
      const consumer = new Consumer({ ...sim.clientOptions, groupId: "billing", groupProtocol });
      await consumer.subscribe({ topics: ["other"] });
      void consumer.run({ eachMessage: async () => undefined });
      await sim.runFor(10_000);
      await add(sim, "unread");
      expect(await storedAfter(sim, 30)).toEqual(["unread"]);
      await add(sim, "too late");
      await storedAfter(sim, 8);
      expect(await storedAfter(sim, 0)).toEqual([]);
    };
    await withStoppedGroup({}, run, { groupProtocol });
  },
);

test("records that the group has read expire as usual", async () => {
  await withStoppedGroup({}, async (sim) => expect(await storedAfter(sim, 8)).toEqual([]));
});

test("a group that stays away holds no later records", async () => {
  await withStoppedGroup({}, async (sim) => {
    await storedAfter(sim, 30);
    await add(sim, "unread");
    expect(await storedAfter(sim, 8)).toEqual([]);
  });
});

test.each([
  ["a retention that was set", { "retention.ms": 7 * DAY_MS }],
  ["an exclusion", { "share.retention.hold.excluded.groups": "billing" }],
])("%s wins", async (_, configs) => {
  await withStoppedGroup(configs, async (sim) => {
    await add(sim, "unread");
    expect(await storedAfter(sim, 8)).toEqual([]);
  });
});
