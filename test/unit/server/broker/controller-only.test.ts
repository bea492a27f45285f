import { expect, test } from "vitest";
import { MemoryBrokers } from "../../../support/memory-brokers.ts";

const VOTERS = { "controller.quorum.voters": "1@node-1:9392,2@node-2:9392,3@node-3:9392" };

test("controller-only nodes vote, hold no replicas and are hidden from clients", async () => {
  const cluster = new MemoryBrokers({
    ...VOTERS,
    "num.partitions": "6",
    "default.replication.factor": "2",
  });
  await cluster.run([1, 2, 3], { "process.roles": "controller" });
  await cluster.run([4, 5], { "process.roles": "broker" });
  await cluster.autoCreate(4, "orders");
  await cluster.until(() => cluster.topicsOf(4).includes("orders"));
  const [topic] = cluster.broker(4).image().topics.values();
  expect(topic?.partitions.map(({ replicas }) => replicas.toSorted())).toEqual(
    Array(6).fill([4, 5]),
  );
  const listed = cluster.broker(4).liveBrokers();
  expect(listed.map(({ id }) => id).toSorted()).toEqual([4, 5]);

  const active = cluster.broker(4).controllerId();
  cluster.crash(active);
  await cluster.until(() => ![-1, active].includes(cluster.broker(4).controllerId()));
  await cluster.autoCreate(4, "later");
  await cluster.until(() => cluster.topicsOf(5).includes("later"));
});

test("a topic with the default factor waits for brokers, and does not count controllers", async () => {
  const cluster = new MemoryBrokers(VOTERS);
  await cluster.run([1, 2, 3], { "process.roles": "controller" });
  await cluster.run([4], { "process.roles": "broker" });
  await cluster.autoCreate(4, "orders");
  await cluster.run([5, 6], { "process.roles": "broker" });
  await cluster.autoCreate(4, "orders");
  await cluster.until(() => cluster.topicsOf(4).includes("orders"));
  const [topic] = cluster.broker(4).image().topics.values();
  expect(topic?.partitions[0]?.replicas.toSorted()).toEqual([4, 5, 6]);
});

test("a broker with replicas cannot become a controller-only node", async () => {
  const cluster = new MemoryBrokers(VOTERS);
  await cluster.run([1, 2, 3]);
  await cluster.autoCreate(1, "orders");
  cluster.crash(3);
  await cluster.start(3, { "process.roles": "controller" });
  await cluster.until(() => cluster.machine(3).fatals.length > 0);
  expect(cluster.machine(3).fatals.join()).toContain("still has replicas, such as orders-0");
  expect(cluster.broker(1).image().brokers.get(3)?.directories).toHaveLength(1);
});
