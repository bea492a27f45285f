/** Confluent's Schema Registry API against three real brokers. */
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

let cluster: Cluster;
let turn = 0;

beforeAll(async () => {
  cluster = await startCluster();
});
afterAll(() => cluster.stop());

/** Unless it names a broker, each request goes to the next one, so every test also checks visibility. */
async function call(route: string, body?: unknown, brokerId = (turn++ % 3) + 1) {
  const [method, path] = route.split(" ");
  const response = await fetch(cluster.httpUrlOf(brokerId) + path, {
    method,
    headers: {
      "content-type": "application/vnd.schemaregistry.v1+json",
      accept: "application/json",
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const json = await response.json();
  expect(response.status).toBe(Number(String(json.error_code ?? 200).slice(0, 3)));
  return json;
}

const codeOf = async (route: string, body?: unknown) => (await call(route, body)).error_code;
const record = (name: string, ...fields: object[]) => ({
  schema: JSON.stringify({ type: "record", name, fields }),
});
const ID = { name: "id", type: "long" };
const NOTE = { name: "note", type: "string" };
const OPTIONAL_NOTE = { ...NOTE, default: "" };

async function produce(key: object, value: object): Promise<unknown> {
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  return await producer.send({
    topic: "_schemas",
    key: JSON.stringify(key),
    value: JSON.stringify(value),
  });
}

async function schemasTopic() {
  return await (await fetch(`${cluster.httpUrl}/api/v1/topics/_schemas`)).json();
}

describe("a _schemas topic of another registry", () => {
  const text = '{ "name": "Old", "fields": [], "type": "record" }';
  const store = (subject: string, id: number) =>
    produce(
      { keytype: "SCHEMA", subject, version: 1, magic: 1 },
      { subject, version: 1, id, schema: text, deleted: false },
    );

  test("is not created by reads or by refused changes", async () => {
    expect(await call("GET /subjects")).toEqual([]);
    expect(await codeOf("GET /schemas/ids/1")).toBe(40403);
    expect(await codeOf("DELETE /subjects/none")).toBe(40401);
    expect(await codeOf("POST /subjects/none/versions", { schema: "{" })).toBe(42201);
    expect((await schemasTopic()).error.code).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  });

  test("is served read-only, and stays open to its writer", async () => {
    await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
    await admin.createTopics([{ name: "_schemas", partitions: 1 }]);
    expect(await codeOf("POST /subjects/new/versions", record("New"))).toBe(42205);
    await store("old", 41);
    await produce({ keytype: "SCHEMA" }, { malformed: true });
    await produce({ keytype: "NOOP", subject: "__ottla_owner", magic: 0 }, { topicId: "copied" });
    expect((await call("GET /schemas/ids/41")).schema).toBe(text);
    expect((await call("POST /subjects/old/versions", record("Old"))).id).toBe(41);
    expect(await call("GET /mode")).toEqual({ mode: "READONLY" });
    await store("older", 41);
  });

  test("is written only by Ottla after its adoption", async () => {
    expect(await call("POST /registry/adopt")).toEqual({ subjects: 2, versions: 2 });
    expect((await call("POST /subjects/new/versions", record("New"))).id).toBe(42);
    await expect(store("late", 50)).rejects.toThrow("only the schema registry writes to it");
    expect(JSON.stringify(await schemasTopic())).toContain("compact");
  });

  test("is forgotten when it is deleted", async () => {
    await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
    await admin.deleteTopics(["_schemas"], { internal: true });
    for (const id of cluster.brokerIds) {
      await expect.poll(() => call("GET /subjects", undefined, id)).toEqual([]);
    }
  });
});

test("creates the topic once when all brokers register at the same time", async () => {
  const first = await Promise.all(
    [1, 2, 3].map((n) => call(`POST /subjects/first-${n}/versions`, record(`First${n}`))),
  );
  expect(new Set(first.map(({ id }) => id))).toEqual(new Set([1, 2, 3]));
});

test("gives one id to one schema, however it is spelled", async () => {
  const { guid, id } = await call("POST /subjects/a%2Fb/versions", record("Order", ID));
  const spaced = JSON.stringify({ fields: [ID], name: "Order", type: "record" }, null, 2);
  const body = { schema: spaced, references: null, metadata: {}, id: 0, unknown: 1 };
  expect(await call("POST /subjects/a%2Fb/versions", body)).toMatchObject({ id, version: 1 });
  expect(await call("POST /subjects/copy/versions", body)).toMatchObject({ id, guid });
  expect(await call("POST /subjects/copy", body)).toMatchObject({
    subject: "copy",
    id,
    version: 1,
  });
  expect(await call(`GET /schemas/ids/${id}/subjects`)).toEqual(["a/b", "copy"]);
  expect(await call(`GET /schemas/guids/${guid}`)).toEqual(await call(`GET /schemas/ids/${id}`));
  expect(await call(`GET /schemas/guids/${guid}/ids`)).toEqual([{ context: ".", id }]);
  expect(await call("GET /subjects/copy/versions/-1/schema")).toEqual(JSON.parse(spaced));
  expect(await call("GET /subjects?subjectPrefix=first&offset=1&limit=1")).toEqual(["first-2"]);
  expect(await call("GET /associations/resources/-/orders?resourceType=topic")).toEqual([]);
  expect(await call("GET /")).toEqual({});
});

test("checks compatibility at the subject's level, and names the field", async () => {
  const route = "POST /subjects/levels/versions";
  const check = "POST /compatibility/subjects/levels/versions";
  await call(route, record("Order", ID));
  expect(await call(route, record("Order", ID, NOTE))).toEqual({
    error_code: 40901,
    message: expect.stringMatching(/BACKWARD.*note.*default/),
  });
  expect((await call(route, record("Order", ID, OPTIONAL_NOTE))).version).toBe(2);
  expect(await call(check, record("Order", ID, NOTE))).toEqual({ is_compatible: true });
  expect(await codeOf("GET /config/levels")).toBe(40408);
  expect(await call("PUT /config/levels", { compatibility: "full_transitive" })).toEqual({
    compatibility: "FULL_TRANSITIVE",
  });
  expect(await call(`${check}?verbose=true`, record("Order", ID, NOTE))).toEqual({
    is_compatible: false,
    messages: [expect.stringContaining("version 1")],
  });
  expect(await call(`${check}/latest`, record("Order", ID, NOTE))).toEqual({ is_compatible: true });
  expect(await codeOf(route, record("Order"))).toBe(40901);
  await call("DELETE /config/levels");
  expect(await call("GET /config/levels?defaultToGlobal=true")).toEqual({
    compatibilityLevel: "BACKWARD",
  });
});

test("keeps a referenced version, and never gives a deleted id to another schema", async () => {
  await call("POST /subjects/line/versions", record("Line", ID));
  const references = [{ name: "Line", subject: "line", version: -1 }];
  const { id } = await call("POST /subjects/cart/versions", {
    ...record("Cart", { name: "line", type: "Line" }),
    references,
  });
  expect(await call("GET /subjects/line/versions/1/referencedby")).toEqual([id]);
  expect(await codeOf("DELETE /subjects/line")).toBe(42206);
  expect(await codeOf("DELETE /subjects/cart?permanent=true")).toBe(40405);
  expect(await call("DELETE /subjects/cart/versions/latest")).toBe(1);
  expect(await codeOf("DELETE /subjects/cart/versions/1")).toBe(40406);
  expect(await codeOf("GET /subjects/cart/versions")).toBe(40401);
  expect(await call("GET /subjects?deletedOnly=true")).toEqual(["cart"]);
  expect((await call(`GET /schemas/ids/${id}`)).references).toEqual([
    { ...references[0], version: 1 },
  ]);
  expect(await call("DELETE /subjects/cart?permanent=true")).toEqual([1]);
  expect(await call("POST /subjects/cart/versions", record("Other"))).toMatchObject({
    id: id + 1,
    version: 1,
  });
});

test("imports with ids into a context", async () => {
  const body = { schema: '{"type": "string"}', id: 1, version: 7 };
  const route = "POST /contexts/.old/subjects/name/versions";
  expect(await codeOf(route, body)).toBe(42205);
  expect(await codeOf("PUT /mode", { mode: "IMPORT" })).toBe(42205);
  await call("PUT /mode/:.old:", { mode: "IMPORT" });
  expect(await call(route, body)).toMatchObject({ ...body, subject: ":.old:name" });
  expect(await codeOf(route, { schema: '"int"', id: 1 })).toBe(42205);
  await call("DELETE /mode/:.old:");
  expect((await call("GET /schemas/ids/1?subject=name")).schema).toBe(body.schema);
  expect((await call("GET /schemas/ids/1")).schema).toContain("First");
  expect(await call(route, { schema: '"bytes"' })).toMatchObject({ id: 2, version: 8 });
  expect(await call("GET /contexts")).toEqual([".", ".old"]);
});

test("stores metadata and rules, which later versions inherit", async () => {
  const metadata = { properties: { owner: "billing" } };
  const ruleSet = {
    domainRules: [{ name: "positive", kind: "CONDITION", expr: "message.id > 0" }],
  };
  const route = "POST /subjects/ruled/versions";
  const plain = await call(route, record("Ruled", ID));
  expect((await call(route, { metadata, ruleSet })).id).toBe(plain.id + 1);
  expect((await call(route, record("Ruled", ID, OPTIONAL_NOTE))).version).toBe(3);
  expect((await call("POST /subjects/ruled", record("Ruled", ID, OPTIONAL_NOTE))).version).toBe(3);
  expect(await call("GET /subjects/ruled/metadata?key=owner&value=billing")).toMatchObject({
    version: 3,
    metadata,
    ruleSet,
  });
  await call("PUT /config/nickname", { alias: "ruled" });
  expect(await call("GET /subjects/nickname/versions")).toEqual([1, 2, 3]);
});

test("normalizes on request, and checks JSON Schema by the subject's policy", async () => {
  const route = "POST /subjects/json/versions";
  const json = (schema: object) => ({ schemaType: "JSON", schema: JSON.stringify(schema) });
  const properties = { id: { type: "integer" } };
  const { id } = await call(route, json({ type: "object", properties }));
  const reordered = json({ properties, type: "object" });
  expect((await call("POST /subjects/json?normalize=true", reordered)).id).toBe(id);
  const wider = json({ type: "object", properties: { ...properties, note: { type: "string" } } });
  expect(await codeOf(route, wider)).toBe(40901);
  await call("PUT /config/json", { compatibilityPolicy: "LENIENT" });
  expect(await call(route, wider)).toMatchObject({ schemaType: "JSON", version: 2 });
  expect(await codeOf(route, record("Order"))).toBe(40901);
});

test("gives a Protobuf schema one id as text and as a descriptor", async () => {
  const schema =
    'syntax = "proto3"; package shop; message Order { int64 id = 1; string note = 2; }';
  const { id } = await call("POST /subjects/proto/versions", { schemaType: "PROTOBUF", schema });
  const serialized = await call(`GET /schemas/ids/${id}?format=serialized`);
  expect(serialized.schema).toMatch(/^[\w+/=]+$/);
  expect((await call("POST /subjects/proto", serialized)).id).toBe(id);
  expect((await call("POST /subjects/descriptor/versions", serialized)).id).toBe(id);
});

const REGISTER = "POST /subjects/bad/versions";
test.each([
  ["malformed text", REGISTER, { schema: "{" }, 42201],
  ["no schema", REGISTER, {}, 42201],
  ["an unknown type", REGISTER, { schema: '"int"', schemaType: "XML" }, 42201],
  [
    "an unknown reference",
    REGISTER,
    { schema: '"int"', references: [{ name: "a", subject: "bad", version: 1 }] },
    42201,
  ],
  ["a large schema", REGISTER, { schema: " ".repeat(1_100_000) }, 42209],
  ["a deep schema", REGISTER, { schema: "[".repeat(1_000) }, 42209],
  ["large metadata", REGISTER, { schema: '"int"', metadata: { a: "x".repeat(70_000) } }, 42209],
  ["a control character", "POST /subjects/a%00/versions", { schema: '"int"' }, 42208],
  ["another id", "POST /subjects/copy/versions", { ...record("Order", ID), id: 999 }, 42207],
  ["version 0", "GET /subjects/copy/versions/0", undefined, 42202],
  ["a missing version", "GET /subjects/copy/versions/9", undefined, 40402],
  ["an unknown level", "PUT /config", { compatibility: "SIDEWAYS" }, 42203],
  ["an unknown mode", "PUT /mode", { mode: "OFF" }, 42204],
  ["an unknown path", "GET /dek-registry/v1/keks", undefined, 404],
])("refuses %s", async (_, route, body, code) => {
  expect(await codeOf(route, body)).toBe(code);
  expect(await codeOf("GET /subjects/bad/versions")).toBe(40401);
});

test("loses no acknowledged registration and reuses no id when the writing broker is killed", async () => {
  const acknowledged: { subject: string; id: number; schema: string }[] = [];
  let isRunning = true;
  const lanes = [1, 2, 3, 1, 2, 3].map(async (brokerId, lane) => {
    for (let n = 0; isRunning; n++) {
      const route = `POST /subjects/kill-${lane}-${n}/versions`;
      // A killed broker refuses connections.
      const answer = await call(route, record(`Kill${lane}_${n}`), brokerId).catch(() => ({}));
      if (answer.id !== undefined) acknowledged.push(answer);
      else await new Promise((resolve) => setTimeout(resolve, 50));
    }
  });
  const progress = async (): Promise<void> => {
    const wanted = acknowledged.length + 30;
    await vi.waitUntil(() => acknowledged.length >= wanted, { timeout: 20_000 });
  };
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  for (let round = 0; round < 2; round++) {
    await progress();
    const [topic] = await admin.describeTopics(["_schemas"]);
    const leader = topic?.partitions[0]?.leader as number;
    await cluster.killBroker(leader);
    await progress();
    await cluster.startBroker(leader);
    await vi.waitUntil(
      async () => (await fetch(`${cluster.httpUrlOf(leader)}/health/caught-up`)).ok,
      { timeout: 20_000 },
    );
  }
  isRunning = false;
  await Promise.all(lanes);
  expect(new Set(acknowledged.map(({ id }) => id)).size).toBe(acknowledged.length);
  for (const brokerId of cluster.brokerIds) {
    const stored = new Map<number, unknown>();
    for (let page = [], offset = 0; offset === 0 || page.length > 0; offset += 1_000) {
      page = await call(`GET /schemas?subjectPrefix=kill&offset=${offset}`, undefined, brokerId);
      for (const version of page) {
        expect(stored.has(version.id)).toBe(false);
        stored.set(version.id, version);
      }
    }
    expect(acknowledged.map(({ id }) => stored.get(id))).toEqual(acknowledged);
  }
  await expect(produce({ keytype: "NOOP" }, {})).rejects.toThrow("only the schema registry");
});
