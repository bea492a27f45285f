/** Topic limits and `controller_mutation_rate` against a real broker, on each protocol. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { withKafka } from "../release/data/groups.ts";
import { ottla } from "../support/cli.ts";

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 1,
    autoCreateTopics: true,
    properties: {
      "controller.quota.window.num": 1,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
    },
  });
  admin = new Admin({ ...cluster.clientOptions, clientId: "operator" });
});
afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

const patch = (path: string, body: object) =>
  fetch(`${cluster.httpUrl}/api/v1/${path}`, {
    method: "PATCH",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
const setRate = (clientId: string | null, rate: number) =>
  admin.alterClientQuotas([{ entity: { clientId }, values: { controller_mutation_rate: rate } }]);

test("a limit is set over HTTP, reported, and refuses an automatic creation with its text", async () => {
  await admin.createTopics([{ name: "shop.old", partitions: 1 }]);
  const limit = { prefix: "shop.", maxPartitions: 0, maxRetentionMs: 2 ** 40 };
  expect((await patch("limits", limit)).ok).toBe(true);
  const limits = await admin.describeTopicLimits();
  expect(limits).toMatchObject([{ ...limit, violations: [{ topic: null }] }]);
  expect(await (await fetch(`${cluster.httpUrl}/api/v1/limits`)).json()).toMatchObject({ limits });
  expect(await (await fetch(`${cluster.httpUrl}/metrics`)).text()).toContain(
    'ottla_controller_limit_violations{prefix="shop."} 1',
  );
  await using producer = new Producer(cluster.clientOptions);
  await expect(producer.send({ topic: "shop.new", value: "v" })).rejects.toMatchObject({
    code: "POLICY_VIOLATION",
    message: expect.stringContaining('prefix "shop."'),
  });
});

test("the command, the SDK and the HTTP API warn of a quota that is not enforced", async () => {
  const text = "request_percentage is stored but not enforced";
  const words = ["quota", "set", "--user", "a", "request_percentage=5"];
  expect((await ottla([...words, "-b", `${cluster.bootstrapServers}`])).stderr).toContain(text);
  const quota = { entity: { user: "a" }, values: { request_percentage: 6 } };
  expect((await patch("quotas", quota)).headers.get("warning")).toContain(text);
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  await using logged = new Admin({ ...cluster.clientOptions, logger });
  await logged.alterClientQuotas([quota]);
  expect(logger.warn).toHaveBeenCalledWith(expect.anything(), expect.stringContaining(text));
});

test("the SDK sends only the throttled topics again", async () => {
  await setRate("sdk", 2);
  await using limited = new Admin({ ...cluster.clientOptions, clientId: "sdk" });
  const topics = ["s1", "s2"].map((name) => ({ name, partitions: 3 }));
  expect(await limited.createTopics(topics)).toMatchObject(topics);
});

test("above its quota, a new request version is refused and an old one is delayed", async () => {
  await setRate("operator", 1_000);
  await setRate(null, 0.001);
  const timeoutMs = 30_000;
  // A throttled connection is muted, so each request has its own.
  const send: (use: Parameters<typeof withKafka<unknown[]>>[1]) => Promise<unknown[]> = (use) =>
    withKafka(cluster.kafkaBootstrapServers, use);
  const outcome = (throttleMs: number, items: readonly { errorCode: number }[]) => [
    throttleMs > 0,
    ...items.map(({ errorCode }) => errorCode),
  ];
  const create = (version: number, name: string, validateOnly = false) =>
    send(async (client) => {
      const topics = [
        { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
      ];
      const reply = await client.ask("CreateTopics", version, { topics, timeoutMs, validateOnly });
      return outcome(reply.throttleTimeMs, reply.topics);
    });
  const grow = (version: number) =>
    send(async (client) => {
      const topics = [{ name: "k1", count: 2, assignments: null }];
      const reply = await client.ask("CreatePartitions", version, {
        topics,
        timeoutMs,
        validateOnly: false,
      });
      return outcome(reply.throttleTimeMs, reply.results);
    });
  const remove = (version: number) =>
    send(async (client) => {
      const reply = await client.ask("DeleteTopics", version, {
        topicNames: ["k1"],
        topics: [],
        timeoutMs,
      });
      return outcome(reply.throttleTimeMs, reply.responses);
    });
  expect(await create(6, "k1")).toEqual([false, 0]);
  expect(await create(6, "k1")).toEqual([false, 36]);
  expect(await create(6, "k2", true)).toEqual([false, 0]);
  for (const refused of [await create(6, "k2"), await grow(3), await remove(5)])
    expect(refused).toEqual([true, 89]);
  for (const delayed of [await create(5, "k2"), await grow(2), await remove(4)])
    expect(delayed).toEqual([true, 0]);
  const automatic = await send(async (client) => {
    const reply = await client.ask("Metadata", 4, {
      topics: [{ name: "k3" }],
      allowAutoTopicCreation: true,
    });
    return outcome(reply.throttleTimeMs, reply.topics);
  });
  expect(automatic).toEqual([false, 5]);
});
