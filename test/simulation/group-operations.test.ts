/** Progress, resets and deletion of groups, on virtual time. */
import { expect, test } from "vitest";
import { groupFacts } from "../../src/api/services/inspect/group-facts.ts";
import { progressOf, totalLag } from "../../src/api/services/inspect/group-progress.ts";
import { type Reset, resetOffsets } from "../../src/api/services/inspect/reset-offsets.ts";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";

const small = { brokers: 1, topics: [{ name: "orders", partitions: 2 }] };
const first = { topic: "orders", partition: 0 };

async function reset(admin: Admin, change: Partial<Reset>) {
  return await resetOffsets(admin, {
    groupId: "g",
    target: undefined,
    execute: false,
    ...change,
  });
}

test.each(["classic", "consumer"] as const)(
  "a %s group makes progress only while its offsets rise",
  async (groupProtocol) => {
    await simulate(small, async (sim) => {
      const admin = new Admin(sim.clientOptions);
      const producer = new Producer(sim.clientOptions);
      const nowMs = async () => (await admin.clusterTime()) ?? 0;
      const send = async () => producer.send({ ...first, value: "v", timestamp: await nowMs() });
      const standing = async () => {
        const [facts] = await groupFacts(admin, ["g"], await nowMs());
        return facts && [progressOf(facts, await nowMs()), totalLag(facts).lag];
      };
      const options = { groupId: "g", groupProtocol, enableAutoCommit: false };
      const consumer = new Consumer({ ...sim.clientOptions, ...options });
      const commitFor = async (offset: number, seconds: number) => {
        for (let at = 0; at < seconds; at += 5) {
          await consumer.commit([{ ...first, offset }]);
          await sim.runFor(5_000);
        }
      };
      await consumer.subscribe({ topics: ["orders"] });
      await sim.runFor(5_000);
      expect(await standing()).toEqual(["caught-up", 0]);
      for (let count = 0; count < 3; count++) await send();
      await sim.runFor(20_000);
      expect(await standing()).toEqual(["stalled", null]);
      await commitFor(0, 5);
      expect(await standing()).toEqual(["unknown", 3]);
      await commitFor(1, 5);
      expect(await standing()).toEqual(["advancing", 2]);
      await commitFor(1, 15);
      expect(await standing()).toEqual(["stalled", 2]);
      await commitFor(3, 30);
      await send();
      expect(await standing()).toEqual(["unknown", 1]);
    });
  },
);

test("a reset of all topics has the partitions in which the group never committed", async () => {
  await simulate(small, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    await new Producer(sim.clientOptions).send({ ...first, value: "v" });
    const consumer = new Consumer({ ...sim.clientOptions, groupId: "g", enableAutoCommit: false });
    await consumer.subscribe({ topics: ["orders"] });
    await consumer.close();
    expect((await groupFacts(admin, ["g"]))[0]?.partitions).toMatchObject([
      { ...first, lag: null },
    ]);
    expect((await reset(admin, { target: { type: "latest" } })).offsets).toMatchObject([
      { partition: 0, currentOffset: null, newOffset: 1, skipped: 1 },
      { partition: 1, currentOffset: null, newOffset: 0, skipped: 0 },
    ]);
  });
});

test.each<[string, (admin: Admin) => Promise<unknown>]>([
  ["a commit", (admin) => admin.alterGroupOffsets("g", [{ ...first, offset: 2 }])],
  ["the deletion of the topic", (admin) => admin.deleteTopics(["orders"])],
  ["the deletion of records", (admin) => admin.deleteRecords([{ ...first, beforeOffset: 1 }])],
])("a preview is outdated by %s", async (_, change) => {
  await simulate(small, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const producer = new Producer(sim.clientOptions);
    for (const value of ["a", "b"]) await producer.send({ ...first, value });
    await admin.alterGroupOffsets("g", [{ ...first, offset: 1 }]);
    const { preview: previewed } = await reset(admin, { target: { type: "earliest" } });
    await change(admin);
    await expect(reset(admin, { previewed, execute: true })).rejects.toMatchObject({
      code: "PREVIEW_OUTDATED",
    });
  });
});

test("a queue's pause ends with its group, and with nothing else", async () => {
  await simulate(small, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const done: unknown[] = [];
    const startWorker = () => {
      const worker = new QueueConsumer({ ...sim.clientOptions, groupId: "q", topics: ["orders"] });
      void worker.run({ eachMessage: ({ offset }) => void done.push(offset) });
      return worker;
    };
    await new Producer(sim.clientOptions).send({ ...first, value: "job" });
    await admin.alterGroupConfigs("q", { "share.paused": true, "share.delivery.count.limit": 3 });
    await expect(admin.deleteGroups(["q"])).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
    const worker = startWorker();
    await sim.runFor(3_000);
    await expect(admin.deleteGroups(["q"])).rejects.toMatchObject({ code: "NON_EMPTY_GROUP" });
    await sim.runFor(3_000);
    expect(done).toEqual([]);
    await worker.close();
    await admin.deleteGroups(["q"]);
    startWorker();
    await sim.until(() => done.length === 1);
    expect(await admin.describeGroupConfigs("q")).toContainEqual(
      expect.objectContaining({ key: "share.delivery.count.limit", value: "3" }),
    );
  });
});
