/** HTTP writes that a topic refuses, and what becomes of the writes around them. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { errorOfAll, statusOf } from "../../src/api/http/errors.ts";
import { Admin, OttlaError, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

let cluster: Cluster;
let topicsCount = 0;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
});
afterAll(() => cluster.stop());

async function topicWith(configs: Record<string, string>) {
  const name = `topic-${++topicsCount}`;
  await using admin = new Admin(cluster.clientOptions);
  await admin.createTopics([{ name, partitions: 1, configs }]);
  const url = `${cluster.httpUrl}/api/v1/topics/${name}/records`;
  return {
    name,
    url,
    async write(acks: string, records: unknown) {
      const response = await fetch(`${url}?acks=${acks}`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(records),
      });
      return { status: response.status, ...(await response.json()) };
    },
    async keys() {
      const { records } = await (await fetch(`${url}?limit=10000`)).json();
      return records.map(({ key }) => key);
    },
  };
}

const keysUpTo = (length: number) => Array.from({ length }, (_, at) => `k${1_000 + at}`);

test("the broker logs an HTTP write with acks=0 that fails after its response", async () => {
  const { name, write } = await topicWith({ "max.message.bytes": "1000" });
  // Only the scheduler's headers make the record too large.
  expect(await write("0&delayMs=1", { value: "x".repeat(920) })).toMatchObject({ status: 200 });
  await expect
    .poll(() => cluster.logOf(1))
    .toMatch(new RegExp(`max.message.bytes of topic ${name}.*acks=0 failed`));
});

describe.each(["all", "1", "0"])("with acks=%s", (acks) => {
  test.each([
    ["no key", { key: null }, "INVALID_RECORD"],
    ["too many bytes", { value: "x".repeat(1_100_000) }, "MESSAGE_TOO_LARGE"],
    ["an old timestamp", { timestamp: 1 }, "INVALID_TIMESTAMP"],
    ["a future timestamp", { timestamp: 2 * Date.now() }, "INVALID_TIMESTAMP"],
  ])("a record with %s fails alone", async (_, fault, code) => {
    const { keys, write } = await topicWith({
      "cleanup.policy": "compact",
      "message.timestamp.before.max.ms": "3600000",
    });
    const valid = keysUpTo(20);
    const writeOne = (key: string) => write(acks, { key, value: "v", timestamp: Date.now() });
    const before = valid.slice(0, 10).map(writeOne);
    const refused = write(acks, [
      { key: "a", value: "v" },
      { key: "b", value: "v", ...fault },
    ]);
    const others = await Promise.all([...before, ...valid.slice(10).map(writeOne)]);
    const message = expect.stringMatching(/^record 1\b/);
    expect(await refused).toMatchObject({
      status: 207,
      failed: 1,
      results: [{}, { error: { code, message } }],
    });
    expect(others.filter(({ status }) => status !== 200)).toEqual([]);
    await expect.poll(async () => (await keys()).sort()).toEqual(["a", ...valid]);
  });

  test("a delayed record without a key is refused at once", async () => {
    const { write } = await topicWith({ "cleanup.policy": "compact" });
    expect(await write(`${acks}&delayMs=1`, { value: "v" })).toMatchObject({ status: 400 });
  });

  test("a record that only the leader refuses fails alone, and the others keep their order", async () => {
    const { keys, name } = await topicWith({ "cleanup.policy": "compact" });
    await using producer = new Producer({
      ...cluster.clientOptions,
      acks: acks === "all" ? acks : Number(acks),
      batchSize: 1_024,
      environment: { isGateway: true },
    });
    const records = keysUpTo(100).map((key) => ({ key, value: "v".repeat(50) }));
    records.splice(70, 0, { key: "future", value: "v", timestamp: 2 * Date.now() });
    records.splice(30, 0, { value: "v" });
    await Promise.allSettled(records.map((record) => producer.send({ topic: name, ...record })));
    await expect.poll(keys).toEqual(keysUpTo(100));
  });

  test("a request keeps its order if its batches must be split", async () => {
    const { keys, write } = await topicWith({ "max.message.bytes": "300000" });
    // They fill one batch, and start a second one that the topic would accept at once.
    const records = keysUpTo(11).map((key) => ({ key, value: "x".repeat(100_000) }));
    expect(await write(acks, records)).toMatchObject({ status: 200 });
    await expect.poll(keys).toEqual(keysUpTo(11));
  });
});

test("a topic with LogAppendTime accepts any timestamp", async () => {
  const { write } = await topicWith({ "message.timestamp.type": "LogAppendTime" });
  expect(await write("all", { value: "v", timestamp: 2 * Date.now() })).toMatchObject({
    status: 200,
  });
});

test("a key keeps its order between plain and deduplicated records", async () => {
  const { url, write } = await topicWith({});
  const values = keysUpTo(7);
  const sent = values.map((value, at) => ({
    key: "same",
    value,
    deduplication: at % 3 === 0 ? { id: value, ttlMs: 60_000 } : undefined,
  }));
  expect(await write("all", sent)).toMatchObject({ status: 200 });
  const { records } = await (await fetch(url)).json();
  expect(records.map(({ value }) => value)).toEqual(values);
});

test("a refused record does not hide that another one may have been written", () => {
  const errors = [new OttlaError("INVALID_RECORD", ""), new OttlaError("DELIVERY_TIMED_OUT", "")];
  expect(statusOf(errorOfAll(errors)!)).toBe(504);
});
