/** What the console's pages ask of the coordinators and leaders, and what they get from older ones. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { systemClock } from "../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../src/adapters/system/system-timers.ts";
import { ROUTES } from "../../src/api/http/v1/api.ts";
import type { Call } from "../../src/api/http/v1/route.ts";
import { GrpcTransport } from "../../src/client/cluster/grpc-transport.ts";
import type { Connection, Transport } from "../../src/client/cluster/transport.ts";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

const LISTS = [
  "/groups?limit=2&offset=1",
  "/groups?limit=2&search=READER",
  "/groups?limit=2&topic=busy",
  "/groups?topic=quiet",
  "/groups?topic=missing",
  "/groups?type=share&limit=1",
  "/streams?limit=2",
  "/streams?limit=1&offset=1&search=APP",
];

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  const topics = ["busy", "quiet", "app-b-streams.ledger"].map((name) => ({ name, partitions: 1 }));
  const properties = { "offsets.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0 };
  cluster = await startCluster({ brokers: 2, topics, properties });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  await producer.sendBatch("busy", [{ value: "a" }, { value: "b" }]);
  for (const id of ["reader-0", "reader-1", "reader-2", "app-b"]) await commit(id, "busy");
  await commit("app-a", "quiet", "streams/1");
  await admin.alterShareGroupOffsets("jobs", [{ topic: "quiet", partition: 0, startOffset: 0 }]);
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
});

function commit(groupId: string, topic: string, metadata = ""): Promise<void> {
  return admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset: 0, metadata }]);
}

async function get(path: string) {
  const response = await fetch(`${cluster.httpUrlOf(1)}/api/v1${path}`);
  expect(response.status, path).toBe(200);
  return await response.json();
}

/**
 * Runs a route with a client of the test's own, and counts its calls and the items in their answers.
 * Without the newer fields of a request, a broker answers as one of release 0.6.0 does.
 */
async function run(target: string, olderPorts: readonly number[] = []) {
  const calls: string[] = [];
  let itemsCount = 0;
  const grpc = new GrpcTransport(systemClock, "test");
  const connect: Transport["connect"] = (address) => {
    const connection = grpc.connect(address);
    const call = connection.call.bind(connection);
    connection.call = (async (name, request, options) => {
      const older = olderPorts.includes(address.port) && { search: undefined, only: undefined };
      const answer = await call(name, { ...request, ...older }, options);
      const { groups = [], topics = [] } = answer as { groups?: unknown[]; topics?: unknown[] };
      calls.push(name);
      itemsCount += groups.length + topics.length;
      return answer;
    }) as Connection["call"];
    return connection;
  };
  const options = {
    bootstrapServers: cluster.bootstrapServers,
    environment: { transport: { connect } },
  };
  await using own = new Admin(options);
  const ports = { clock: systemClock, timers: systemTimers };
  const { pathname, searchParams } = new URL(target, "http://console");
  const route = ROUTES.find(({ method, path }) => method === "GET" && path === pathname);
  const page = await route?.handle({
    exchange: {
      broker: { allows: () => true },
      context: { ports },
      signal: new AbortController().signal,
    },
    gateway: {
      ports,
      optionsFor: () => options,
      withAdmin: (_: unknown, work: (admin: Admin) => unknown) => work(own),
    },
    query: route.query?.parse(Object.fromEntries(searchParams)),
  } as unknown as Call);
  return { page, calls: calls.filter((name) => name !== "Metadata").sort(compareText), itemsCount };
}

test("a list's page has the matches of all coordinators, in order", async () => {
  const ids = (...groupIds: string[]) => groupIds.map((groupId) => ({ groupId }));
  expect(await Promise.all(LISTS.map(get))).toMatchObject(
    [
      { total: 6, groups: ids("app-b", "jobs") },
      { total: 3, groups: ids("reader-0", "reader-1") },
      { total: 4, groups: [{ groupId: "app-b", lag: 2 }, { groupId: "reader-0" }] },
      { total: 2, groups: ids("app-a", "jobs") },
      { total: 0, groups: [] },
      { total: 1, groups: ids("jobs") },
      { total: 2, applications: [{ applicationId: "app-a" }, { applicationId: "app-b" }] },
      { total: 2, applications: [{ applicationId: "app-b" }] },
    ].map((page) => ({ ...page, complete: true })),
  );
});

test("brokers that ignore a search or a selection cause no other answer", async () => {
  const ports = `${cluster.bootstrapServers}`.split(",").map((each) => Number(each.split(":")[1]));
  expect(ports).toHaveLength(2);
  for (const target of LISTS) {
    const page = await get(target);
    for (const older of [ports, ports.slice(0, 1), ports.slice(1)])
      expect((await run(target, older)).page, target).toEqual(page);
  }
});

test("more topics and groups add no call to a page, and nothing to the answers", async () => {
  const costs = async () => {
    const all = [];
    for (const target of LISTS) all.push({ ...(await run(target)), page: target });
    return all;
  };
  // The first round fills each coordinator's part of every page.
  const grow = async (prefix: string): Promise<void> => {
    const names = Array.from({ length: 20 }, (_, at) => `${prefix}-${at}`);
    await admin.createTopics(names.map((name) => ({ name, partitions: 1, replicationFactor: 1 })));
    await Promise.all(names.map((name) => commit(`${name}-reader-app`, "busy", "streams/1")));
  };
  await grow("x");
  const before = await costs();
  await grow("y");
  expect(await costs()).toEqual(before);
});

test("the figures that are derived from all topics follow a change", async () => {
  const figures = async () => {
    const [{ counts }, { total }, ...directories] = await Promise.all(
      ["/cluster", "/topics", "/brokers/1/log-dirs", "/brokers/2/log-dirs"].map(get),
    );
    const replicas = directories[0].logDirs[0].replicas + directories[1].logDirs[0].replicas;
    return [counts.topics, counts.partitions, total, replicas];
  };
  const before = await figures();
  await admin.createTopics([{ name: "added", partitions: 1, replicationFactor: 1 }]);
  await expect.poll(figures).toEqual(before.map((figure) => figure + 1));
});

test.each(["classic", "consumer"] as const)(
  "a %s group reads a topic before its first commit",
  async (groupProtocol) => {
    const topic = `new-${groupProtocol}`;
    await admin.createTopics([{ name: topic, partitions: 1 }]);
    const { bootstrapServers } = cluster;
    await using consumer = new Consumer({ bootstrapServers, groupId: topic, groupProtocol });
    await consumer.subscribe({ topics: [topic] });
    consumer.run({ eachMessage: async () => {} }).catch(() => {});
    await expect
      .poll(() => get(`/groups?topic=${topic}`))
      .toMatchObject({ total: 1, groups: [{ groupId: topic, topics: [topic] }] });
  },
);
