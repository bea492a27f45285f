/** Clients that outlive their cluster, and meet an empty one at the same address. */
import { expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "orders";
const cluster = { brokers: 1, topics: [{ name: topic, partitions: 1 }], checkDeterminism: false };

async function send(sim: Simulation, value: string) {
  await using producer = new Producer(sim.clientOptions);
  await producer.send({ topic, value });
}

async function wipe(sim: Simulation, meanwhile?: () => Promise<void>) {
  await sim.killBroker(1);
  await meanwhile?.();
  await sim.runFor(5_000);
  await sim.wipeBroker(1);
  await sim.startBroker(1);
  await using admin = new Admin(sim.clientOptions);
  await admin.createTopics([{ name: topic, partitions: 1 }]);
  await send(sim, "new");
}

test.each(["classic", "consumer"] as const)(
  "a %s member that started at the end reads the new topic from its beginning",
  async (groupProtocol) => {
    await simulate(cluster, async (sim) => {
      await send(sim, "skipped");
      const consumer = new Consumer({
        ...sim.clientOptions,
        groupId: "g",
        groupProtocol,
        autoOffsetReset: "latest",
      });
      const values: string[] = [];
      await consumer.subscribe({ topics: [topic] });
      void consumer.run({
        eachMessage: ({ value }) => void values.push(String(value)),
        onError: () => "skip",
      });
      await sim.runFor(1_000);
      await send(sim, "old");
      await sim.until(() => values.length === 1);
      await wipe(sim);
      await sim.runFor(20_000);
      expect(values).toEqual(["old", "new"]);
      await consumer.close();
    });
  },
);

test("a worker joins a new group, and runs the jobs that were sent meanwhile", async () => {
  await simulate(cluster, async (sim) => {
    const queue = new QueueConsumer({ ...sim.clientOptions, groupId: "q", topics: [topic] });
    const values: string[] = [];
    void queue.run({ eachMessage: ({ value }) => void values.push(String(value)) });
    await send(sim, "old");
    await sim.until(() => values.length === 1);
    await wipe(sim);
    await sim.until(() => values.length === 2);
    expect(values).toEqual(["old", "new"]);
    await queue.close();
  });
});

async function memberOf(sim: Simulation, options: object, subscription: object, values: string[]) {
  const consumer = new Consumer({
    ...sim.clientOptions,
    groupId: "g",
    autoOffsetReset: "latest",
    ...options,
  });
  await consumer.subscribe(subscription);
  void consumer.run({
    eachMessage: ({ value }) => void values.push(String(value)),
    onError: () => "skip",
  });
  return consumer;
}

test.each([
  ["classic", { topics: [topic] }],
  ["consumer", { topics: [topic] }],
  ["consumer", { pattern: "ord.*" }],
])("so does a spare %s member of %j", async (groupProtocol, subscription) => {
  await simulate(cluster, async (sim) => {
    const values: string[] = [];
    const one = await memberOf(sim, { groupProtocol }, subscription, values);
    const two = await memberOf(sim, { groupProtocol }, subscription, values);
    await sim.runFor(6_000);
    const [owner, spare] = one.assignment().length > 0 ? [one, two] : [two, one];
    await wipe(sim, () => owner.close({ timeoutMs: 0 }).catch(() => undefined));
    await sim.runFor(20_000);
    expect(values).toEqual(["new"]);
    await spare.close();
  });
});

test.each(["classic", "consumer"])(
  "so does a %s member whose RegExp matched nothing for a while",
  async (groupProtocol) => {
    await simulate(cluster, async (sim) => {
      const values: string[] = [];
      const options = { groupProtocol, metadataMaxAgeMs: 10_000 };
      const consumer = await memberOf(sim, options, { pattern: /^ord/ }, values);
      await using admin = new Admin(sim.clientOptions);
      await admin.deleteTopics([topic]);
      await sim.runFor(60_000);
      await admin.createTopics([{ name: topic, partitions: 1 }]);
      await send(sim, "new");
      await sim.runFor(20_000);
      expect(values).toEqual(["new"]);
      await consumer.close();
    });
  },
);

test("a transaction's offsets do not reach a later topic of the same name", async () => {
  await simulate(cluster, async (sim) => {
    await send(sim, "old");
    const options = { groupId: "g", groupProtocol: "consumer", autoOffsetReset: "earliest" };
    await using consumer = new Consumer({ ...sim.clientOptions, ...options });
    await using producer = new Producer({ ...sim.clientOptions, transactionalId: "t" });
    await using admin = new Admin(sim.clientOptions);
    await consumer.subscribe({ topics: [topic] });
    await consumer.messages().next();
    const group = consumer.groupMetadata();
    await admin.deleteTopics([topic]);
    await admin.createTopics([{ name: topic, partitions: 1 }]);
    const offsets = [{ topic, partition: 0, offset: 1 }];
    const committing = producer.transaction((tx) => tx.sendOffsets(offsets, group));
    await expect(committing).rejects.toThrow(/aborted: .*topic orders has the id/);
  });
});

test("a spare member reads a topic from its beginning that it never saw before the wipe", async () => {
  await simulate({ ...cluster, topics: [] }, async (sim) => {
    const values: string[] = [];
    const spare = await memberOf(sim, { groupProtocol: "consumer" }, { pattern: "ord.*" }, values);
    await wipe(sim);
    await sim.runFor(20_000);
    expect(values).toEqual(["new"]);
    await spare.close();
  });
});

test("a new group in the new cluster starts at the end again", async () => {
  await simulate(cluster, async (sim) => {
    const values: string[] = [];
    const consumer = await memberOf(
      sim,
      { autoOffsetReset: "latest" },
      { topics: [topic] },
      values,
    );
    await wipe(sim);
    await sim.until(() => values.length === 1);
    await using admin = new Admin(sim.clientOptions);
    await using producer = new Producer(sim.clientOptions);
    await admin.createTopics([{ name: "other", partitions: 1 }]);
    await producer.send({ topic: "other", value: "skipped" });
    await consumer.unsubscribe();
    await admin.deleteGroups(["g"]);
    await consumer.subscribe({ topics: ["other"] });
    await sim.runFor(1_000);
    await producer.send({ topic: "other", value: "later" });
    await sim.until(() => values.length > 1);
    expect(values).toEqual(["new", "later"]);
    await consumer.close();
  });
});

/** A classic member holds a message while its topic is created again, and its fetcher has noticed. */
async function withOldMessage(check: (parts: object) => Promise<void>) {
  await simulate(cluster, async (sim) => {
    for (const value of ["first", "old"]) await send(sim, value);
    const options = { groupId: "g", autoOffsetReset: "earliest", enableAutoCommit: false };
    await using consumer = new Consumer({ ...sim.clientOptions, ...options });
    await using producer = new Producer({ ...sim.clientOptions, transactionalId: "t" });
    await using admin = new Admin(sim.clientOptions);
    await consumer.subscribe({ topics: [topic] });
    const messages = consumer.messages();
    for (const _ of [0, 1]) await messages.next();
    await admin.deleteTopics([topic]);
    await admin.createTopics([{ name: topic, partitions: 1 }]);
    for (const value of ["new", "newer"]) await send(sim, value);
    await sim.until(() => consumer.position({ topic, partition: 0 }) === 0);
    await check({ consumer, producer, messages, offsets: [{ topic, partition: 0, offset: 2 }] });
  });
}

test("a seek back to an old message starts the new topic from its beginning", () =>
  withOldMessage(async ({ consumer, messages }) => {
    consumer.seek({ topic, partition: 0, offset: 1 });
    expect(String((await messages.next()).value.value)).toBe("new");
    consumer.seek({ topic, partition: 0, offset: 1 });
    expect(String((await messages.next()).value.value)).toBe("newer");
  }));

test("the commit of an old message is refused", () =>
  withOldMessage(async ({ consumer, offsets }) => {
    await expect(consumer.commit(offsets)).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_ID" });
  }));

test("so is a transaction's, with a late copy of the group's metadata", () =>
  withOldMessage(async ({ consumer, producer, offsets }) => {
    const group = { ...consumer.groupMetadata() };
    const committing = producer.transaction((tx) => tx.sendOffsets(offsets, group));
    await expect(committing).rejects.toThrow(/aborted: .*topic orders has the id/);
  }));
