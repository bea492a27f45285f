/** What retention does to jobs and dead letters while nobody works on them, on virtual time. */
import { expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const DAY_MS = 86_400_000;
const properties = { "log.retention.check.interval.ms": 1_000 };

function withTopic(configs: object, run: (sim: Simulation) => Promise<void>, more = {}) {
  const topics = [{ name: "jobs", partitions: 1, configs }];
  const options = { brokers: 3, topics, checkDeterminism: false, maxVirtualMs: 2_000_000 };
  return simulate({ ...options, properties: { ...properties, ...more } }, run);
}

async function add(sim: Simulation, ...values: string[]): Promise<void> {
  const producer = new Producer(sim.clientOptions);
  for (const value of values) await producer.send({ topic: "jobs", value });
  await producer.close();
}

/** Runs a worker until it has had `count` jobs, and rejects those named "bad". */
async function work(sim: Simulation, count: number, options = {}): Promise<string[]> {
  const seen: string[] = [];
  const queue = new QueueConsumer({
    ...sim.clientOptions,
    groupId: "mail",
    topics: ["jobs"],
    ...options,
  });
  void queue.run({
    eachMessage: async ({ reject, value }) => {
      if (String(value) === "bad") await reject("invalid");
      seen.push(String(value));
    },
  });
  await sim.until(() => seen.length >= count);
  await queue.close();
  await sim.runFor(12_000);
  return seen;
}

async function pass(sim: Simulation, days: number): Promise<void> {
  await sim.skip(days * DAY_MS);
  await sim.runFor(20_000);
}

async function stored(sim: Simulation, topic = "jobs"): Promise<string[]> {
  return (await sim.records(topic)).map(({ value }) => String(value));
}

async function reasons(sim: Simulation): Promise<string[]> {
  const { problems } = await new QueueAdmin(sim.clientOptions).describe("mail");
  return problems.map(({ reason }) => reason);
}

test("the default retention waits for the jobs, and the queue is named before it would have ended", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "done");
    await work(sim, 1);
    await add(sim, "waits");
    await pass(sim, 5);
    expect(await reasons(sim)).toEqual(["no-workers"]);
    await pass(sim, 1);
    expect(await reasons(sim)).toEqual(["no-workers", "topic-growing"]);
    await pass(sim, 400);
    expect(await new Admin(sim.clientOptions).describeRetentionHolds(["jobs"])).toMatchObject([
      { groupId: "mail", isUnlimited: true, startOffsets: [1] },
    ]);
    expect(await work(sim, 1)).toEqual(["waits"]);
    expect(await stored(sim)).toEqual([]);
  });
});

test("a broker that starts after two months deletes no job while the queue's coordinator is away", async () => {
  const single = { "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1 };
  await withTopic(
    {},
    async (sim) => {
      await add(sim, "done");
      await work(sim, 1);
      await add(sim, "waits");
      const coordinator = sim.leaderOf("__consumer_offsets");
      for (const id of sim.brokerIds) await sim.killBroker(id);
      await sim.skip(60 * DAY_MS);
      const others = sim.brokerIds.filter((id) => id !== coordinator);
      await Promise.all(others.map((id) => sim.startBroker(id)));
      await sim.runFor(30_000);
      await pass(sim, 1);
      await sim.startBroker(coordinator);
      expect(await work(sim, 1)).toEqual(["waits"]);
    },
    single,
  );
});

test.each([
  ["the topic", { "retention.ms": 7 * DAY_MS }, {}],
  ["the brokers", {}, { "log.retention.hours": 168 }],
])("a retention that is set on %s wins after the hold", async (_, configs, more) => {
  await withTopic(
    configs,
    async (sim) => {
      await add(sim, "done");
      await work(sim, 1);
      await add(sim, "waits");
      await pass(sim, 13);
      expect(await reasons(sim)).toEqual(["no-workers", "near-retention"]);
      expect(await stored(sim)).toContain("waits");
      await pass(sim, 2);
      expect(await stored(sim)).toEqual([]);
    },
    more,
  );
});

test("a hold of 0 does not let the default retention remove a job", async () => {
  await withTopic({}, async (sim) => {
    await new Admin(sim.clientOptions).alterGroupConfigs("mail", { "share.retention.hold.ms": 0 });
    await add(sim, "done");
    await work(sim, 1);
    await add(sim, "waits");
    await pass(sim, 30);
    expect(await work(sim, 1)).toEqual(["waits"]);
  });
});

test("the topic's owner ends an unlimited hold", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "done");
    await work(sim, 1);
    await add(sim, "waits");
    await pass(sim, 8);
    await new Admin(sim.clientOptions).endRetentionHold("jobs", "mail");
    await sim.runFor(20_000);
    expect(await stored(sim)).toEqual([]);
    expect(await reasons(sim)).toEqual(["jobs-lost"]);
  });
});

test.each([
  ["a named topic", { deadLetterTopic: "dead" }],
  ["the default topic", {}],
])("dead letters in %s stay until they are sent back", async (_, options) => {
  await withTopic({}, async (sim) => {
    await add(sim, "bad");
    await work(sim, 1, options);
    await pass(sim, 400);
    const queues = new QueueAdmin(sim.clientOptions);
    const { deadLetterTopic } = await queues.describe("mail");
    expect(await stored(sim, deadLetterTopic)).toEqual(["bad"]);
    await queues.redrive("mail");
    await sim.runFor(20_000);
    expect([await stored(sim, deadLetterTopic), await stored(sim)]).toEqual([[], ["bad"]]);
  });
});

test("a scheduled record outlasts the default retention", async () => {
  await withTopic({}, async (sim) => {
    const producer = new Producer(sim.clientOptions);
    await producer.send({ topic: "jobs", value: "later", delayMs: 40 * DAY_MS });
    await add(sim, "done");
    await work(sim, 1);
    for (const days of [20, 21, 30]) await pass(sim, days);
    expect(await work(sim, 1)).toEqual(["later"]);
  });
});

test.each([
  ["another topic", "dead2"],
  ["none", null],
])("letters stay in a topic after their queue has named %s", async (_, value) => {
  await withTopic({}, async (sim) => {
    await add(sim, "bad");
    await work(sim, 1, { deadLetterTopic: "dead" });
    const admin = new Admin(sim.clientOptions);
    await admin.alterGroupConfigs("mail", { "errors.deadletterqueue.topic.name": value });
    await pass(sim, 400);
    expect(await stored(sim, "dead")).toEqual(["bad"]);
    const changes = [{ key: "retention.ms", operation: "set", value: `${DAY_MS}` }] as const;
    await admin.alterConfigs([{ type: "topic", name: "dead", changes }], { confirm: true });
    await sim.runFor(20_000);
    expect(await stored(sim, "dead")).toEqual([]);
  });
});

test("the dead letters of a consumer stay too, even without a group", async () => {
  await withTopic({}, async (sim) => {
    await add(sim, "bad");
    await new Admin(sim.clientOptions).createTopics([{ name: "dead" }]);
    const consumer = new Consumer(sim.clientOptions);
    await consumer.assign([{ topic: "jobs", partition: 0 }]);
    const eachMessage = () => Promise.reject(new Error("invalid"));
    void consumer.run({ eachMessage, deadLetter: { topic: "dead" } });
    await sim.runFor(10_000);
    await consumer.close();
    await pass(sim, 400);
    expect([await stored(sim, "dead"), await stored(sim)]).toEqual([["bad"], []]);
  });
});

test.each([
  ["behind another record", {}],
  ["in a topic that a queue names too", { deadLetterTopic: "dead" }],
])("a consumer's dead letter stays %s", async (_, options) => {
  await withTopic({}, async (sim) => {
    await new Admin(sim.clientOptions).createTopics([{ name: "dead", partitions: 1 }]);
    await new Producer(sim.clientOptions).send({ topic: "dead", value: "probe" });
    await add(sim, "bad");
    await work(sim, 1, options);
    const consumer = new Consumer(sim.clientOptions);
    await consumer.assign([{ topic: "jobs", partition: 0 }]);
    const eachMessage = () => Promise.reject(new Error("invalid"));
    void consumer.run({ eachMessage, deadLetter: { topic: "dead" } });
    await sim.runFor(10_000);
    await consumer.close();
    await new QueueAdmin(sim.clientOptions).redrive("mail");
    await pass(sim, 400);
    expect((await stored(sim, "dead")).at(-1)).toBe("bad");
  });
});

test("a stopped queue with latest runs the jobs of a topic that is created again", async () => {
  await withTopic({}, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    await add(sim, "done");
    await work(sim, 1);
    await admin.alterGroupConfigs("mail", { "share.auto.offset.reset": "latest" });
    await admin.deleteTopics(["jobs"]);
    await admin.createTopics([{ name: "jobs", partitions: 2 }]);
    await add(sim, "a", "b");
    expect(new Set(await work(sim, 2))).toEqual(new Set(["a", "b"]));
  });
});

test("a stopped queue holds a topic that is created again, until its offsets are deleted", async () => {
  await withTopic({}, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    await add(sim, "done");
    await work(sim, 1);
    await admin.deleteTopics(["jobs"]);
    await admin.createTopics([{ name: "jobs", partitions: 1 }]);
    await add(sim, "waits");
    for (const id of sim.brokerIds) {
      await sim.stopBroker(id);
      await sim.startBroker(id);
    }
    await sim.runFor(20_000);
    await pass(sim, 60);
    expect(await stored(sim)).toEqual(["waits"]);
    await admin.deleteShareGroupOffsets("mail", ["jobs"]);
    await sim.runFor(20_000);
    expect(await stored(sim)).toEqual([]);
  });
});
