/** `/api/v1` against a real cluster. Requests go to one broker, and partitions lie on all three. */

import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import * as clusterApi from "../../src/api/http/v1/cluster-contract.ts";
import * as contract from "../../src/api/http/v1/contract.ts";
import * as groupsApi from "../../src/api/http/v1/groups-contract.ts";
import * as produceApi from "../../src/api/http/v1/produce-contract.ts";
import * as recordsApi from "../../src/api/http/v1/records-contract.ts";
import { ReplicaSample, Trace } from "../../src/api/http/v1/replicas-contract.ts";
import * as topicsApi from "../../src/api/http/v1/topics-contract.ts";
import * as transactionsApi from "../../src/api/http/v1/transactions-contract.ts";
import { Consumer, Producer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { RUNAWAY_FILTER } from "../../tools/support/runaway-filter.ts";
import { callApi, openTail } from "../support/http-api.ts";

let cluster: Cluster;

beforeAll(async () => {
  const properties = {
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
  };
  cluster = await startCluster({ properties, autoCreateTopics: true });
});
afterAll(() => cluster.stop());

const api = (request: string, body?: unknown, headers?: Record<string, string>) =>
  callApi(cluster.httpUrl, request, body, headers);
const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 20 });
const valuesOf = ({ records }: { records: readonly recordsApi.TopicRecord[] }) =>
  records.map(({ value }) => value);
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, at) => from + at);
/** Record `n` has the timestamp `BASE_MS + n` and lies in partition `n % 3`. */
const BASE_MS = Date.now() - 60_000;
const numbered = (from: number, to: number) =>
  numbers(from, to).map((n) => ({ value: { n }, partition: n % 3, timestamp: BASE_MS + n }));
const ns = (page: Parameters<typeof valuesOf>[0]) =>
  valuesOf(page).map((each) => (each as { n: number }).n);

async function newTopic(
  name: string,
  partitions = 3,
  records?: unknown,
  configs = {},
): Promise<string> {
  expect(await api("POST /topics", { name, partitions, configs })).toMatchObject({ status: 201 });
  const path = `/topics/${name}/records`;
  if (records !== undefined)
    expect(await api(`POST ${path}`, records)).toMatchObject({ status: 200 });
  return path;
}

async function allPages(path: string): Promise<number[]> {
  const found: number[] = [];
  for (let cursor = "", done = false; !done;) {
    const page = recordsApi.RecordPage.parse((await api(`GET ${path}${cursor}`)).json);
    found.push(...ns(page));
    [cursor, done] = [`&cursor=${page.cursor}`, page.done];
  }
  return found;
}

describe("replication", () => {
  test("samples each replica's offsets on its own broker", async () => {
    await newTopic("sampled", 3, numbered(0, 5));
    await eventually(async () => {
      const { json } = await api("GET /topics/sampled/replicas?offset=1&limit=2");
      const { brokers, partitions, total } = ReplicaSample.parse(json);
      expect(total).toBe(3);
      expect(brokers.map(({ answered }) => answered)).toEqual([true, true, true]);
      const ends = partitions.map(({ replicas }) => replicas.map(({ log }) => log?.logEndOffset));
      expect(ends).toEqual([
        [2, 2, 2],
        [1, 1, 1],
      ]);
    });
    expect((await api("GET /topics/sampled/replicas?limit=33")).json.error.message).toBe(
      'limit is "33"; expected an integer of 1 to 32',
    );
    expect((await api("GET /topics/absent/replicas")).status).toBe(404);
  });

  test("traces a record to the step that each acks setting waits for", async () => {
    await newTopic("traced", 1, [{ value: "first" }]);
    await newTopic("alone", 1, [{ value: "first" }], { "leader.acks.enable": "true" });
    const typesOf = async (acks: string, topic = "traced"): Promise<string[]> => {
      const { json } = await api(`POST /topics/${topic}/trace`, { key: "a", value: "b", acks });
      return Trace.parse(json).steps.map(({ type }) => type);
    };
    const all = await typesOf("all");
    expect(all.slice(0, 4).sort(compareText)).toEqual([
      "appended",
      "durable",
      "replicated",
      "replicated",
    ]);
    expect(all.slice(4)).toEqual(["committed", "acknowledged"]);
    expect((await typesOf("1")).slice(4)).toEqual(["committed", "acknowledged"]);
    // If the leader's disk is the last of the three, its fsync also commits the record.
    expect((await typesOf("1", "alone")).join()).toMatch(
      /durable,acknowledged.*committed|replicated,replicated,durable,committed,acknowledged/,
    );
    expect((await typesOf("0")).sort(compareText)).toEqual(all.slice(0, 5).sort(compareText));
  });
});

describe("writing records", () => {
  test("keeps every digit, null, empty and binary, and accepts what it returns", async () => {
    const value = '{"id":9007199254740993,"2":1.10,"1":1e400}';
    const body = `[{"key":"a","value":${value}},{"key":"","value":null,"headers":{"h":"ü","n":null}},
      {"value":"/wA=","valueEncoding":"base64"},{"value":""},{"value":"null"}]`;
    const path = await newTopic("exact", 1, body);
    const read = await api(`GET ${path}`);
    expect(read.text).toContain(`"value":${value},"valueEncoding":"json"`);
    expect(read.json.records.slice(1)).toMatchObject([
      {
        key: "",
        value: null,
        headers: [
          { key: "h", value: "ü" },
          { key: "n", value: null },
        ],
      },
      { key: null, value: "/wA=", valueEncoding: "base64" },
      { value: "", valueEncoding: "text" },
      { value: "null", valueEncoding: "text" },
    ]);
    const { records } = (await api(`GET ${path}?encoding=text`)).json;
    const copy = await newTopic("exact-copy", 1, records);
    expect((await api(`GET ${copy}?encoding=text`)).json.records).toEqual(records);
  });

  test("puts a key into the partition that the SDK chooses, with any acks", async () => {
    const path = await newTopic("keyed", 6);
    await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    const records = numbers(0, 20).map((n) => ({ key: `key-${n}`, value: "v" }));
    const expected = (await producer.sendBatch("keyed", records)).map(({ partition }) => ({
      partition,
    }));
    for (const acks of ["all", "1", "0"]) {
      const { json } = await api(`POST ${path}?acks=${acks}`, records);
      expect(produceApi.ProduceResponse.parse(json).results).toMatchObject(expected);
    }
    await eventually(async () => expect((await api("GET /topics/keyed")).json.records).toBe(80));
  });

  test("writes nothing if a line is invalid, and reports a refused record by itself", async () => {
    const path = await newTopic("strict", 2, undefined, { "max.message.bytes": 2_000 });
    const ndjson = { "content-type": "application/x-ndjson" };
    const bad = await api(`POST ${path}`, '{"value":1}\n{"key":"a"}\n', ndjson);
    expect(bad).toMatchObject({ status: 400, json: { error: { field: "line 2.value" } } });
    expect((await api(`POST ${path}`, [{ value: 1 }, { value: 1, partition: 2 }])).status).toBe(
      404,
    );
    expect((await api(`POST ${path}`, '\ufeff{"value":1}\r\n\r\n{"value":2}', ndjson)).status).toBe(
      200,
    );
    const large = { value: "x".repeat(3_000), partition: 1 };
    expect((await api(`POST ${path}`, large)).status).toBe(413);
    expect(await api(`POST ${path}`, [{ value: 3, partition: 0 }, large])).toMatchObject({
      status: 207,
      json: { failed: 1, results: [{ partition: 0 }, { error: { code: "MESSAGE_TOO_LARGE" } }] },
    });
    expect(valuesOf((await api(`GET ${path}`)).json).toSorted()).toEqual(["1", "2", "3"]);
  });
});

describe("reading records", () => {
  let path: string;
  beforeAll(async () => {
    path = await newTopic("numbers", 3, numbered(0, 900));
  });

  test("pages through all partitions by time, in both orders", async () => {
    expect(await allPages(`${path}?limit=250`)).toEqual(numbers(0, 900));
    expect(await allPages(`${path}?limit=400&order=newest`)).toEqual(numbers(0, 900).reverse());
  });

  test.each([
    ["last=4", [896, 897, 898, 899]],
    ["last=2&order=newest", [899, 898]],
    ["from=end", []],
    ["partition=1&offset=10&limit=2", [31, 34]],
    ["partition=1&offset=10&limit=2&order=newest", [31, 28]],
    [`time=${BASE_MS + 500}&limit=2`, [500, 501]],
    [`time=${new Date(BASE_MS + 500).toISOString()}&limit=2&order=newest`, [500, 499]],
    [`filter=${encodeURIComponent("value.n % 400 == 7")}`, [7, 407, 807]],
    [`last=1&filter=${encodeURIComponent("value.n < 50 && partition == 0")}`, [48]],
  ])("starts as %s says", async (query, expected) => {
    expect(ns((await api(`GET ${path}?${query}`)).json)).toEqual(expected);
  });

  test.each([
    ["limit=0", 400, "limit"],
    ["form=beginning", 400, "form"],
    ["from=end&last=1", 400, "last"],
    ["time=2026-02-31", 400, "time"],
    ["cursor=x", 400, "cursor"],
    ["cursor=1ow.another.0", 404, "cursor"],
    ["partition=3", 404, "partition"],
    ["filter=process.exit()", 400, "filter"],
  ])("refuses %s", async (query, status, field) => {
    const answer = await api(`GET ${path}?${query}`);
    expect([answer.status, contract.ErrorResponse.parse(answer.json).error.field]).toEqual([
      status,
      field,
    ]);
  });

  test("ends a page at its size, and loses nothing", async () => {
    const records = numbers(0, 12).map((n) => ({ value: { n, pad: "x".repeat(600_000) } }));
    const large = await newTopic("large", 1, records);
    expect((await api(`GET ${large}`)).json).toMatchObject({ done: false });
    expect(await allPages(`${large}?order=newest`)).toEqual(numbers(0, 12).reverse());
  });

  test("stops a filter that runs away, and then runs the next one", async () => {
    const trap = await newTopic("trap", 1, { value: `${"a".repeat(60)}!` });
    const filtered = (filter: string) => api(`GET ${trap}?filter=${encodeURIComponent(filter)}`);
    const runaway = filtered(RUNAWAY_FILTER);
    expect((await fetch(`${cluster.httpUrl}/health/ready`)).status).toBe(200);
    expect((await runaway).json.error.message).toContain("simplify");
    expect((await filtered('text.endsWith("!")')).json.records).toHaveLength(1);
  });

  test("a tail follows new partitions, and fails when its topic is deleted", async () => {
    const live = await newTopic("live", 3, numbered(0, 5));
    using tail = await openTail(cluster.httpUrl, `${live}?last=2`);
    expect((await api("POST /topics/live/partitions", { partitions: 4 })).status).toBe(204);
    await api(`POST ${live}`, { value: { n: 5 }, partition: 3 });
    await eventually(() => expect(ns(tail)).toEqual([3, 4, 5]));
    expect((await api("DELETE /topics/live")).status).toBe(204);
    await tail.ended;
    expect(tail.failures).toMatchObject([{ code: "UNKNOWN_TOPIC_OR_PARTITION" }]);
  });
});

describe("administration", () => {
  test("lists, describes and changes topics", async () => {
    await newTopic("admin-b", 3, numbered(0, 6), { "retention.ms": 86_400_000 });
    await newTopic("admin-a", 1);
    expect((await api("POST /topics", { name: "admin-a" })).status).toBe(409);
    const page = topicsApi.TopicPage.parse((await api("GET /topics?search=ADMIN&offset=1")).json);
    expect(page).toMatchObject({
      total: 2,
      topics: [{ name: "admin-b", partitions: 3, records: 6 }],
    });
    const deleted = await api("DELETE /topics/admin-b/records?partition=2&before=1");
    expect(deleted.json).toEqual({ partitions: [{ partition: 2, logStartOffset: 1 }] });
    const listed = await api("GET /topics/admin-b/partitions?offset=2");
    const [partition] = topicsApi.PartitionPage.parse(listed.json).partitions;
    expect(partition).toMatchObject({ partition: 2, logStartOffset: 1, highWatermark: 2 });
    expect(partition?.replicaSizes.map(({ brokerId }) => brokerId)).toEqual([1, 2, 3]);
    const configs = { "retention.ms": null, "cleanup.policy": "compact" };
    const changed = topicsApi.Settings.parse(
      (await api("PATCH /topics/admin-b/configs", { configs, confirm: true })).json,
    );
    expect(changed.configs.filter(({ overridden }) => overridden)).toMatchObject([
      { key: "cleanup.policy", value: "compact", defaultValue: "delete" },
    ]);
    expect((await api("GET /topics/missing")).status).toBe(404);
  });

  test("describes the cluster and any of its brokers", async () => {
    const described = clusterApi.Cluster.parse((await api("GET /cluster")).json);
    expect(described).toMatchObject({
      problems: [],
      bootstrap: { grpc: cluster.bootstrapServers },
    });
    for (const { traffic } of described.brokers) expect(traffic?.recordsIn).toBeGreaterThan(0);
    const { logDirs } = clusterApi.LogDirs.parse((await api("GET /brokers/3/log-dirs")).json);
    expect(logDirs.map(({ path }) => path)).toEqual(cluster.logDirsOf(3));
    const { disks } = clusterApi.Disks.parse((await api("GET /cluster/disks")).json);
    expect(disks.map(({ path }) => path)).toEqual([1, 2, 3].flatMap((id) => cluster.logDirsOf(id)));
    expect(disks[2]).toMatchObject({ totalBytes: logDirs[0]?.totalBytes, offline: false });
    const { configs } = topicsApi.Settings.parse((await api("GET /brokers/2/configs")).json);
    expect(configs.find(({ key }) => key === "node.id")?.value).toBe("2");
  });

  test("shows a group's lag, and resets it only on request and without members", async () => {
    await newTopic("billed", 3, numbered(0, 9));
    const reset = (body: object) => api("POST /groups/a%2Fb/reset-offsets", body);
    const toOne = { to: { type: "offset", offset: 1 }, topics: [{ topic: "billed" }] };
    const plan = groupsApi.ResetPlan.parse((await reset(toOne)).json);
    expect(plan.offsets[0]).toMatchObject({ currentOffset: null, newOffset: 1, newLag: 2 });
    expect((await api("GET /groups/a%2Fb")).status).toBe(404);
    await reset({ ...toOne, execute: true });
    const group = groupsApi.Group.parse((await api("GET /groups/-?id=a/b")).json);
    expect(group).toMatchObject({
      lag: 6,
      findings: [{ kind: "no-members" }, { kind: "waiting" }],
    });
    expect(group.lagMs).toBeGreaterThan(59_000);
    const { groups } = groupsApi.GroupPage.parse((await api("GET /groups?state=Empty")).json);
    expect(groups).toMatchObject([{ groupId: "a/b", lag: 6, topics: ["billed"] }]);
    await newTopic("rebilled", 1, { value: "one" });
    expect((await api("GET /groups?topic=rebilled")).json).toMatchObject({ groups: [], total: 0 });
    await reset({ to: { type: "earliest" }, topics: [{ topic: "rebilled" }], execute: true });
    expect((await api("GET /groups?topic=rebilled")).json).toMatchObject({
      groups: [{ groupId: "a/b", lag: 1, topics: ["billed", "rebilled"] }],
      complete: true,
    });
    const consumer = new Consumer({ bootstrapServers: cluster.bootstrapServers, groupId: "a/b" });
    await consumer.subscribe({ topics: ["billed"] });
    expect((await reset({ to: { type: "earliest" } })).json.error.code).toBe("NON_EMPTY_GROUP");
    await consumer.close();
    expect((await api("DELETE /groups/a%2Fb")).status).toBe(204);
  });

  test("hides an open transaction's records, lists it and aborts it", async () => {
    const path = await newTopic("paid", 1, { value: "plain" });
    const { bootstrapServers } = cluster;
    await using producer = new Producer({ bootstrapServers, transactionalId: "payer" });
    const read = async (query: string) => valuesOf((await api(`GET ${path}?${query}`)).json);
    const aborted = producer.transaction(async (transaction) => {
      await transaction.send({ topic: "paid", value: "open" });
      expect(await read("isolation=read_uncommitted")).toEqual(["plain", "open"]);
      expect(await read("")).toEqual(["plain"]);
      const listed = transactionsApi.TransactionPage.parse(
        (await api("GET /transactions?state=Ongoing")).json,
      );
      expect(listed.transactions).toMatchObject([
        { partitions: [{ topic: "paid", partition: 0 }] },
      ]);
      expect((await api("POST /transactions/payer/abort")).json.outcome).toBe("done");
    });
    await expect(aborted).rejects.toMatchObject({ code: "TRANSACTION_ABORTED" });
    await eventually(async () =>
      expect((await api("GET /transactions/payer")).json.state).toBe("CompleteAbort"),
    );
    // The log ends in an aborted record and a marker, which no read may wait for.
    expect([await read(""), await read("order=newest")]).toEqual([["plain"], ["plain"]]);
  });
});

test("a delayed send auto-creates its topic, unless the producer forbids that", async () => {
  const record = { topic: "later-sdk", value: "v", delayMs: 0 };
  await using strict = new Producer({ ...cluster.clientOptions, allowAutoTopicCreation: false });
  await expect(strict.send(record)).rejects.toMatchObject({ code: "INVALID_RECORD" });
  await using producer = new Producer(cluster.clientOptions);
  await producer.send(record);
  await api("POST /topics/later-http/records?delayMs=0", { value: "v" });
  for (const topic of ["later-sdk", "later-http"]) {
    const read = async () => valuesOf((await api(`GET /topics/${topic}/records`)).json);
    await eventually(async () => expect(await read()).toEqual(["v"]));
  }
});

test("a tail resumes on another broker when its own dies, and misses nothing", async () => {
  const path = await newTopic("failover");
  using before = await openTail(cluster.httpUrlOf(1), path);
  await api(`POST ${path}`, numbered(0, 30));
  await eventually(() => expect(before.records).toHaveLength(30));
  await cluster.killBroker(1);
  await before.ended;
  expect((await api(`POST ${path}`, numbered(30, 60))).status).toBe(200);
  using after = await openTail(cluster.httpUrlOf(3), path, before.lastEventId);
  await eventually(() => expect(after.records).toHaveLength(30));
  expect([...ns(before), ...ns(after)].sort((left, right) => left - right)).toEqual(numbers(0, 60));
  await eventually(async () => {
    const { problems } = clusterApi.Cluster.parse((await api("GET /cluster")).json);
    const kinds = problems.map(({ kind }) => kind);
    expect(kinds).toEqual(["broker-fenced", "voter-missing", "under-replicated"]);
  });
});
