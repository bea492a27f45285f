/** A search by key, filter and time gives the same records through HTTP and `ottla consume`. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { RecordPage } from "../../src/api/http/v1/records-contract.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { frame } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla, spawnCommand } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";

type Query = Readonly<Record<string, string>>;

const T0 = Date.now() - 3_600_000;
const BINARY = Buffer.of(0xfb, 0xff, 0x00);
const KEY_SCHEMA = `{"type":"record","name":"K","fields":[{"name":"shop","type":"string"},{"name":"id","type":"long"}]}`;

let cluster: Cluster;
let admin: Admin;
let producer: Producer;

const at = (seconds: number) => new Date(T0 + seconds * 1000).toISOString();
const api = (request: string, body?: unknown) => callApi(cluster.httpUrl, request, body);
const ask = (topic: string, query: Query) =>
  api(`GET /topics/${topic}/records?${new URLSearchParams(query)}`);
const read = async (topic: string, query: Query = {}) =>
  RecordPage.parse((await ask(topic, query)).json);
const connection = () => ["-b", cluster.bootstrapServers.join(",")];
const consume = (topic: string, ...words: readonly string[]) =>
  ottla(["consume", topic, ...connection(), "--output", "json", ...words], { timeoutMs: 40_000 });
const placesOf = (records: readonly Record<string, unknown>[]) =>
  records.map(({ offset, partition }) => `${partition}-${offset}`).sort();

async function search(topic: string, query: Query): Promise<readonly string[]> {
  let page = await read(topic, { ...query, limit: "1" });
  const records = [...page.records];
  while (!page.done) {
    page = await read(topic, { ...query, limit: "1", cursor: page.cursor });
    records.push(...page.records);
  }
  expect(page.remaining).toBe(0);
  return placesOf(records);
}

async function register(subject: string, schema: string, schemaType = "AVRO"): Promise<void> {
  const response = await fetch(`${cluster.httpUrl}/subjects/${subject}/versions`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ schema, schemaType }),
  });
  expect(response.status).toBe(200);
}

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
  await admin.createTopics([
    { name: "orders", partitions: 3 },
    ...["typed", "named", "loose", "spelt", "plain", "held", "foreign"].map((name) => ({
      name,
      partitions: 1,
    })),
  ]);
  // One key lies in several partitions, and timestamps are out of order.
  const rows = [
    [0, "alice", 10, 1],
    [0, "alice", 90, 2],
    [0, "alice", 20, 3],
    [0, "alice", 5, 4],
    [1, "alice2", 20, 5],
    [1, BINARY, 20, 6],
    [1, "", 20, 7],
    [1, null, 20, 8],
    [2, "alice", 30, 9],
    [2, "alice", 29, 10],
  ] as const;
  for (const [partition, key, seconds, n] of rows) {
    const timestamp = T0 + seconds * 1000;
    await producer.send({ topic: "orders", partition, key, timestamp, value: `{"n":${n}}` });
  }
  await Promise.all([register("name", '"string"'), register("pair", KEY_SCHEMA)]);
  const write = (keySubject: string, key: unknown) =>
    api(`POST /topics/typed/records?keySubject=${keySubject}`, { key, value: "v" });
  for (const key of ["alice", "bob"]) {
    await api("POST /topics/named/records?keySubject=name", { key, value: "v" });
  }
  await register("loose-key", '{"type":"object"}', "JSON");
  for (const key of ['{"a":1.0,"b":20}', '{"b":2e1,"a":1}', '{"a":1.5,"b":20}']) {
    await api("POST /topics/loose/records?keySubject=loose-key", `{"key":${key},"value":"v"}`);
  }
  for (const key of ['{"id": 7}', '{"id":8}', "7"])
    await producer.send({ topic: "plain", key, value: "v" });
  await write("name", "alice");
  await write("name", "bob");
  await write("pair", { shop: "eu", id: 7 });
  await write("pair", { shop: "eu", id: 8 });
  // Protobuf takes a number and camel case, and prints a string and the field's own name.
  const message =
    'syntax = "proto3"; message V { int64 id = 1; string order_id = 2; string note = 3; } message K { int64 id = 1; string order_id = 2; }';
  await register("spelt-key", message, "PROTOBUF");
  for (const id of [42, 43]) {
    const record = { key: { id, orderId: "a" }, value: "v" };
    await api("POST /topics/spelt/records?keySubject=spelt-key&keyMessage=K", record);
  }
});
afterAll(async () => {
  await producer?.close();
  await admin?.close();
  await cluster?.stop();
});

test.each<[string, Query, string]>([
  ["orders", { key: "alice" }, "0-0 0-1 0-2 0-3 2-0 2-1"],
  ["orders", { key: "alice", since: at(10), until: at(30) }, "0-0 0-2 2-1"],
  ["orders", { until: at(11), filter: "true" }, "0-0 0-3"],
  ["orders", { key: "alice", since: at(10) }, "0-0 0-1 0-2 2-0 2-1"],
  ["spelt", { key: '{"id":42,"orderId":"a"}' }, "0-0"],
  ["orders", { key: "alice", until: at(30), filter: "value.n > 3" }, "0-3 2-1"],
  ["orders", { key: BINARY.toString("base64"), keyEncoding: "base64" }, "1-1"],
  ["orders", { key: "" }, "1-2"],
  ["named", { key: "alice" }, "0-0"],
  ["plain", { key: '{\n  "id": 7\n}' }, "0-0"],
  ["loose", { key: '{"a":1,"b":20}' }, "0-0 0-1"],
  ["typed", { key: '{ "id": 7, "shop": "eu" }' }, "0-2"],
  ["typed", { filter: 'key == "bob"' }, "0-1"],
])("in %s, %j finds %s", async (topic, query, places) => {
  const { filter, key, keyEncoding, since = "beginning", until = "end" } = query;
  const given = { filter, key, "key-encoding": keyEncoding, from: since, until };
  const words = Object.entries({ ...given, "registry-url": cluster.httpUrl }).flatMap(
    ([name, value]) => (value === undefined ? [] : [`--${name}`, value]),
  );
  const { code, stderr, stdout } = await consume(topic, ...words);
  expect([code, stderr.includes("warning")]).toEqual([0, false]);
  expect(placesOf(jsonLines(stdout)).join(" ")).toBe(places);
  expect((await search(topic, query)).join(" ")).toBe(places);
  expect((await search(topic, { ...query, order: "newest" })).join(" ")).toBe(places);
});

test("two reads that meet at a time print each record once", async () => {
  const halves = [
    await consume("orders", "--from", "beginning", "--until", at(25)),
    await consume("orders", "--from", at(25), "--until", "end"),
  ];
  const places = placesOf(halves.flatMap(({ stdout }) => jsonLines(stdout)));
  expect(places).toEqual(await search("orders", {}));
});

test("a key that its schema refuses is no plain miss", async () => {
  for (const key of ['{"id":"x"}', "42", "{id:42}"]) {
    const { records, unchecked } = await read("spelt", { key });
    expect([records, unchecked?.reason]).toEqual([[], expect.stringContaining("does not fit")]);
  }
});

test("a search says how far it has looked", async () => {
  const { done, remaining, scanned } = await read("orders", { key: "alice", limit: "1" });
  expect([done, scanned + remaining]).toEqual([false, 10]);
  expect((await consume("orders", "--key", "alice", "-e")).stderr).toBe(
    "Found 6 of 10 records in 3 partitions. The search reached its end.\n",
  );
  const { stderr } = await consume("orders", "--key", "alice", "-e", "-n", "1");
  expect(stderr).toContain("was stopped, so more may match");
});

test("bad input is refused with its field", async () => {
  const refusals = [
    [{ since: at(2), until: at(1) }, "until"],
    [{ until: "1960-01-01" }, "until"],
    [{ key: "a!", keyEncoding: "base64" }, "key"],
  ] as const;
  for (const [query, field] of refusals) {
    expect(await ask("orders", query)).toMatchObject({ status: 400, json: { error: { field } } });
  }
  for (const [words, text] of [
    [["--key", "a", "--from", at(2), "--until", at(1)], "expected a time after the start"],
    [["--filter", "value.n >"], "--filter is not valid"],
    [["--key", "a", "--group", "g"], "cannot be used with"],
  ] as const) {
    const stderr = expect.stringContaining(text);
    expect(await consume("orders", ...words)).toMatchObject({ code: 2, stderr });
  }
});

describe("records that cannot be checked", () => {
  test("are counted if the filter fails on them", async () => {
    const filter = "value.total > 1";
    expect(await read("orders", { filter })).toMatchObject({
      records: [],
      unchecked: { count: 10, reason: "the filter failed: No such key: total" },
    });
    expect((await consume("orders", "--filter", filter, "-e")).stderr).toContain(
      "could not check 10 records",
    );
  });

  test("are counted if their schema is unknown", async () => {
    const encoded = frame(999, Buffer.from("x"));
    await producer.send({ topic: "foreign", key: encoded, value: encoded });
    for (const query of [{ key: "alice" }, { filter: 'text.contains("alice")' }]) {
      const { unchecked } = await read("foreign", query);
      expect(unchecked?.reason).toContain("999 is not registered");
    }
    const { code, stderr } = await consume("foreign", "--key", "alice", "-e");
    expect([code, stderr]).toEqual([0, expect.stringContaining("give --registry-url")]);
  });

  test("fail the command if the registry does not answer", async () => {
    const silent = createServer(() => undefined);
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void silent.close().closeAllConnections());
    const url = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const words = ["--key", "alice", "-e", "--registry-url", url, "--timeout-ms", "3000"];
    const { code, stderr } = await consume("typed", ...words);
    expect(code).not.toBe(0);
    expect(stderr).toContain("SCHEMA_REGISTRY_UNAVAILABLE");
    expect(stderr).not.toContain("reached its end");
  });
});

test("a read names the open transaction that holds records back", async () => {
  const topic = "held";
  await producer.send({ topic, value: "before" });
  await using holder = new Producer({ ...cluster.clientOptions, transactionalId: "billing" });
  const sentence = 'held-0 from offset 1 to at least 2, by transactional id "billing"';
  const follower = spawnCommand(["consume", topic, ...connection()]);
  onTestFinished(() => void follower.kill());
  let notes = "";
  follower.stderr?.on("data", (text) => {
    notes += text;
  });
  await holder.transaction(async (transaction) => {
    await transaction.send({ topic, value: "open" });
    await producer.send({ topic, value: "plain" });
    const heldBack = [{ partition: 0, fromOffset: 1, toOffset: 3, transactionalId: "billing" }];
    expect(await read(topic)).toMatchObject({ records: [{ value: "before" }], heldBack });
    expect(await read(topic, { order: "newest" })).toMatchObject({ heldBack });
    expect((await read(topic, { isolation: "read_uncommitted" })).heldBack).toEqual([]);
    expect((await consume(topic, "--from-beginning", "-e")).stderr).toContain(sentence);
    await eventually("the follower warns", () => notes.includes(sentence));
  });
  await eventually("the follower says so", () => notes.includes("No records are held back"));
  expect((await read(topic)).heldBack).toEqual([]);
});
