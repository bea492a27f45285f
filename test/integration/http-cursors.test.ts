/** What a read over HTTP does when its topic changes between two pages. */

import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { RecordPage, type TopicRecord } from "../../src/api/http/v1/records-contract.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { callApi, openTail } from "../support/http-api.ts";

let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  cluster = await startCluster({ properties: { "transaction.state.log.num.partitions": 1 } });
  admin = new Admin(cluster.clientOptions);
});
afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

const api = (request: string, body?: unknown, headers?: Record<string, string>) =>
  callApi(cluster.httpUrlOf(1), request, body, headers);
const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 20 });
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, at) => from + at);
const offsetsOf = ({ records }: { records: readonly TopicRecord[] }) =>
  records.map(({ offset }) => offset);
const pathOf = (topic: string) => `/topics/${topic}/records`;
const read = async (topic: string, query = "") =>
  RecordPage.parse((await api(`GET ${pathOf(topic)}?${query}`)).json);
const expire = (topic: string, partition: number, before: number) =>
  api(`DELETE ${pathOf(topic)}?partition=${partition}&before=${before}`);

async function write(topic: string, partition: number, count: number, value = "v"): Promise<void> {
  const records = numbers(0, count).map(() => ({ value, partition }));
  expect((await api(`POST ${pathOf(topic)}`, records)).status).toBe(200);
}

async function newTopic(name: string, count: number): Promise<string> {
  await admin.createTopics([{ name, partitions: 1 }]);
  await write(name, 0, count);
  return name;
}

async function toTheEnd(topic: string, query: string): Promise<number[]> {
  let page = await read(topic, query);
  const offsets = offsetsOf(page);
  while (!page.done) {
    page = await read(topic, `${query}&cursor=${page.cursor}`);
    offsets.push(...offsetsOf(page));
  }
  return offsets;
}

const outOfRange = (words: string) => ({
  code: "OFFSET_OUT_OF_RANGE",
  retriable: false,
  message: expect.stringContaining(words),
});

describe("records that were deleted before they were read", () => {
  test("fail a page, a search and a resumed tail, unless the request allows gaps", async () => {
    const topic = await newTopic("overtaken", 10);
    const { cursor } = await read(topic, "limit=2");
    await expire(topic, 0, 7);
    const refused = { status: 400, json: { error: outOfRange("offsets 2 to 6 of overtaken-0") } };
    for (const query of [`cursor=${cursor}`, `cursor=${cursor}&filter=true`, "offset=2"]) {
      expect(await api(`GET ${pathOf(topic)}?${query}`)).toMatchObject(refused);
    }
    await expect(openTail(cluster.httpUrl, pathOf(topic), cursor)).rejects.toThrow("2 to 6");

    const gaps = [{ partition: 0, fromOffset: 2, toOffset: 7 }];
    const page = await read(topic, `cursor=${cursor}&allowGaps=true&limit=1`);
    expect([offsetsOf(page), page.gaps]).toEqual([[7], gaps]);
    expect(await read(topic, `cursor=${page.cursor}`)).toMatchObject({ gaps: [], done: true });
    using tail = await openTail(cluster.httpUrl, `${pathOf(topic)}?allowGaps=true`, cursor);
    await eventually(() => expect([offsetsOf(tail), tail.gaps]).toEqual([[7, 8, 9], gaps]));
  });

  test("are no gap for a read that starts afterwards, or that goes backwards", async () => {
    const topic = await newTopic("trimmed", 10);
    const { cursor } = await read(topic, "order=newest&limit=2");
    await expire(topic, 0, 7);
    for (const query of ["", "time=0", "last=5", "offset=0", "offset=7"]) {
      expect(await toTheEnd(topic, query)).toEqual([7, 8, 9]);
    }
    expect(offsetsOf(await read(topic, `cursor=${cursor}`))).toEqual([7]);
  });

  test("count in a partition that was added between two pages", async () => {
    const topic = await newTopic("grown", 1);
    const { cursor } = await read(topic);
    await api(`POST /topics/${topic}/partitions`, { partitions: 2 });
    await write(topic, 1, 5);
    expect(offsetsOf(await read(topic, `cursor=${cursor}`))).toEqual(numbers(0, 5));
    await expire(topic, 1, 3);
    const { json } = await api(`GET ${pathOf(topic)}?cursor=${cursor}`);
    expect(json.error).toMatchObject(outOfRange("offsets 0 to 2 of grown-1"));
  });

  test("end an open tail, unless it allows gaps", async () => {
    const topic = await newTopic("held", 1);
    const path = `${pathOf(topic)}?from=beginning`;
    using strict = await openTail(cluster.httpUrl, path);
    using lenient = await openTail(cluster.httpUrl, `${path}&allowGaps=true`);
    await eventually(() => expect([offsetsOf(strict), offsetsOf(lenient)]).toEqual([[0], [0]]));
    await using producer = new Producer({ ...cluster.clientOptions, transactionalId: "holder" });
    // The open transaction keeps the tails at offset 1.
    await producer.transaction(async (transaction) => {
      await transaction.send({ topic, value: "v" });
      await write(topic, 0, 3);
      expect((await expire(topic, 0, 4)).status).toBe(200);
    });
    await eventually(() => expect(strict.failures).toMatchObject([outOfRange("offsets 1 to 3")]));
    expect(offsetsOf(strict)).toEqual([0]);
    await eventually(() => expect(offsetsOf(lenient)).toEqual([0, 4]));
    expect(lenient.gaps).toEqual([{ partition: 0, fromOffset: 1, toOffset: 4 }]);
  });

  test("do not include a transaction's marker that a tail has passed", async () => {
    const topic = await newTopic("marked", 1);
    using tail = await openTail(cluster.httpUrl, pathOf(topic));
    await using producer = new Producer({ ...cluster.clientOptions, transactionalId: "marker" });
    await producer.transaction((transaction) => transaction.send({ topic, value: "v" }));
    await eventually(() => expect(tail.lastEventId).toMatch(/\.3$/));
    await expire(topic, 0, 3);
    expect(await read(topic, `cursor=${tail.lastEventId}`)).toMatchObject({ done: true });
  });
});

test("a cursor fails if its topic was created again, also with allowGaps", async () => {
  const topic = await newTopic("again", 3);
  const { cursor } = await read(topic, "limit=2");
  await admin.deleteTopics([topic]);
  await newTopic(topic, 5);
  const { json } = await api(`GET ${pathOf(topic)}?cursor=${cursor}&allowGaps=true`);
  expect(json.error.code).toBe("UNKNOWN_TOPIC_ID");
});

test("a cursor beyond the end of a truncated log fails", async () => {
  const topic = await newTopic("cut", 3);
  const cursor = (await read(topic)).cursor.replace(/3$/, "9");
  const { json } = await api(`GET ${pathOf(topic)}?cursor=${cursor}&allowGaps=true`);
  expect(json.error).toMatchObject(outOfRange("offset 9 of cut-0, which ends at 3"));
});

test("a cursor behind an open transaction waits for it", async () => {
  const topic = await newTopic("open", 1);
  await using producer = new Producer({ ...cluster.clientOptions, transactionalId: "opener" });
  await producer.transaction(async (transaction) => {
    await transaction.send({ topic, value: "v" });
    const { cursor } = await read(topic, "isolation=read_uncommitted");
    expect(await read(topic, `cursor=${cursor}`)).toMatchObject({ records: [], cursor });
  });
});

test("a cursor keeps a partition that this broker does not know yet", async () => {
  const topic = await newTopic("ahead", 2);
  const first = await read(topic, "limit=1");
  const page = await read(topic, `cursor=${first.cursor}.5`);
  expect(page).toMatchObject({ done: false, unavailablePartitions: [1] });
  expect(page.cursor).toMatch(/\.2\.5$/);
});

test("last covers its records, also if they do not fit into a page", async () => {
  const topic = await newTopic("lasting", 20);
  expect(await toTheEnd(topic, "last=10&limit=3")).toEqual(numbers(10, 20));
  await write(topic, 0, 12, "x".repeat(600_000));
  expect(await toTheEnd(topic, "last=11")).toEqual(numbers(21, 32));
  using tail = await openTail(cluster.httpUrl, `${pathOf(topic)}?last=11`);
  await eventually(() => expect(offsetsOf(tail)).toEqual(numbers(21, 32)));
});

test("a read is not done while a partition has no leader, and then gets its records", async () => {
  const topic = "offline";
  await admin.createTopics([{ name: topic, assignment: [[1], [3]] }]);
  await write(topic, 0, 2);
  await write(topic, 1, 3);
  await cluster.stopBroker(3);
  await eventually(async () => expect((await read(topic)).unavailablePartitions).toEqual([1]));
  const [last, newest] = [await read(topic, "last=9"), await read(topic, "order=newest")];
  expect([last.done, newest.done]).toEqual([false, false]);
  const { cursor, done, records } = await read(topic);
  expect([records.length, done]).toEqual([2, false]);
  expect(await api(`GET ${pathOf(topic)}?cursor=${cursor}`)).toMatchObject({
    status: 503,
    json: { error: { code: "LEADER_NOT_AVAILABLE", retriable: true } },
  });
  using tail = await openTail(cluster.httpUrlOf(1), pathOf(topic), cursor);
  await cluster.startBroker(3);
  await eventually(() => expect(offsetsOf(tail)).toEqual([0, 1, 2]));
  const rest = await read(topic, `cursor=${cursor}`);
  expect([offsetsOf(rest), rest.done]).toEqual([[0, 1, 2], true]);
  expect(offsetsOf(await read(topic, `cursor=${newest.cursor}`))).toEqual([2, 1, 0]);
  const { json } = await api(`GET ${pathOf(topic)}?cursor=${last.cursor}`);
  expect(json.error.message).toContain("offline-1 had no leader when the read began");
});
