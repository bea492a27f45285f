/** Health and events of clients whose only broker idles, freezes, dies and returns. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

let cluster: Cluster;
let bootstrapServers: readonly string[];
let admin: Admin;
let producer: Producer;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  ({ bootstrapServers } = cluster);
  admin = new Admin({ bootstrapServers });
  producer = new Producer({ bootstrapServers });
  await admin.createTopics([{ name: "orders", partitions: 1 }]);
  await producer.send({ topic: "orders", value: "paid" });
});

afterAll(async () => {
  await Promise.all([admin.close(), producer.close()]);
  await cluster.stop();
});

it("a group member emits its rebalances, commits and failed commits", async () => {
  const consumer = new Consumer({
    bootstrapServers,
    groupId: "billing",
    autoOffsetReset: "earliest",
  });
  const events: unknown[] = [];
  for (const name of ["rebalance", "commit", "error"] as const)
    consumer.on(name, (event) => events.push(event));
  await consumer.subscribe({ topics: ["orders"] });
  consumer.acknowledge((await consumer.messages().next()).value);
  await consumer.commit();
  const partitions = [{ topic: "orders", partition: 0 }];
  const oversized = { topic: "orders", partition: 0, offset: 1, metadata: "x".repeat(5_000) };
  const error = await consumer.commit([oversized]).catch((thrown: unknown) => thrown);
  await consumer.close();
  const member = { client: "consumer", clientId: "ottla", groupId: "billing" };
  const commit = { ...member, offsets: [{ topic: "orders", partition: 0, offset: 1 }] };
  expect(events.slice(0, 3)).toEqual([
    { ...member, type: "assigned", partitions },
    commit,
    { client: "consumer", clientId: "ottla", operation: "commit", error },
  ]);
  expect(events.at(-1)).toEqual({ ...member, type: "revoked", partitions });
});

it("a member that another instance fences is unhealthy", async () => {
  const options = {
    bootstrapServers,
    groupId: "static",
    groupInstanceId: "a",
    heartbeatIntervalMs: 100,
  };
  await using first = new Consumer(options);
  await using second = new Consumer(options);
  const errors: unknown[] = [];
  first.on("error", (event) => errors.push(event));
  await first.subscribe({ topics: ["orders"] });
  await second.subscribe({ topics: ["orders"] });
  await expect
    .poll(() => errors)
    .toMatchObject([{ operation: "group", error: { code: "FENCED_INSTANCE_ID" } }]);
  expect(first.status().problems).toEqual([expect.stringContaining("not in its group")]);
});

it("clients are unhealthy while their only broker is frozen or dead, and recover", async () => {
  await using consumer = new Consumer({ bootstrapServers });
  const states: string[] = [];
  consumer.on("connection", ({ state }) => states.push(state));
  await consumer.assign([{ topic: "orders", partition: 0, offset: "end" }]);
  const health = () =>
    [consumer, producer, admin].map((client) => client.status({ unhealthyAfterMs: 300 }).healthy);
  await expect.poll(health).toEqual([true, true, true]);

  cluster.freezeBroker(1);
  await expect.poll(health).toEqual([false, false, false]);
  const { lastContactAt } = consumer.status();
  await expect.poll(() => states.at(-1)).toBe("disconnected");
  expect(consumer.status()).toMatchObject({ lastContactAt, brokers: [{ connected: false }] });
  cluster.thawBroker(1);
  await expect.poll(health).toEqual([true, true, true]);

  await cluster.killBroker(1);
  await expect.poll(health).toEqual([false, false, false]);
  await cluster.startBroker(1);
  await expect.poll(health).toEqual([true, true, true]);
  expect(states).toEqual(["connected", "disconnected", "connected", "disconnected", "connected"]);
});
