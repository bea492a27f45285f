/** What long-lived clients and the cluster keep of deleted topics and queues, on virtual time. */
import * as promClient from "prom-client";
import { expect, test } from "vitest";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { simulate } from "../../src/simulation/index.ts";

const small = { brokers: 1, topics: ["kept", "gone"].map((name) => ({ name, partitions: 1 })) };
const worker = { groupId: "q", topics: ["kept"], deliveryCountLimit: 3, deadLetterTopic: "dead" };

async function settingsOf(admin: Admin, groupId: string): Promise<string[]> {
  const entries = await admin.describeGroupConfigs(groupId);
  return entries
    .filter(({ source }) => source === "DYNAMIC_GROUP_CONFIG")
    .map(({ value }) => value)
    .sort();
}

test("a client keeps the metadata of only the topics that it uses", async () => {
  await simulate(small, async (sim) => {
    const cluster = new ClusterClient(sim.clientOptions);
    cluster.keepTopics((topic) => topic === "kept");
    const knownAfter = async (asked: readonly string[]) => {
      await cluster.refresh(asked, { timeoutMs: 1_000, allowAutoTopicCreation: false });
      return ["kept", "gone"].filter((name) => cluster.cache.topic(name) !== undefined);
    };
    expect(await knownAfter(["kept", "gone"])).toEqual(["kept", "gone"]);
    await sim.runFor(11_000);
    expect(await knownAfter([])).toEqual(["kept"]);
  });
});

test("clients drop a deleted topic's series, and use the topic again when it returns", async () => {
  await simulate(small, async (sim) => {
    const registry = new promClient.Registry();
    const options = {
      ...sim.clientOptions,
      metrics: { promClient, registry },
      metadataMaxAgeMs: 1_000,
    };
    const admin = new Admin(sim.clientOptions);
    const producer = new Producer(options);
    const consumer = new Consumer({ ...options, groupId: "g", autoOffsetReset: "earliest" });
    const read: string[] = [];
    await consumer.subscribe({ pattern: /kept|gone/ });
    void consumer.run({
      onError: () => undefined,
      eachMessage: ({ value }) => void read.push(String(value)),
    });
    const send = (value: string) =>
      Promise.all(["kept", "gone"].map((topic) => producer.send({ topic, value })));
    await send("old");
    await sim.until(() => read.length === 2);
    await admin.deleteTopics(["gone"]);
    await sim.runFor(30_000);
    const text = await registry.metrics();
    expect(text).not.toContain('topic="gone"');
    expect(text.match(/records_total.*topic="kept"} 1/g)).toHaveLength(2);

    await admin.createTopics([{ name: "gone", partitions: 1 }]);
    await send("new");
    await sim.until(() => read.length === 4);
    expect(read).toEqual(["old", "old", "new", "new"]);
  });
});

test("a queue's settings are deleted on request, even if the group has expired", async () => {
  await simulate(small, async (sim) => {
    const admin = new Admin(sim.clientOptions);
    const queue = new QueueConsumer({ ...sim.clientOptions, ...worker });
    void queue.run({ eachMessage: () => undefined });
    await sim.runFor(3_000);
    await admin.alterGroupConfigs("expired", {
      "share.paused": true,
      "consumer.session.timeout.ms": 50_000,
    });
    await expect(
      admin.deleteGroups(["q", "expired"], { deleteConfigs: true }),
    ).rejects.toMatchObject({
      code: "NON_EMPTY_GROUP",
    });
    expect(await settingsOf(admin, "q")).toEqual(["3", "dead"]);
    expect(await settingsOf(admin, "expired")).toEqual([]);
    await queue.close();
    await admin.deleteGroups(["q"]);
    expect(await settingsOf(admin, "q")).toEqual(["3", "dead"]);
    await admin.deleteGroups(["q"], { deleteConfigs: true });
    expect(await settingsOf(admin, "q")).toEqual([]);
    await expect(admin.deleteGroups(["q"], { deleteConfigs: true })).rejects.toMatchObject({
      code: "GROUP_ID_NOT_FOUND",
    });
  });
});
