/** A group with `latest` skips what existed when it began, and nothing else. */
import { describe, expect, test } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Simulation, simulate } from "../../src/simulation/index.ts";

const topic = "orders";
const topics = [
  { name: topic, partitions: 2 },
  { name: "old", partitions: 1 },
];
const cluster = { brokers: 1, topics, checkDeterminism: false };
const HOUR_MS = 3_600_000;

/** Timestamps lie by default: new records look old, so that only offsets can tell them apart. */
async function send(sim: Simulation, value: string, where: object = {}) {
  await using producer = new Producer(sim.clientOptions);
  await producer.send({ topic, partition: 0, timestamp: Date.now() - HOUR_MS, value, ...where });
}

describe.each(["classic", "consumer"] as const)("a %s group", (groupProtocol) => {
  async function member(sim: Simulation, subscription: object = { topics: [topic] }) {
    const consumer = new Consumer({
      ...sim.clientOptions,
      groupId: "g",
      groupProtocol,
      autoOffsetReset: "latest",
      enableAutoCommit: false,
      metadataMaxAgeMs: 5_000,
    });
    const values: string[] = [];
    await consumer.subscribe(subscription);
    void consumer.run({
      eachMessage: ({ value }) => void values.push(String(value)),
      onError: () => "skip",
    });
    return { consumer, values };
  }

  async function readOnce(sim: Simulation, subscription?: object): Promise<string[]> {
    const { consumer, values } = await member(sim, subscription);
    await sim.runFor(10_000);
    await consumer.close();
    return values.sort((a, b) => a.localeCompare(b));
  }

  test.each([{ topics: [topic] }, { pattern: /^orders$/ }])(
    "reads what is written while its first rebalance waits, with %o",
    (subscription) =>
      simulate(
        { ...cluster, properties: { "group.initial.rebalance.delay.ms": 3_000 } },
        async (sim) => {
          await send(sim, "before", { timestamp: Date.now() + HOUR_MS / 2 });
          const starting = member(sim, subscription);
          await using admin = new Admin(sim.clientOptions);
          await sim.until(async () => (await admin.listGroups()).length > 0);
          await send(sim, "during");
          const { values } = await starting;
          await sim.runFor(10_000);
          expect(values).toEqual(["during"]);
        },
      ),
  );

  test.each(["earliest", "latest"] as const)(
    "with %s, is told what an added partition lost before it read it",
    (autoOffsetReset) =>
      simulate(cluster, async (sim) => {
        await readOnce(sim);
        await using admin = new Admin(sim.clientOptions);
        await admin.createPartitions({ topic, partitions: 3 });
        for (const value of ["gone", "kept"]) await send(sim, value, { partition: 2 });
        await admin.deleteRecords([{ topic, partition: 2, beforeOffset: 1 }]);
        const options = { groupId: "g", groupProtocol, autoOffsetReset };
        const consumer = new Consumer({ ...sim.clientOptions, ...options });
        const gaps: object[] = [];
        consumer.on("gap", (gap) => gaps.push(gap));
        await consumer.subscribe({ topics: [topic] });
        expect(String((await consumer.messages().next()).value.value)).toBe("kept");
        expect(gaps).toMatchObject([{ topic, partition: 2, fromOffset: 0, toOffset: 1 }]);
      }),
  );

  test("is warned at close of a message that a loop has ended at", () =>
    simulate(cluster, async (sim) => {
      await send(sim, "one");
      const consumer = new Consumer({ ...sim.clientOptions, groupId: "g", groupProtocol });
      const codes: unknown[] = [];
      consumer.on("error", ({ error }) => codes.push(error.code));
      await consumer.subscribe({ topics: [topic] });
      for await (const _ of consumer) break;
      await consumer.close();
      await sim.runFor(100);
      expect(codes).toEqual(["MESSAGE_ABANDONED"]);
    }));

  test("keeps its start without a commit, also in an idle partition", () =>
    simulate(cluster, async (sim) => {
      await send(sim, "before", { timestamp: Date.now() + HOUR_MS / 2 });
      expect(await readOnce(sim)).toEqual([]);
      await send(sim, "a");
      await send(sim, "b", { partition: 1 });
      expect(await readOnce(sim)).toEqual(["a", "b"]);
    }));

  test.each([{ topics: [topic, "other"] }, { pattern: /^o(rders|ther)$/ }])(
    "reads the partitions and topics that appear while it runs, with %o",
    (subscription) =>
      simulate(cluster, async (sim) => {
        await using admin = new Admin(sim.clientOptions);
        const { consumer, values } = await member(sim, subscription);
        await admin.createPartitions({ topic, partitions: 3 });
        await admin.createTopics([{ name: "other", partitions: 1 }]);
        await send(sim, "added", { partition: 2 });
        await send(sim, "created", { topic: "other" });
        await sim.until(() => values.length === 2);
        await consumer.close();
      }),
  );

  test("reads those that appear while it is stopped, after a restart of the broker", () =>
    simulate(cluster, async (sim) => {
      await using admin = new Admin(sim.clientOptions);
      const subscription = { topics: [topic, "old", "other"] };
      await readOnce(sim, subscription);
      await admin.createPartitions({ topic, partitions: 3 });
      await admin.deleteTopics(["old"]);
      await admin.createTopics(["old", "other"].map((name) => ({ name, partitions: 1 })));
      await send(sim, "added", { partition: 2 });
      await send(sim, "again", { topic: "old" });
      await send(sim, "created", { topic: "other" });
      await sim.stopBroker(1);
      await sim.startBroker(1);
      expect(await readOnce(sim, subscription)).toEqual(["added", "again", "created"]);
    }));

  test("remembers its beginning while it has no offsets", () =>
    simulate({ ...cluster, maxVirtualMs: 2 * HOUR_MS }, async (sim) => {
      await readOnce(sim, { topics: ["other"] });
      await sim.runFor(HOUR_MS / 2);
      await using admin = new Admin(sim.clientOptions);
      await admin.createTopics([{ name: "other", partitions: 1 }]);
      await send(sim, "created", { topic: "other" });
      expect(await readOnce(sim, { topics: ["other"] })).toEqual(["created"]);
    }));

  test("starts in an older topic that it subscribes to later at the time when it began", () =>
    simulate(cluster, async (sim) => {
      await send(sim, "before", { topic: "old", timestamp: Date.now() });
      await readOnce(sim);
      await send(sim, "after", { topic: "old", timestamp: Date.now() });
      await sim.runFor(1_000);
      expect(await readOnce(sim, { topics: ["old"] })).toEqual(["after"]);
    }));

  test("begins again once it is deleted", () =>
    simulate(cluster, async (sim) => {
      await using admin = new Admin(sim.clientOptions);
      await readOnce(sim);
      await admin.createPartitions({ topic, partitions: 3 });
      await send(sim, "added", { partition: 2 });
      await admin.deleteGroups(["g"]);
      await sim.stopBroker(1);
      await sim.startBroker(1);
      expect(await readOnce(sim)).toEqual([]);
    }));
});
