/** `ottla cluster restore`, from a cluster of one broker to a new one of two that has no store. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer, QueueConsumer } from "../../src/client/index.ts";
import { codecs, Streams, Topology, topic } from "../../src/streams/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla } from "../support/cli.ts";

const store = mkdtempSync(join(tmpdir(), "ottla-restore-"));
const url = pathToFileURL(store).href;
const properties = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "offsets.topic.num.partitions": 2,
  "transaction.state.log.num.partitions": 1,
};
const SCHEMA = JSON.stringify({ type: "enum", name: "Size", symbols: ["S"] });
const ACL = {
  principal: "User:alice",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders",
} as const;
const QUOTA = { entity: { user: "alice" }, values: { producer_byte_rate: 1_000_000 } };
const LIMIT = { prefix: "team.", maxPartitions: 5 };
const ORDERS = ["2=o2", "3=o3", "4=o4"];
const stateDir = mkdtempSync(join(tmpdir(), "ottla-restore-state-"));
let source: Cluster;
let target: Cluster;
let admin: Admin;
let ordersId: string;

const restore = (...words: string[]) =>
  ottla(["cluster", "restore", ...words], {
    environment: { OTTLA_BOOTSTRAP_SERVERS: String(target.bootstrapServers) },
  });

async function read(topic: string, count: number): Promise<string[]> {
  await using consumer = new Consumer(target.clientOptions);
  await consumer.assign([{ topic, partition: 0, offset: "beginning" }]);
  const records: string[] = [];
  for await (const { offset, value } of consumer) {
    if (records.push(`${offset}=${value && Buffer.from(value)}`) === count) break;
  }
  return records;
}

/** Accepts the next message of the queue. */
async function work({ clientOptions }: Cluster): Promise<number | undefined> {
  const group = { groupId: "workers", topics: ["jobs"], autoOffsetReset: "earliest" } as const;
  await using queue = new QueueConsumer({ ...clientOptions, ...group });
  let offset: number | undefined;
  await queue.run({
    eachMessage(message) {
      offset ??= message.offset;
      void queue.close();
    },
  });
  return offset;
}

/** Postpones the next message of a second group by an hour. */
async function postpone({ clientOptions }: Cluster): Promise<number | undefined> {
  const group = { groupId: "retriers", topics: ["jobs"], autoOffsetReset: "earliest" } as const;
  await using queue = new QueueConsumer({ ...clientOptions, ...group });
  for await (const { offset, release } of queue) {
    await release({ delayMs: 3_600_000 });
    return offset;
  }
  return undefined;
}

async function register({ httpUrl }: Cluster, subject: string, schema: string): Promise<unknown> {
  const headers = { "content-type": "application/json" };
  const request = { method: "POST", headers, body: JSON.stringify({ schema }) };
  return await (await fetch(`${httpUrl}/subjects/${subject}/versions`, request)).json();
}

/** Adds a click, and runs a streams application until it has counted `total`. */
async function countClick({ clientOptions }: Cluster, total: number): Promise<void> {
  await using producer = new Producer(clientOptions);
  await producer.send({ topic: "taps", value: "home" });
  const text = { key: codecs.string, value: codecs.string };
  const topology = new Topology();
  const counts = topology
    .stream(topic("taps", text))
    .keyBy("page", (page) => page, text)
    .count("n");
  await using app = new Streams(topology, { ...clientOptions, applicationId: "tally", stateDir });
  const isCounted = async () => (await app.query(counts).get("home")) === total;
  await Promise.race([app.run(), eventually(`the count is ${total}`, isCounted)]);
}

beforeAll(async () => {
  [source, target] = await Promise.all([
    startCluster({ brokers: 1, properties: { ...properties, "remote.log.storage.url": url } }),
    startCluster({ brokers: 2, properties }),
  ]);
  admin = new Admin(target.clientOptions);
  await using old = new Admin(source.clientOptions);
  await old.createTopics([
    { name: "orders", partitions: 2, configs: { "retention.ms": "123456789" } },
    { name: "jobs", partitions: 1 },
    { name: "taps", partitions: 1 },
    { name: "prices", partitions: 1, configs: { "cleanup.policy": "compact" } },
  ]);
  await using producer = new Producer(source.clientOptions);
  for (let index = 0; index < 5; index++) {
    await producer.send({ topic: "orders", partition: 0, value: `o${index}` });
  }
  await old.deleteRecords([{ topic: "orders", partition: 0, beforeOffset: 2 }]);
  await old.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 3 }]);
  for (const value of ["1", null]) await producer.send({ topic: "prices", key: "k", value });
  await producer.send({ topic: "jobs", value: "done" });
  expect(await work(source)).toBe(0);
  await producer.send({ topic: "jobs", value: "waiting" });
  expect(await postpone(source)).toBe(0);
  expect(await register(source, "sizes", SCHEMA)).toMatchObject({ id: 1 });
  await old.createUser("alice", "a long enough password");
  await old.alterClientQuotas([QUOTA]);
  await old.alterTopicLimits([LIMIT]);
  await old.createAcls([ACL]);
  ordersId = (await old.describeTopics(["orders"]))[0].id;
  await countClick(source, 1);
  await old.createBackup();
  await producer.close();
  await source.stop();
});

afterAll(async () => {
  await admin?.close();
  await Promise.all([source?.stop(), target?.stop()]);
  for (const path of [store, stateDir]) rmSync(path, { recursive: true, force: true });
});

function ordersObject(): { path: string; bytes: Buffer } {
  const names = readdirSync(store, { recursive: true, encoding: "utf8" });
  const paths = names
    .filter((name) => name.includes(`${ordersId}/0/`))
    .map((name) => join(store, name));
  const objects = paths.map((path) => ({ path, bytes: readFileSync(path) }));
  return objects.find(({ bytes }) => bytes.includes("o4"))!;
}

test("a dry run shows the plan, finds a missing object, and changes nothing", async () => {
  const { code, stdout } = await restore(url, "--dry-run");
  expect([code, stdout]).toEqual([0, expect.stringMatching(/orders +2 +1/)]);
  const { bytes, path } = ordersObject();
  rmSync(path);
  const missing = await restore(url, "--dry-run");
  const allowed = await restore(url, "--dry-run", "--allow-missing");
  writeFileSync(path, bytes);
  expect(missing.stderr).toMatch(/REMOTE_OBJECT_DAMAGED/);
  expect(missing.stderr).toContain("--allow-missing");
  expect(allowed.stdout).toMatch(/orders +0 +2-4 +object .* is missing/);
  expect(await admin.listTopics()).toEqual([]);
});

test("a damaged object stops the restore, which continues once the object is back", async () => {
  const { bytes, path } = ordersObject();
  const damaged = Buffer.from(bytes);
  damaged[bytes.indexOf("o4")] ^= 1;
  writeFileSync(path, damaged);
  const refused = await restore(url);
  writeFileSync(path, bytes);
  expect(refused.stderr).toMatch(/Run the command again[\s\S]*REMOTE_OBJECT_DAMAGED/);
  await using early = new Producer({
    ...target.clientOptions,
    deliveryTimeoutMs: 1_000,
    requestTimeoutMs: 500,
  });
  await expect(early.send({ topic: "jobs", value: "too early" })).rejects.toThrow();
  const { stderr, stdout } = await restore(url, "--output", "json");
  expect(jsonLines(stdout), stderr).toMatchObject([{ isResumed: true, usersCount: 1 }]);
});

test("records, settings, positions, schemas, users, ACLs and quotas are back", async () => {
  expect(await read("orders", 3)).toEqual(ORDERS);
  expect(await read("prices", 2)).toEqual(["0=1", "1=null"]);
  const configs = await admin.describeConfigs([{ type: "topic", name: "orders" }]);
  expect(JSON.stringify(configs)).toContain("123456789");
  expect(await admin.listGroupOffsets("billing")).toMatchObject([{ partition: 0, offset: 3 }]);
  expect(await work(target)).toBe(1);
  expect(await postpone(target)).toBe(1);
  expect(await admin.listShareGroupOffsets("retriers")).toMatchObject([{ delayedCount: 2 }]);
  const subjects = async () => (await fetch(`${target.httpUrl}/subjects`)).text();
  await eventually("the registry has loaded", async () => (await subjects()) === '["sizes"]');
  expect(await register(target, "names", '"string"')).toMatchObject({ id: 2 });
  expect(await admin.listUsers()).toMatchObject([{ name: "alice" }]);
  expect(await admin.describeAcls()).toMatchObject([ACL]);
  expect(await admin.describeClientQuotas()).toEqual([QUOTA]);
  expect(await admin.describeTopicLimits()).toMatchObject([LIMIT]);
});

test("a cluster with topics takes only single topics, under a free name", async () => {
  const [whole, taken, renamed] = await Promise.all([
    restore(url),
    restore(url, "--topic", "orders"),
    restore(url, "--topic", "orders", "--as", "copy"),
  ]);
  expect(whole.stderr).toContain("the cluster is not empty");
  expect(taken.stderr).toContain("choose another name with --as");
  expect(renamed.code, renamed.stderr).toBe(0);
  expect(await read("copy", 3)).toEqual(ORDERS);
});

test("a restore needs a confirmation if retention would then delete its records", async () => {
  const words = [url, "--topic", "orders", "--as", "brief", "--config", "retention.ms=1"];
  expect((await restore(...words)).stderr).toMatch(
    /would delete 3 offsets.*CONFIRMATION_REQUIRED/s,
  );
  expect((await admin.listTopics()).map(({ name }) => name)).not.toContain("brief");
  expect(await restore(...words, "--confirm")).toMatchObject({ code: 0 });
});

test("--allow-missing lists a damaged batch, and a consumer reads across it", async () => {
  const { bytes, path } = ordersObject();
  bytes[bytes.indexOf("\x04o3") + 1] ^= 1;
  writeFileSync(path, bytes);
  const words = ["--topic", "orders", "--as", "rest", "--allow-missing", "--output", "json"];
  const { stderr, stdout } = await restore(url, ...words);
  const missing = [{ topic: "rest", partition: 0, firstOffset: 3, lastOffset: 3 }];
  expect(jsonLines(stdout), stderr).toMatchObject([{ missing, aborted: [] }]);
  expect(await read("rest", 2)).toEqual(["2=o2", "4=o4"]);
});

test("a streams application continues with new topic ids, and the command resets it", async () => {
  const streams = async (...words: string[]) => {
    const connection = ["-b", String(target.bootstrapServers), "--output", "json"];
    return jsonLines((await ottla(["streams", ...words, ...connection])).stdout);
  };
  await countClick(target, 2);
  await admin.alterGroupOffsets("tally", [{ topic: "taps", partition: 0, offset: 0 }]);
  expect(await streams("recover", "tally", "--offsets")).toEqual([
    { topic: "taps", partition: 0, offset: 2, executed: false },
  ]);
  const plan = {
    inputTopics: ["taps"],
    internalTopics: ["tally-n-changelog", "tally-page-repartition", "tally-streams.ledger"],
  };
  expect(await streams("reset", "tally")).toMatchObject([{ ...plan, executed: false }]);
  expect(await streams("reset", "tally", "--execute")).toMatchObject([{ ...plan, executed: true }]);
});
