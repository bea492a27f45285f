/** A topic that demands its schema, through each way of writing to a real cluster. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, credentials } from "@grpc/grpc-js";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { Admin, Producer, QueueConsumer } from "../../src/client/index.ts";
import { protobufSerializer, SchemaRegistry } from "../../src/client/schema/index.ts";
import { ottla } from "../../src/gen/ottla.js";
import { frame } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { ottla as command } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";

const DEMAND = { "confluent.value.schema.validation": "true" };
const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000, interval: 20 });
const directory = mkdtempSync(join(tmpdir(), "ottla-demands-"));
let cluster: Cluster;
let admin: Admin;
let registry: SchemaRegistry;

beforeAll(async () => {
  const properties = { "offsets.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0 };
  cluster = await startCluster({ properties });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  registry = new SchemaRegistry({ url: cluster.httpUrl });
});

afterAll(async () => {
  await admin?.close();
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

/** Returns a value of a new version of the topic's subject. */
async function newValue(topic: string, title = topic): Promise<Buffer> {
  const schema = JSON.stringify({ title, type: "object" });
  const id = await registry.register(`${topic}-value`, { schemaType: "JSON", schema });
  return frame(id, Buffer.from("{}"));
}

/** Returns once every broker knows the topic. */
async function newTopic(name: string, configs: object = DEMAND, partitions = 1): Promise<string> {
  await admin.createTopics([{ name, partitions, replicationFactor: 3, configs: { ...configs } }]);
  for (const server of cluster.bootstrapServers) {
    await using own = new Admin({ bootstrapServers: server });
    await eventually(() => own.describeTopics([name]));
  }
  return name;
}

async function countOf(topic: string): Promise<number> {
  return (await callApi(cluster.httpUrl, `GET /topics/${topic}/records`)).json.records.length;
}

function run(words: string, input = "") {
  const environment = {
    OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(),
    OTTLA_REGISTRY_URL: cluster.httpUrl,
  };
  return command(words.split(" "), { environment, input, cwd: directory });
}

test("every leader takes a schema that was registered a moment ago, and refuses other bytes", async () => {
  const topic = await newTopic("fresh", DEMAND, 3);
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  for (let round = 0; round < 10; round++) {
    const value = await newValue(topic, `version ${round}`);
    await Promise.all([0, 1, 2].map((partition) => producer.send({ topic, partition, value })));
  }
  await expect(producer.send({ topic, value: "{oops" })).rejects.toMatchObject({
    code: "INVALID_RECORD",
    message: expect.stringContaining("encode the value with a schema of subject fresh-value"),
  });
  await producer.send({ topic, key: "gone", value: null });
  expect(await countOf(topic)).toBe(31);
  const pages = cluster.brokerIds.map(async (id) =>
    (await fetch(`${cluster.httpUrlOf(id)}/metrics`)).text(),
  );
  const counts = (await Promise.all(pages))
    .join("")
    .match(/^ottla_registry_refused_records_total.*/gm);
  expect(counts?.map((line) => line.split(" ")[1]).sort()).toEqual(["0", "0", "1"]);
});

test("a Kafka client's compressed batches and transactions are checked, and their markers pass", async () => {
  const topic = await newTopic("kafka");
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    logLevel: kafkajs.logLevel.NOTHING,
  });
  const producer = kafka.producer({
    transactionalId: "demands",
    maxInFlightRequests: 1,
    idempotent: true,
  });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  const [value, compression] = [await newValue(topic), kafkajs.CompressionTypes.GZIP];
  const bad = await producer.transaction();
  const messages = [{ value }, { value: await newValue("another") }];
  await expect(bad.send({ topic, compression, messages })).rejects.toMatchObject({ code: 87 });
  await bad.abort();
  const good = await producer.transaction();
  await good.send({ topic, compression, messages: [{ value }] });
  await good.commit();
  await eventually(async () => expect(await countOf(topic)).toBe(1));
});

test("a record-name strategy follows the Protobuf message that a record has", async () => {
  const topic = await newTopic("named", {
    ...DEMAND,
    "confluent.value.subject.name.strategy":
      "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
  });
  const schema = 'syntax = "proto3"; package shop; message Order {} message Refund {}';
  const encoded = (messageName: string, subjectNameStrategy: "topic" | "topic-record") =>
    protobufSerializer(registry, { schema, messageName, subjectNameStrategy })({}, { topic });
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  await producer.send({ topic, value: await encoded("shop.Refund", "topic-record") });
  await expect(
    producer.send({ topic, value: await encoded("shop.Order", "topic") }),
  ).rejects.toThrow("not a version of subject named-shop.Order");
});

test("a scheduled or deduplicated record is checked on its arrival, and not at its delivery", async () => {
  const topic = await newTopic("later");
  const value = await newValue(topic);
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  const sent = await Promise.allSettled([
    producer.send({ topic, value: "{oops", delayMs: 1 }),
    producer.send({ topic, value, deduplication: { id: "a", ttlMs: 60_000 } }),
    producer.send({
      topic,
      value: frame(999_999, value),
      deduplication: { id: "b", ttlMs: 60_000 },
    }),
  ]);
  expect(sent.map((each) => (each.status === "rejected" ? each.reason.code : "ok"))).toEqual([
    "INVALID_RECORD",
    "ok",
    "INVALID_RECORD",
  ]);
  const open = await newTopic("later-open", {});
  await producer.send({ topic: open, value: "from before", delayMs: 2_000 });
  const altered = await callApi(cluster.httpUrl, `PATCH /topics/${open}/configs`, {
    configs: DEMAND,
  });
  expect(altered.status).toBe(200);
  await eventually(async () => expect([await countOf(topic), await countOf(open)]).toEqual([1, 1]));
});

test("a queue's dead letters reach a topic that demands a schema", async () => {
  const [jobs, dead] = [await newTopic("jobs", {}), await newTopic("dead")];
  await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
  await producer.send({ topic: jobs, value: "{oops" });
  await using queue = new QueueConsumer({
    bootstrapServers: cluster.bootstrapServers,
    groupId: "workers",
    topics: [jobs],
    deadLetterTopic: dead,
  });
  for await (const job of queue) {
    await job.reject("it has no schema");
    break;
  }
  await eventually(async () => expect(await countOf(dead)).toBe(1));
});

test("a bad record fails alone over HTTP, even without acknowledgements, and over gRPC", async () => {
  const topic = await newTopic("gateway");
  const good = await newValue(topic);
  const values = [good, Buffer.from("{oops"), frame(999_999, good), good];
  const texts = values.map((value) => value.toString("base64"));
  const records = texts.map((value) => ({ value, valueEncoding: "base64" }));
  for (const acks of ["all", "0"]) {
    const answer = await callApi(
      cluster.httpUrl,
      `POST /topics/${topic}/records?acks=${acks}`,
      records,
    );
    expect(answer).toMatchObject({ status: 207, json: { failed: 2 } });
    expect(JSON.stringify(answer.json.results[2])).toContain(
      "record 2: the value names schema 999999",
    );
  }
  const proxied = await fetch(`${cluster.httpUrl}/topics/${topic}`, {
    method: "POST",
    headers: { "content-type": "application/vnd.kafka.binary.v2+json" },
    body: JSON.stringify({ records: texts.map((value) => ({ value })) }),
  });
  const { offsets } = (await proxied.json()) as { offsets: { error: string | null }[] };
  expect(offsets.map(({ error }) => error !== null)).toEqual([false, true, true, false]);
  const client = new Client(cluster.bootstrapServers[0] as string, credentials.createInsecure());
  onTestFinished(() => client.close());
  const { SendRequest, SendResponse } = ottla.v1;
  const sent = await new Promise((resolve, reject) =>
    client.makeUnaryRequest(
      "/ottla.v1.Records/Send",
      (request: object) => Buffer.from(SendRequest.encode(request).finish()),
      (bytes) => SendResponse.decode(bytes),
      { topic, records: values.map((value) => ({ value })) },
      (error, response) => (error ? reject(error) : resolve(response)),
    ),
  );
  expect(sent).toMatchObject({ failed: 2 });
  await eventually(async () => expect(await countOf(topic)).toBe(8));
});

test("a careful write and an import get the refusal, and no question", async () => {
  const topic = await newTopic("careful");
  await newValue(topic);
  const post = (path: string, body: unknown, headers = {}) =>
    callApi(cluster.httpUrl, `POST /topics/${topic}/${path}`, body, headers);
  const refused = await post("records?careful=true", { value: "{oops" });
  expect([refused.status, refused.text]).toEqual([
    400,
    expect.stringContaining("has no schema id"),
  ]);
  const encoded = await post(`records?careful=true&valueSubject=${topic}-value`, { value: {} });
  expect(encoded.status).toBe(200);
  const dump = '{"value":null}\n{"value":"{oops"}\n';
  const checked = await post("import/check", dump, { "content-type": "application/x-ndjson" });
  expect(checked.text).toContain("line 2: the value has no schema id");
});

test("ottla apply sets the demand, and ottla produce refuses before it writes", async () => {
  const file = (name: string, ...lines: string[]) =>
    writeFileSync(join(directory, name), `${lines.join("\n")}\n`);
  file(
    "shop.yaml",
    "topics: [{ name: shop, partitions: 1, configs: { confluent.value.schema.validation: true } }]",
    `subjects: [{ name: shop-value, schema: '"int"' }]`,
  );
  expect(await run("apply shop.yaml")).toMatchObject({ code: 0 });
  expect(await run("apply shop.yaml --check")).toMatchObject({ code: 0 });
  await eventually(async () =>
    expect(await admin.describeTopics(["shop"])).toMatchObject([{ demandsSchema: ["value"] }]),
  );
  const advice = expect.stringContaining(
    "add --value-subject with their subject, such as shop-value",
  );
  expect(await run("produce shop", "1\n")).toMatchObject({ code: 2, stdout: "", stderr: advice });
  expect(await run("produce shop --value-subject shop-value", "1\n")).toMatchObject({ code: 0 });
  const dump = (await run("consume shop --from beginning --until end --output json")).stdout.trim();
  file("mixed.jsonl", dump, '{"value":"{oops"}');
  expect(await run("produce shop mixed.jsonl --input json")).toMatchObject({
    code: 5,
    stderr: advice,
  });
  expect(await countOf("shop")).toBe(1);
  expect(await run("produce shop --input json", dump)).toMatchObject({ code: 0 });
  expect(await run("produce shop --key a --null-value NULL", "NULL\n")).toMatchObject({ code: 0 });
  expect(await countOf("shop")).toBe(3);
});
