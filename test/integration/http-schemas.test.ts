/** Records with schemas in `/api/v1`. Schemas are registered on one broker and used on the others. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { RecordPage } from "../../src/api/http/v1/records-contract.ts";
import { Subject, SubjectPage } from "../../src/api/http/v1/subjects-contract.ts";
import { frame, frameInHeader } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi, openTail } from "../support/http-api.ts";

const AVRO = '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ autoCreateTopics: true, properties: { "num.partitions": 1 } });
});
afterAll(() => cluster.stop());

const write = (topic: string, query: string, body: unknown) =>
  callApi(cluster.httpUrlOf(2), `POST /topics/${topic}/records?${query}`, body);
const get = (path: string) => callApi(cluster.httpUrlOf(3), `GET ${path}`);
const read = async (topic: string, query = "") =>
  RecordPage.parse((await get(`/topics/${topic}/records?${query}`)).json).records;
const filter = (expression: string) => `filter=${encodeURIComponent(expression)}`;

async function register(subject: string, schema: string, schemaType = "AVRO") {
  const response = await fetch(`${cluster.httpUrlOf(1)}/subjects/${subject}/versions`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ schema, schemaType }),
  });
  expect(response.status).toBe(200);
  return (await response.json()) as { id: number; guid: string };
}

test.each([
  ["AVRO", AVRO],
  ["JSON", '{"type":"object","properties":{"id":{"type":"integer"}}}'],
  ["PROTOBUF", 'syntax = "proto3"; message Order { int32 id = 1; }'],
])("%s is written from JSON, and decoded in pages, tails and filters", async (type, schema) => {
  const subject = `${type}-value`;
  const { id } = await register(subject, schema, type);
  const values = [{ id: 1 }, { id: 200 }, null];
  const records = values.map((value) => ({ value }));
  expect(await write(type, `valueSubject=${subject}`, records)).toMatchObject({ status: 200 });
  const page = await read(type);
  expect(page.map(({ decodedValue }) => decodedValue ?? null)).toEqual(values);
  expect(page[0]?.valueSchema).toMatchObject({ id, subject, version: 1, type, error: null });
  expect(await read(type, filter("value.id > 100"))).toEqual([page[1]]);
  const path = `/topics/${type}/records?from=beginning&${filter("value.id == 1")}`;
  using tail = await openTail(cluster.httpUrlOf(1), path);
  await vi.waitFor(() => expect(tail.records).toEqual([page[0]]), { timeout: 20_000 });

  await write(`${type}-copy`, "", page);
  const stored = await read(type, "encoding=base64&decode=false");
  expect(stored[0]).not.toHaveProperty("valueSchema");
  expect(await read(`${type}-copy`, "encoding=base64&decode=false")).toEqual(stored);
});

test("keeps every digit, encodes a string key, and names the topic's own subject", async () => {
  await Promise.all([register("long-key", '"string"'), register("long-value", AVRO)]);
  const body = '{"key":"alice","value":{"id":9007199254740993}}';
  await write("long", "keySubject=long-key&valueSubject=long-value", body);
  const wanted = filter('key == "alice" && value.id == 9007199254740993');
  expect(await read("long", `encoding=text&${wanted}`)).toMatchObject([
    {
      decodedKey: '"alice"',
      decodedValue: '{"id":9007199254740993}',
      valueSchema: { subject: "long-value" },
    },
  ]);
});

test("finds a GUID in a header, and returns undecodable records as bytes with the reason", async () => {
  const { guid, id } = await register("mixed-value", AVRO);
  const { header } = frameInHeader(guid, Buffer.of(2), "AVRO");
  const values = [Buffer.of(2), frame(id, Buffer.of(0xff)), frame(9_999, Buffer.of(0xff))];
  const records = values.map((each, index) => ({
    value: each.toString("base64"),
    valueEncoding: "base64",
    headers: index === 0 ? { __value_schema_id: { base64: header.toString("base64") } } : {},
  }));
  await write("mixed", "", records);
  expect(await read("mixed")).toMatchObject([
    { decodedValue: { id: 1 }, valueSchema: { id, guid } },
    { value: records[1]?.value, valueSchema: { id, type: "AVRO", error: expect.any(String) } },
    { value: records[2]?.value, valueSchema: { id: 9_999, subject: null } },
  ]);
});

test("writes nothing if a record does not fit, or the subject is unknown", async () => {
  await register("strict-value", AVRO);
  await write("strict", "", { value: "first" });
  const good = { value: { id: 1 } };
  for (const [query, second, status, field] of [
    ["valueSubject=strict-value", { value: { id: "x" } }, 400, "[1].value"],
    [
      "valueSubject=strict-value",
      { value: "AA==", valueEncoding: "base64" },
      400,
      "[1].valueEncoding",
    ],
    ["valueSubject=missing", good, 404, "valueSubject"],
    ["valueSubject=strict-value&valueVersion=2", good, 404, "valueSubject"],
    ["valueVersion=1", good, 400, "valueVersion"],
  ] as const) {
    expect(await write("strict", query, [good, second])).toMatchObject({
      status,
      json: { error: { field } },
    });
  }
  expect(await read("strict")).toHaveLength(1);
});

test("lists subjects by search and page", async () => {
  for (const name of ["list-b", "list-a"]) await register(name, AVRO);
  expect(SubjectPage.parse((await get("/subjects?search=LIST&offset=1")).json)).toMatchObject({
    total: 2,
    subjects: [{ name: "list-b", versionsCount: 1, compatibility: "BACKWARD" }],
  });
  expect(Subject.parse((await get("/subjects/list-a")).json).versions).toHaveLength(1);
  expect((await get("/subjects/missing")).status).toBe(404);
});

test("writes and decodes after the registry's leader is killed", async () => {
  await register("survivor-value", AVRO);
  await write("survivor", "valueSubject=survivor-value", { value: { id: 1 } });
  const [{ leader }] = (await get("/topics/_schemas/partitions")).json.partitions;
  await cluster.killBroker(leader);
  const other = cluster.httpUrlOf((leader % 3) + 1);
  const path = "/topics/survivor/records";
  await callApi(other, `POST ${path}?valueSubject=survivor-value`, { value: { id: 2 } });
  const { records } = (await callApi(other, `GET ${path}`)).json;
  expect(records).toMatchObject([{ decodedValue: { id: 1 } }, { decodedValue: { id: 2 } }]);
});
