/** The routes of Confluent's REST Proxy v2 against a real broker. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi } from "../support/http-api.ts";

const JSON_FORMAT = "application/vnd.kafka.json.v2+json";
const BINARY_FORMAT = "application/vnd.kafka.binary.v2+json";
let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, properties: { "auto.create.topics.enable": false } });
  for (const name of ["json", "binary", "empty", "waited"]) {
    const configs = { "max.message.bytes": "1000" };
    await callApi(cluster.httpUrl, "POST /topics", { name, partitions: 2, configs });
  }
});
afterAll(() => cluster.stop());

/** A request with a body is a POST. `format` is its media type, or the accepted one. */
async function rest(path: string, format?: string, body?: string, more = {}) {
  const name = body === undefined ? "accept" : "content-type";
  const response = await fetch(cluster.httpUrl + path, {
    headers: { ...(format !== undefined && { [name]: format }), ...more },
    ...(body !== undefined && { method: "POST", body }),
  });
  const text = await response.text();
  const type = response.headers.get("content-type");
  return { status: response.status, type, text, json: JSON.parse(text) };
}

test("describes brokers, topics and partitions", async () => {
  expect(await rest("/brokers")).toMatchObject({
    type: "application/vnd.kafka.v2+json",
    json: { brokers: [1] },
  });
  expect((await rest("/topics/")).json).toEqual(["binary", "empty", "json", "waited"]);
  const replicas = [{ broker: 1, leader: true, in_sync: true }];
  const partitions = [0, 1].map((partition) => ({ partition, leader: 1, replicas }));
  const configs = { "max.message.bytes": "1000" };
  expect((await rest("/topics/json")).json).toMatchObject({ name: "json", configs, partitions });
  expect((await rest("/topics/json/partitions")).json).toEqual(partitions);
  expect((await rest("/topics/json/partitions/1")).json).toEqual(partitions[1]);
});

test("stores JSON with every digit and without white space, and reads it back", async () => {
  const body = `{"records": [{"key": "a b", "value": { "n": 12345678901234567890.10 }, "partition": 1},
    {"value": null, "partition": 1}]}`;
  expect((await rest("/topics/json", JSON_FORMAT, body)).json).toEqual({
    offsets: [0, 1].map((offset) => ({ partition: 1, offset, error_code: null, error: null })),
    key_schema_id: null,
    value_schema_id: null,
  });
  const path = "/topics/json/partitions/1/records?offset=0";
  expect((await rest(path, JSON_FORMAT)).text).toBe(
    '[{"topic":"json","key":"a b","value":{"n":12345678901234567890.10},"partition":1,"offset":0},{"topic":"json","key":null,"value":null,"partition":1,"offset":1}]\n',
  );
  expect((await rest(path)).json).toMatchObject([
    { key: btoa('"a b"'), value: btoa('{"n":12345678901234567890.10}') },
    { value: null },
  ]);
});

test("writes binary records to the path's partition, and reports each failure", async () => {
  const values = [btoa("1"), btoa("x".repeat(2_000)), "/wA=", ""];
  const body = JSON.stringify({ records: values.map((value) => ({ value })) });
  expect(await rest("/topics/binary/partitions/0", BINARY_FORMAT, body)).toMatchObject({
    status: 200,
    json: { offsets: [{ offset: 0 }, { error_code: 50002 }, { offset: 1 }, { offset: 2 }] },
  });
  const path = "/topics/binary/partitions/0/records?offset=";
  expect((await rest(`${path}1`, BINARY_FORMAT)).json).toMatchObject([
    { value: "/wA=" },
    { value: "" },
  ]);
  expect((await rest(`${path}0&max_bytes=0`)).json).toHaveLength(1);
  expect((await rest(`${path}0`, JSON_FORMAT)).json).toMatchObject([{ value: 1 }]);
  expect((await rest(`${path}1`, JSON_FORMAT)).json).toMatchObject({ error_code: 40601 });
});

test("waits for a record until the timeout", async () => {
  const path = "/topics/waited/partitions/0";
  expect((await rest(`${path}/records?offset=0&timeout=50`)).json).toEqual([]);
  const waiting = rest(`${path}/records?offset=0&timeout=20000`, JSON_FORMAT);
  const metrics = async () => (await fetch(`${cluster.httpUrl}/metrics`)).text();
  await expect.poll(metrics).toMatch(/^ottla_http_event_streams\S* 1$/m);
  await rest(path, JSON_FORMAT, '{"records":[{"value":7}]}');
  expect((await waiting).json).toMatchObject([{ value: 7, offset: 0 }]);
});

const ONE = '{"records":[{"value":1}]}';

test.each([
  ["/topics/missing", undefined, undefined, 40401, "missing"],
  ["/topics/missing", JSON_FORMAT, ONE, 40401, "missing"],
  ["/topics/empty/partitions/2", undefined, undefined, 40402, "0 to 1"],
  ["/topics/empty/partitions/2", JSON_FORMAT, ONE, 40402, "0 to 1"],
  ["/topics/empty/partitions/2/records?offset=0", undefined, undefined, 40402, "0 to 1"],
  ["/topics/empty/partitions/0/records", undefined, undefined, 400, "offset is missing"],
  ["/topics/empty/partitions/0/records?offset=5", undefined, undefined, 40002, "ends at 0"],
  ["/topics/empty/partitions/0/records?offset=0", "text/xml", undefined, 406, JSON_FORMAT],
  ["/topics/empty", "application/vnd.kafka.avro.v2+json", ONE, 415, JSON_FORMAT],
  ["/topics/empty", JSON_FORMAT, "{", 400, "not valid JSON"],
  ["/topics/empty", JSON_FORMAT, '{"records":[]}', 422, "at least one record"],
  ["/topics/empty", JSON_FORMAT, '{"records":[{},{"headers":[]}]}', 422, "records[1].headers"],
  ["/topics/empty", BINARY_FORMAT, '{"records":[{},{"key":"?"}]}', 422, "records[1].key"],
  ["/topics/empty/other", undefined, undefined, 404, "the routes are"],
  ["/brokers", JSON_FORMAT, ONE, 405, "expected GET"],
  ["/consumers/billing", "application/vnd.kafka.v2+json", "{}", 501, "text/event-stream"],
])("refuses %s (%s, %s) with %i, and writes nothing", async (path, format, body, code, words) => {
  expect(await rest(path, format, body)).toMatchObject({
    status: Number(String(code).slice(0, 3)),
    json: { error_code: code, message: expect.stringContaining(words) },
  });
  expect((await callApi(cluster.httpUrl, "GET /topics/empty/records")).json.records).toEqual([]);
});

test("refuses a write from another site", async () => {
  const refused = await rest("/topics/empty", JSON_FORMAT, ONE, { origin: "http://localhost:1" });
  expect(refused).toMatchObject({ status: 403, json: { error_code: 403 } });
});
