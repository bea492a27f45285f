/** The gRPC service Records against a real cluster, through a plain gRPC client. */

import { Client, credentials, type StatusObject } from "@grpc/grpc-js";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { RECORDS_LIMITS } from "../../src/api/grpc/records/limits.ts";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { ottla } from "../../src/gen/ottla.js";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { ottla as command, jsonLines } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";

const { v1 } = ottla;
const TYPES = {
  Send: [v1.SendRequest, v1.SendResponse],
  SendStream: [v1.SendRequest, v1.SendResponse],
  Read: [v1.ReadRequest, v1.ReadResponse],
  Subscribe: [v1.SubscribeRequest, v1.SubscribeResponse],
} as const;
type Method = keyof typeof TYPES;
type Stored = Required<ottla.v1.StoredRecord.$Properties>;

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  const properties = {
    "offsets.topic.num.partitions": 3,
    "group.initial.rebalance.delay.ms": 0,
    "group.min.session.timeout.ms": 100,
    "auto.create.topics.enable": false,
  };
  cluster = await startCluster({ properties });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
});
afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 20 });
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, at) => from + at);
const numbered = (from: number, to: number, padding = "") =>
  numbers(from, to).map((n) => ({ value: Buffer.from(`${n}${padding}`) }));
const valuesOf = (records: readonly Stored[]) =>
  records.map(({ value }) => Number.parseInt(String(value), 10));
const sorted = (values: readonly number[]) => values.toSorted((left, right) => left - right);

/** A Buffer is sent as it is. */
function open(method: Method, broker = 0) {
  const client = new Client(cluster.bootstrapServers[broker] ?? "", credentials.createInsecure());
  const [request, response] = TYPES[method];
  const stream = client.makeBidiStreamRequest(
    `/ottla.v1.Records/${method}`,
    (message: object) =>
      Buffer.isBuffer(message) ? message : Buffer.from(request.encode(message).finish()),
    (bytes) => response.decode(bytes),
  );
  // biome-ignore lint/suspicious/noExplicitAny: the tests check the shape themselves
  const responses: any[] = [];
  stream.on("data", (each) => responses.push(each)).on("error", () => undefined);
  const ended = new Promise<string>((resolve) =>
    stream.on("status", ({ details, metadata }: StatusObject) => {
      const [code] = metadata.get("ottla-error-code");
      setImmediate(resolve, code === undefined ? details : `${code}: ${details}`);
    }),
  );
  onTestFinished(() => {
    stream.cancel();
    client.close();
  });
  const records = (): Stored[] => responses.flatMap((each) => each.records);
  return { stream, responses, ended, records };
}

async function call(method: Method, ...requests: readonly object[]) {
  const { ended, records, responses, stream } = open(method);
  for (const request of requests) stream.write(request);
  stream.end();
  return { status: await ended, responses, records: records() };
}

async function newTopic(topic: string, partitions: number, records: readonly object[] = []) {
  await admin.createTopics([{ name: topic, partitions, replicationFactor: 3 }]);
  expect(await call("Send", { topic, records })).toMatchObject({ responses: [{ failed: 0 }] });
  return topic;
}

async function committed(groupId: string, topic: string): Promise<number | null | undefined> {
  await using consumer = new Consumer({ bootstrapServers: cluster.bootstrapServers, groupId });
  return (await consumer.committed([{ topic, partition: 0 }]))[0]?.offset;
}

const startOf = (topic: string, more = {}) => ({
  start: { groupId: topic, topics: [topic], ...more },
});

test("a record that the topic refuses fails alone in a stream", async () => {
  const topic = await newTopic("refusing", 1);
  const invalid = { headers: Array(65_537).fill({}) };
  const requests = [numbered(0, 2), [...numbered(2, 3), invalid], numbered(3, 5)];
  const { responses } = await call(
    "SendStream",
    ...requests.map((records) => ({ topic, records })),
  );
  expect(responses.map(({ failed }) => failed)).toEqual([0, 1, 0]);
  expect(responses[1].results[1].error.message).toMatch(/^record 1 has 65537 headers/);
  expect(valuesOf((await call("Read", { topic })).records)).toEqual(numbers(0, 5));
});

test("Read searches by key and time, and says what it has left out", async () => {
  const nowMs = Date.now();
  const rows = [
    ["a", 1],
    ["a", 9],
    ["b", 2],
    ["a", 2],
    ["a", 0],
  ] as const;
  const records = rows.map(([key, ms], n) => {
    return { key: Buffer.from(key), value: Buffer.from(`${n}`), timestamp: nowMs + ms };
  });
  const topic = await newTopic("searched", 1, records);
  const search = { topic, key: Buffer.from("a"), since: nowMs + 1, until: nowMs + 3 };
  const found = await call("Read", search);
  expect(valuesOf(found.records)).toEqual([0, 3]);
  expect(found.responses).toMatchObject([{ scanned: 5, remaining: 0 }]);
  expect((await call("Read", { ...search, follow: true })).status).toMatch("INVALID_REQUEST");
  await using holder = new Producer({ ...cluster.clientOptions, transactionalId: "holder" });
  await holder.transaction(async (transaction) => {
    await transaction.send({ topic, value: "open" });
    expect((await call("Read", { topic, filter: "value.n > 1" })).responses).toMatchObject([
      { unchecked: { count: 5 }, heldBack: [{ fromOffset: 5, transactionalId: "holder" }] },
    ]);
  });
});

test("Read counts the records with a schema that its search cannot check", async () => {
  const encoded = Buffer.from("\0\0\0\0\x01\nalice");
  const topic = await newTopic("encoded", 1, [{ key: encoded, value: encoded }]);
  for (const search of [{ key: Buffer.from("alice") }, { filter: "has(value.total)" }]) {
    expect((await call("Read", { topic, ...search })).responses).toMatchObject([
      { unchecked: { count: 1, reason: expect.stringContaining("names a schema") } },
    ]);
  }
  expect((await call("Read", { topic, key: encoded })).records).toHaveLength(1);
});

test("deduplication ids are shared with the SDK, HTTP, the command and kafkajs", async () => {
  const topic = await newTopic("once", 1);
  const record = (n: number) => ({
    value: Buffer.from(`${n}`),
    deduplication: { id: `id${n}`, ttlMs: 3_600_000 },
  });
  const [stored, dropped] = [{ duplicate: false }, { duplicate: true }];
  expect(await call("Send", { topic, records: [record(1), record(1)] })).toMatchObject({
    responses: [{ results: [stored, dropped] }],
  });

  await using producer = new Producer(cluster.clientOptions);
  expect(await producer.sendBatch(topic, [record(1), { value: "0" }, record(2)])).toMatchObject([
    dropped,
    { topic },
    stored,
  ]);

  const post = (body: unknown, headers = {}) =>
    callApi(cluster.httpUrl, "POST /topics/once/records", body, headers);
  const keyed = () => post([{ value: "3" }, { value: "4" }], { "Idempotency-Key": '"request"' });
  expect((await keyed()).json.results).toMatchObject([stored, stored]);
  expect((await keyed()).json.results).toMatchObject([dropped, dropped]);
  expect((await post({ ...record(2), value: "2" })).json.results).toMatchObject([
    { ...dropped, topic: "__scheduled" },
  ]);

  const words = `produce once --deduplication-id request -b ${cluster.bootstrapServers}`;
  const { stdout } = await command(words.split(" "), { input: "3\n4\n5\n" });
  expect(jsonLines(stdout)).toMatchObject([{ acknowledged: 3, duplicates: 2, failed: 0 }]);

  const byKey = kafkajs.Partitioners.DefaultPartitioner();
  const client = new kafkajs.Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer({
    createPartitioner: () => (args) => byKey({ ...args, message: { key: topic, value: null } }),
  });
  await client.connect();
  onTestFinished(() => client.disconnect());
  const messages = [2, 6, 6, 7].map((n) => ({
    value: `${n}`,
    headers: {
      "ottla.schedule.topic": topic,
      "ottla.deduplication.id": `id${n}`,
      "ottla.deduplication.ttl.ms": "3600000",
    },
  }));
  await expect(client.send({ topic, messages })).rejects.toMatchObject({ type: "INVALID_RECORD" });
  await client.send({ topic: "__scheduled", messages, compression: kafkajs.CompressionTypes.GZIP });

  const read = async () => (await call("Read", { topic })).records;
  await eventually(async () =>
    expect(valuesOf(await read()).filter((n) => n > 0)).toEqual(numbers(1, 8)),
  );
  // Copies keep their headers, and are neither refused nor dropped.
  expect(await call("Send", { topic, records: await read() })).toMatchObject({
    responses: [{ failed: 0 }],
  });
  await eventually(async () => expect(await read()).toHaveLength(16));
  await eventually(async () => {
    const scrapes = cluster.brokerIds.map(async (id) =>
      (await fetch(`${cluster.httpUrlOf(id)}/metrics`)).text(),
    );
    const all = (await Promise.all(scrapes)).join();
    expect(all).toContain('ottla_deduplication_ids{topic="once"} 7');
    expect(all).toMatch(/ottla_deduplication_duplicates_total [1-9]/);
  });
});

describe("Send and Read", () => {
  test("keep null apart from empty, and report each record's place or error", async () => {
    const topic = await newTopic("plain", 3);
    const empty = Buffer.alloc(0);
    const headers = [{ key: "a", value: empty }, { key: "b" }];
    const records = [
      { key: empty, partition: 2, timestamp: 5, headers },
      { value: Buffer.alloc(2_000_000), partition: 2 },
      { value: empty, partition: 2 },
    ];
    const results = [
      { partition: 2, offset: 0, timestamp: 5 },
      { error: { code: "MESSAGE_TOO_LARGE" } },
      { partition: 2, offset: 1 },
    ];
    expect(await call("Send", { topic, records })).toMatchObject({
      responses: [{ failed: 1, results }],
    });
    expect((await call("Read", { topic })).records).toMatchObject([
      { topic, key: empty, value: null, headers: [{ value: empty }, { value: null }] },
      { key: null, value: empty, offset: 1 },
    ]);
  });

  test("SendStream keeps the order of its requests, and stops at one that is refused", async () => {
    const topic = await newTopic("pipelined", 1);
    const requests = [numbered(0, 5_000), ...numbers(5_000, 5_300).map((n) => numbered(n, n + 1))];
    const { responses, status } = await call(
      "SendStream",
      ...requests.map((records) => ({ topic, records })),
      { topic: "missing", records: numbered(0, 1) },
      { topic, records: numbered(0, 1) },
    );
    expect(status).toMatch(/^UNKNOWN_TOPIC_OR_PARTITION/);
    expect(responses.map((each) => each.results[0].offset)).toEqual([0, ...numbers(5_000, 5_300)]);
    expect(valuesOf((await call("Read", { topic })).records)).toEqual(numbers(0, 5_300));
    expect(valuesOf((await call("Read", { topic, last: 2 })).records)).toEqual([5_298, 5_299]);
  });

  test("Read fits a client's default message size, and a cursor continues it on any broker", async () => {
    const topic = await newTopic("large", 3, numbered(0, 60, " ".repeat(100_000)));
    const { records, responses, status } = await call("Read", { topic });
    expect([status, sorted(valuesOf(records))]).toEqual(["OK", numbers(0, 60)]);
    const [first] = responses;
    for (const broker of [0, 1, 2]) {
      const rest = open("Read", broker);
      rest.stream.end({ topic, cursor: first.cursor });
      expect(await rest.ended).toBe("OK");
      expect(sorted(valuesOf([...first.records, ...rest.records()]))).toEqual(numbers(0, 60));
    }
  });

  test.each([false, true])(
    "Read with follow=%s fails at deleted records, unless it allows gaps",
    async (follow) => {
      const topic = await newTopic(`overtaken-${follow}`, 1, numbered(0, 2));
      const { cursor } = (await call("Read", { topic })).responses.at(-1);
      await call("Send", { topic, records: numbered(2, 6) });
      await admin.deleteRecords([{ topic, partition: 0, beforeOffset: 5 }]);
      const { status } = await call("Read", { topic, cursor, follow });
      expect(status).toMatch(/^OFFSET_OUT_OF_RANGE: offsets 2 to 4 of /);
      const rest = open("Read");
      rest.stream.end({ topic, cursor, follow, allowGaps: true });
      await eventually(() => expect(valuesOf(rest.records())).toEqual([5]));
      expect(rest.responses.flatMap(({ gaps }) => gaps)).toMatchObject([
        { topic, fromOffset: 2, toOffset: 5 },
      ]);
    },
  );

  test("Read follows a topic", async () => {
    const topic = await newTopic("followed", 3, numbered(0, 3));
    const tail = open("Read", 1);
    tail.stream.end({ topic, fromEnd: true, follow: true });
    await eventually(() => expect(tail.responses).toHaveLength(1));
    await call("Send", { topic, records: numbered(3, 6) });
    await eventually(() => expect(sorted(valuesOf(tail.records()))).toEqual([3, 4, 5]));
  });
});

describe("Subscribe", () => {
  test("commits only what precedes the first unacknowledged record", async () => {
    const topic = await newTopic("gap", 1, numbered(0, 10));
    const member = open("Subscribe");
    member.stream.write(startOf(topic, { maxUnacknowledged: 4 }));
    await eventually(() => expect(valuesOf(member.records())).toEqual(numbers(0, 4)));
    expect(member.responses[0].assigned).toMatchObject([{ topic, partition: 0 }]);
    member.stream.write({ acknowledge: [0, 1, 3, 9].map((offset) => ({ topic, offset })) });
    await eventually(async () => expect(await committed(topic, topic)).toBe(2));
    expect(valuesOf(member.records())).toEqual(numbers(0, 7));
    member.stream.end({ acknowledge: [{ topic, offset: 2 }] });
    expect([await member.ended, await committed(topic, topic)]).toEqual(["OK", 4]);
  });

  test("starts at the end only if asked, and names the offsets that are gone", async () => {
    const topic = await newTopic("gone", 1, numbered(0, 3));
    const live = open("Subscribe");
    live.stream.write(startOf(topic, { fromEnd: true }));
    await eventually(async () => expect(await committed(topic, topic)).toBe(3));
    live.stream.end();
    expect([await live.ended, live.records()]).toEqual(["OK", []]);
    await call("Send", { topic, records: numbered(3, 9) });
    await admin.deleteRecords([{ topic, partition: 0, beforeOffset: 7 }]);
    const start = startOf(topic, { fromEnd: true, autoAcknowledge: true, credit: 2 });
    const { records, responses } = await call("Subscribe", start);
    expect(valuesOf(records)).toEqual([7, 8]);
    const gaps = responses.flatMap((each) => each.gaps);
    expect(gaps).toMatchObject([{ topic, fromOffset: 3, toOffset: 7 }]);
  });

  test("sends no more than its credit, and a half-closed stream ends when that is used", async () => {
    const topic = await newTopic("credit", 1, numbered(0, 5_000));
    const start = startOf(topic, { autoAcknowledge: true, credit: 2 });
    const first = await call("Subscribe", start, { credit: 1 });
    expect([first.status, valuesOf(first.records)]).toEqual(["OK", [0, 1, 2]]);
    const second = await call("Subscribe", start, { credit: 4_995 });
    expect(valuesOf(second.records)).toEqual(numbers(3, 5_000));
  });

  test("a member without credit lets the group rebalance, and a broken stream leaves it", async () => {
    const records = numbered(0, 40).map((each, index) => ({ ...each, partition: index % 2 }));
    const topic = await newTopic("shared", 2, records);
    const stalled = open("Subscribe");
    stalled.stream.write(startOf(topic, { credit: 1, autoAcknowledge: true }));
    await eventually(() => expect(stalled.records()).toHaveLength(1));
    const other = open("Subscribe", 1);
    other.stream.end(startOf(topic, { autoAcknowledge: true }));
    await eventually(() => expect(other.records().length).toBeGreaterThanOrEqual(19));
    expect(stalled.responses.flatMap((each) => each.revoked)).toHaveLength(2);
    stalled.stream.write({ credit: 2 });
    await eventually(() => expect(stalled.records()).toHaveLength(3));
    stalled.stream.cancel();
    const all = () => sorted(valuesOf([...stalled.records(), ...other.records()]));
    await eventually(() => expect(all()).toEqual(numbers(0, 40)));
  });
});

describe("bad input", () => {
  const topic = "refusals";
  beforeAll(async () => {
    await admin.createTopics([{ name: topic, partitions: 1 }]);
  });

  test.each<[Method, RegExp, object[]]>([
    ["Send", /^INVALID_REQUEST: acks is 2/, [{ topic, acks: 2 }]],
    ["Send", /^INVALID_REQUEST: .*no request/, []],
    ["Send", /^INVALID_REQUEST: .*ottla.proto/, [Buffer.from([0x12, 0x7f])]],
    ["Send", /^UNKNOWN_TOPIC.*no partition 1/, [{ topic, records: [{}, { partition: 1 }] }]],
    ["Send", /^LIMIT_EXCEEDED: .*50001 records/, [{ topic, records: Array(50_001).fill({}) }]],
    ["Send", /^LIMIT_EXCEEDED: .*headers/, [{ records: [{ headers: Array(200_001).fill({}) }] }]],
    ["SendStream", /^LIMIT_EXCEEDED: .*bytes/, [{ records: [{ key: Buffer.alloc(9_000_000) }] }]],
    ["Read", /^UNKNOWN_TOPIC/, [{ topic: "missing" }]],
    ["Read", /^INVALID_REQUEST: cursor/, [{ topic, cursor: "x" }]],
    ["Read", /^INVALID_REQUEST: last is 0/, [{ topic, last: 0 }]],
    ["Subscribe", /^INVALID_REQUEST: start is missing/, [{ credit: 1 }]],
    ["Subscribe", /^INVALID_GROUP_ID/, [startOf(topic, { groupId: "" })]],
    ["Subscribe", /^UNKNOWN_TOPIC/, [startOf("missing")]],
    ["Subscribe", /^INVALID_REQUEST: credit is 1/, [startOf(topic), { credit: 1 }]],
  ])("%s fails with %s", async (method, status, requests) => {
    expect((await call(method, ...requests)).status).toMatch(status);
    expect((await call("Read", { topic })).records).toEqual([]);
  });

  test("a reader that stops pauses only its own stream, and then misses nothing", async () => {
    const padding = " ".repeat(100_000);
    const paused = await newTopic("paused", 1, numbered(0, 60, padding));
    const slow = open("Read");
    slow.stream.pause().end({ topic: paused });
    expect(valuesOf((await call("Read", { topic: paused })).records)).toEqual(numbers(0, 60));
    expect(slow.records()).toEqual([]);
    slow.stream.resume();
    await eventually(() => expect(valuesOf(slow.records())).toEqual(numbers(0, 60)));
  });

  test("a stream beyond the limit is refused until another one ends", async () => {
    const streams = numbers(0, RECORDS_LIMITS.streamsCount + 1).map(() => open("SendStream", 2));
    expect(await Promise.race(streams.map(({ ended }) => ended))).toMatch(/^THROTTLING.*128/);
    for (const { stream } of streams) stream.end();
    await Promise.all(streams.map(({ ended }) => ended));
    const later = open("Read", 2);
    later.stream.end({ topic });
    expect(await later.ended).toBe("OK");
  });
});

test("when its broker is killed, a subscriber gets its unacknowledged records from another", async () => {
  const topic = await newTopic("failover", 1, numbered(0, 6));
  const member = open("Subscribe", 2);
  member.stream.write(startOf(topic, { sessionTimeoutMs: 1_500 }));
  await eventually(() => expect(member.records()).toHaveLength(6));
  member.stream.write({ acknowledge: member.records().slice(0, 2) });
  await eventually(async () => expect(await committed(topic, topic)).toBe(2));
  await cluster.killBroker(3);
  expect(await member.ended).not.toBe("OK");
  const next = await call("Subscribe", startOf(topic, { autoAcknowledge: true, credit: 4 }));
  expect(valuesOf(next.records)).toEqual([2, 3, 4, 5]);
});
