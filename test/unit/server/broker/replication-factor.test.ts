import { expect, test } from "vitest";
import { compareText } from "../../../../src/core/base/text.ts";
import type { NewTopic } from "../../../../src/core/metadata/commands.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { MemoryBrokers } from "../../../support/memory-brokers.ts";

const FEW_PARTITIONS = { "offsets.topic.num.partitions": "2" };
const EXPLICIT = { "default.replication.factor": "3", "offsets.topic.replication.factor": "3" };

async function create(cluster: MemoryBrokers, topic: Partial<NewTopic> & { name: string }) {
  const defaults = { partitionsCount: -1, replicationFactor: -1, assignment: [], configs: {} };
  const request = { topics: [{ ...defaults, ...topic }], validateOnly: false };
  const reply = cluster.broker(1).controller("create-topics", request, 5_000);
  return (await cluster.world.settle(reply)).topics[0];
}

const findCoordinator = (cluster: MemoryBrokers) =>
  cluster.world.settle(cluster.broker(1).findCoordinator("group"));

test("factors that are not set adapt to a single broker", async () => {
  const cluster = new MemoryBrokers(FEW_PARTITIONS);
  await cluster.run([1]);
  expect(await create(cluster, { name: "t" })).toMatchObject({ replicationFactor: 1 });
  expect((await findCoordinator(cluster)).error).toBeUndefined();
});

test("factors that are set are refused by a single broker, which logs why", async () => {
  const cluster = new MemoryBrokers({ ...FEW_PARTITIONS, ...EXPLICIT });
  await cluster.run([1]);
  expect((await create(cluster, { name: "t" }))?.error).toMatchObject({
    code: "INVALID_REPLICATION_FACTOR",
    message: expect.stringContaining("default.replication.factor is 3"),
  });
  expect((await findCoordinator(cluster)).error?.code).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(cluster.logOf(1)).toContain("lower offsets.topic.replication.factor");
  expect(await cluster.autoCreate(1, "u")).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
  expect(cluster.topicsOf(1)).toEqual([]);
});

test("auto-creation keeps a factor that only the asked broker has set", async () => {
  const cluster = new MemoryBrokers({ "controller.quorum.voters": "1@node-1:9392" });
  await cluster.run([1]);
  await cluster.run([2], EXPLICIT);
  expect(await cluster.autoCreate(2, "u")).toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
});

test("every way to create partitions gives three replicas while one of three brokers is down", async () => {
  const voters = { "controller.quorum.voters": "1@node-1:9392,2@node-2:9392,3@node-3:9392" };
  const cluster = new MemoryBrokers({ ...FEW_PARTITIONS, ...EXPLICIT, ...voters });
  await cluster.run([1, 2, 3]);
  // A broker registers as fenced, and broker 1 may not have seen its unfencing yet.
  await cluster.until(() => cluster.broker(1).image().brokers.get(3)?.fenced === false);
  cluster.crash(3);
  await cluster.until(() => cluster.broker(1).image().brokers.get(3)?.fenced === true);
  await create(cluster, { name: "asked", replicationFactor: 3, partitionsCount: 3 });
  await create(cluster, { name: "default" });
  await create(cluster, { name: "assigned", assignment: [[3, 1, 2]] });
  await cluster.autoCreate(1, "auto");
  await findCoordinator(cluster);
  for (const [topic, partitionsCount, assignment] of [
    ["asked", 5, []],
    ["assigned", 2, [[3, 2, 1]]],
  ] as const) {
    const request = { topic, partitionsCount, assignment, validateOnly: false };
    await cluster.world.settle(cluster.broker(1).controller("create-partitions", request, 5_000));
  }
  const partitions = () =>
    ["asked", "default", "assigned", "auto", OFFSETS_TOPIC].flatMap(
      (name) => topicByName(cluster.broker(1).image(), name)?.partitions ?? [],
    );
  await cluster.until(() => partitions().length === 11);
  for (const { isr, leader, replicas } of partitions()) {
    expect([...replicas].sort(compareText)).toEqual([1, 2, 3]);
    expect([...isr].sort(compareText)).toEqual([1, 2]);
    expect(isr).toContain(leader);
  }
  await cluster.run([3]);
  await cluster.until(() => partitions().every(({ isr }) => isr.length === 3));
});
