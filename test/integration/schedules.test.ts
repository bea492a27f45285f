/** Scheduled records with the SDK, the command, HTTP and kafkajs, and through a backup and a restore. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { SchedulePage } from "../../src/api/http/v1/schedules-contract.ts";
import { Admin, Consumer, headerText, Producer } from "../../src/client/index.ts";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { compareText } from "../../src/core/base/text.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";

const DAY_MS = 86_400_000;
const store = mkdtempSync(join(tmpdir(), "ottla-schedules-"));
const url = pathToFileURL(store).href;
const properties = {
  "auto.create.topics.enable": false,
  "offsets.topic.num.partitions": 1,
  "transaction.state.log.num.partitions": 1,
};
let cluster: Cluster;
let admin: Admin;
let producer: Producer;

beforeAll(async () => {
  cluster = await startCluster({
    brokers: 2,
    voters: 1,
    properties: { ...properties, "remote.log.storage.url": url },
  });
  admin = new Admin(cluster.clientOptions);
  producer = new Producer(cluster.clientOptions);
});

afterAll(async () => {
  await Promise.all([admin?.close(), producer?.close()]);
  await cluster?.stop();
  rmSync(store, { recursive: true, force: true });
});

async function topicOf(name: string, partitions = 1, configs = {}): Promise<string> {
  await admin.createTopics([{ name, partitions, configs }]);
  return name;
}

async function read(topic: string, count: number, partition = 0, from = cluster) {
  await using consumer = new Consumer(from.clientOptions);
  await consumer.assign([{ topic, partition, offset: "beginning" }]);
  const messages = [];
  for await (const message of consumer) if (messages.push(message) === count) break;
  return messages;
}

async function values(...args: Parameters<typeof read>): Promise<string[]> {
  return (await read(...args)).map(({ value }) => String(value));
}

const command = (words: string, input?: string) =>
  ottla(
    [...words.split(" "), "-b", String(cluster.bootstrapServers)],
    input === undefined ? {} : { input },
  );

test("listing creates no topic", async () => {
  expect(await admin.listSchedules()).toEqual({
    schedules: [],
    total: 0,
    stopped: [],
    cursor: null,
  });
  expect(await admin.listTopics()).toEqual([]);
});

test("records arrive in their key's partition, by due time, and not before it", async () => {
  const topic = await topicOf("sdk", 4);
  const startMs = Date.now();
  await producer.sendBatch(topic, [
    { key: "k", value: "late", delayMs: 400, headers: { own: "1" } },
    { key: "k", value: "past", deliverAt: new Date(startMs - 1_000) },
  ]);
  const [past, late] = await read(topic, 2, partitionOfKey("k", 4));
  expect([String(past.value), String(late.value)]).toEqual(["past", "late"]);
  expect(late.timestamp).toBeGreaterThanOrEqual(startMs + 400);
  expect(late.headers.map(({ key }) => key)).toEqual(["own", "ottla.scheduled.at"]);
  await using custom = new Producer({
    ...cluster.clientOptions,
    partitioner: ({ partitionsCount }) => (partitionOfKey("k", 4) + 1) % partitionsCount,
  });
  await custom.send({ topic, key: "k", value: "custom", delayMs: 0 });
  expect(await values(topic, 1, (partitionOfKey("k", 4) + 1) % 4)).toEqual(["custom"]);
});

test("an id is replaced and cancelled, and pages list each record once", async () => {
  const topic = await topicOf("ids");
  const deliverAt = Date.now() + DAY_MS;
  const ids = ["a", "b", "c", "d", "e"];
  await Promise.all(
    ids.map((scheduleId) => producer.send({ topic, value: "old", scheduleId, deliverAt })),
  );
  await producer.send({ topic, value: "no id", deliverAt: deliverAt + 1 });
  const listed: string[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await admin.listSchedules({ topic, limit: 2, cursor });
    listed.push(...page.schedules.map(({ scheduleId }) => scheduleId));
    cursor = page.cursor;
  }
  expect(listed.toSorted(compareText)).toEqual([expect.stringMatching(/^@/), ...ids]);
  expect(await admin.cancelSchedule({ topic, scheduleId: listed[5] })).toEqual({ cancelled: true });
  expect(await admin.cancelSchedule({ topic, scheduleId: listed[5] })).toEqual({
    cancelled: false,
  });
  await admin.createSchedule({ topic, scheduleId: "a", value: "new", delayMs: 0 });
  const [message] = await read(topic, 1);
  expect([String(message.value), headerText(message, "ottla.scheduled.id")]).toEqual(["new", "a"]);
  expect((await admin.listSchedules({ topic })).total).toBe(4);
});

test("a refused record fails alone, with its reason", async () => {
  const topic = await topicOf("strict", 1, {
    "cleanup.policy": "compact",
    "max.message.bytes": "1000",
  });
  const good = { topic, key: "k", value: "good", delayMs: 0 };
  const cron = { topic, key: "k", value: "v", scheduleId: "c" };
  const outcomes = await Promise.allSettled(
    [
      good,
      { ...good, topic: "missing" },
      { ...good, key: null },
      { ...good, value: "x".repeat(1_000) },
      { ...good, partition: 1 },
      { ...good, topic: "__consumer_offsets" },
      { ...cron, cron: "61 * * * *" },
      { ...cron, cron: "@daily", timeZone: "Mars/Olympus" },
      { ...good, delayMs: -1 },
      good,
    ].map((record) => producer.send(record)),
  );
  const reasons = [
    /^ok$/,
    /missing does not exist/,
    /has no key/,
    /max.message.bytes of topic strict/,
    /no partition 1/,
    /is internal/,
    /minute: 61/,
    /Mars\/Olympus/,
    /delayMs/,
    /^ok$/,
  ];
  expect(
    outcomes.map((each) => (each.status === "fulfilled" ? "ok" : each.reason.message)),
  ).toEqual(reasons.map((reason) => expect.stringMatching(reason)));
  await expect(read("__scheduled", 1)).rejects.toThrow(/cannot be read/);
});

test("kafkajs schedules with headers, also compressed and in a transaction", async () => {
  const topic = await topicOf("kafka");
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    logLevel: kafkajs.logLevel.NOTHING,
  });
  const client = kafka.producer({
    transactionalId: "t",
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  await client.connect();
  const send = (value: string, more: Record<string, string>) => {
    const headers = { "ottla.schedule.topic": topic, ...more };
    return {
      topic: "__scheduled",
      compression: kafkajs.CompressionTypes.GZIP,
      messages: [{ key: "id", value, headers }],
    };
  };
  const aborted = await client.transaction();
  await aborted.send(send("aborted", { "ottla.schedule.delay.ms": "0" }));
  await aborted.abort();
  const committed = await client.transaction();
  await committed.send(
    send("committed", { "ottla.schedule.at": new Date().toISOString(), "ottla.schedule.id": "id" }),
  );
  await committed.commit();
  expect(await values(topic, 1)).toEqual(["committed"]);
  await client.disconnect();
});

test("the command and HTTP create, list and cancel", async () => {
  const topic = await topicOf("tools");
  expect((await command("produce tools --delay 10ms", "soon\n")).code).toBe(0);
  expect(await values(topic, 1)).toEqual(["soon"]);
  const created = await command(
    "schedule create tools yearly --cron @yearly --time-zone Asia/Tokyo --value v",
  );
  expect(created).toMatchObject({ code: 0, stderr: "" });
  const posted = await callApi(
    cluster.httpUrl,
    "POST /topics/tools/records?delayMs=86400000&scheduleId=a%2Fb",
    { value: "v" },
  );
  expect(posted.status).toBe(200);
  expect(jsonLines((await command("schedule list tools --output json")).stdout)).toContainEqual(
    expect.objectContaining({ scheduleId: "yearly", cron: "@yearly", timeZone: "Asia/Tokyo" }),
  );
  expect(
    SchedulePage.parse((await callApi(cluster.httpUrl, "GET /schedules?topic=tools")).json).total,
  ).toBe(2);
  const scrapes = cluster.brokerIds.map(async (id) =>
    (await fetch(`${cluster.httpUrlOf(id)}/metrics`)).text(),
  );
  expect((await Promise.all(scrapes)).join()).toMatch(
    /ottla_scheduled_records\{topic="tools"\} [12]/,
  );
  expect(
    (await callApi(cluster.httpUrl, "DELETE /topics/tools/schedules?scheduleId=a%2Fb")).json,
  ).toEqual({ cancelled: true });
  expect((await command("schedule cancel tools yearly")).code).toBe(0);
  expect(
    (
      await callApi(cluster.httpUrl, "POST /topics/tools/records?deliverAt=1800000000", {
        value: "v",
      })
    ).status,
  ).toBe(400);
});

test("a request with an Idempotency-Key is deduplicated or refused, and never taken for another", async () => {
  await topicOf("keyed", 1, { "max.message.bytes": "1000" });
  const post = async (path: string, body: object, key = "k", type = "application/json") => {
    const response = await fetch(cluster.httpUrl + path, {
      method: "POST",
      headers: { "content-type": type, "idempotency-key": key },
      body: JSON.stringify(body),
    });
    return `${response.status} ${await response.text()}`;
  };
  const [path, record] = ["/api/v1/topics/keyed/records", { value: "v" }];
  expect(await post(path, { ...record, timestamp: 5 })).toMatch(/^400 .*'s timestamp/);
  expect(await post(`${path}?acks=0`, record)).toMatch(/^400 .*acks=0/);
  expect(await post(`${path}?delayMs=0&scheduleId=s`, record)).toMatch(/^400 .*with scheduleId/);
  expect(await post(path, { value: "x".repeat(900) })).toMatch(/^413 .*max.message.bytes/);
  const proxied = [
    "/topics/keyed",
    { records: [record] },
    "k",
    "application/vnd.kafka.json.v2+json",
  ];
  expect(await post(...proxied)).toMatch(/^400 .*REST Proxy/);
  expect(await post(path, record, "")).toMatch(/^200 .*"topic":"keyed"/);
  const own = { ...record, deduplication: { id: "own", ttlMs: 1 } };
  expect(await post(path, own)).toMatch(/^200 .*"duplicate":false/);
  const long = "k".repeat(2_000);
  expect(await post(path, record, long)).toMatch(/^200 .*"duplicate":false/);
  expect(await post(path, record, long)).toMatch(/^200 .*"duplicate":true/);
  for (const other of [{ value: "other" }, { ...record, key: "" }, [record, record]])
    expect(await post(path, other, long)).toMatch(/^422 .*DEDUPLICATION_CONFLICT/);
  expect(await post(`${path}?delayMs=5`, record, long)).toMatch(/^422/);
  const [end] = await admin.listOffsets([{ topic: "keyed", partition: 0, offset: "end" }]);
  expect(end.offset).toBe(3);
});

test("a killed broker repeats and loses nothing", async () => {
  await using single = await startCluster({ brokers: 1, properties, topics: [{ name: "killed" }] });
  await using writer = new Producer(single.clientOptions);
  const sent = Array.from({ length: 1_000 }, (_, index) => `${index}`);
  const firstMs = Date.now() + 1_000;
  await writer.sendBatch(
    "killed",
    sent.map((value, at) => ({ key: "k", value, deliverAt: firstMs + 3 * at })),
  );
  await read("killed", 50, 0, single);
  await single.killBroker(1);
  await single.startBroker(1);
  expect(await values("killed", sent.length, 0, single)).toEqual(sent);
});

test("a restored cluster has the pending records, and repeats no delivered one", async () => {
  const topic = await topicOf("restored");
  await producer.send({ topic, value: "tomorrow", scheduleId: "far", delayMs: DAY_MS });
  await admin.createSchedule({
    topic: await topicOf("ticks"),
    scheduleId: "tick",
    cron: "* * * * * *",
    value: "tick",
  });
  await read("ticks", 1);
  await admin.createBackup();
  await cluster.stop();
  await using target = await startCluster({ brokers: 1, properties });
  const restored = await ottla(["cluster", "restore", url, "-b", String(target.bootstrapServers)]);
  expect(restored.code, restored.stderr).toBe(0);
  const restoredMs = Date.now();
  await using fresh = new Admin(target.clientOptions);
  expect((await fresh.listSchedules({ topic })).schedules).toMatchObject([{ scheduleId: "far" }]);
  const dueTimes = await vi.waitFor(
    async () => {
      const [{ offset }] = await fresh.listOffsets([
        { topic: "ticks", partition: 0, offset: "end" },
      ]);
      const all = (await read("ticks", offset, 0, target)).map((tick) =>
        Number(headerText(tick, "ottla.scheduled.at")),
      );
      expect(all.at(-1)).toBeGreaterThan(restoredMs);
      return all;
    },
    { timeout: 120_000, interval: 500 },
  );
  expect(new Set(dueTimes).size).toBe(dueTimes.length);
});
