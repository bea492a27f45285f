/** QueueConsumer and `ottla consume --queue` against three brokers. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { clientEnvironment } from "../../src/client/environment.ts";
import {
  Admin,
  Consumer,
  deserializers,
  headerText,
  Producer,
  QueueAdmin,
  QueueConsumer,
  type QueueMessage,
} from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { ottla } from "../support/cli.ts";
import { metadataApplied } from "../support/metadata-applied.ts";

let cluster: Cluster;
let admin: Admin;
let producer: Producer;

beforeAll(async () => {
  const properties = { "group.share.min.record.lock.duration.ms": 10_000, "num.partitions": 1 };
  cluster = await startCluster({ brokers: 3, properties });
  admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
});

afterAll(async () => {
  await Promise.all([admin?.close(), producer?.close()]);
  await cluster?.stop();
});

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

/** Creates a topic with these values. Returns the options of a group that reads it from the start. */
async function queueOf(name: string, values: readonly string[], partitions = 1) {
  await admin.createTopics([{ name, partitions, replicationFactor: 3 }]);
  await producer.sendBatch(
    name,
    values.map((value, at) => ({ value, partition: at % partitions })),
  );
  return {
    bootstrapServers: cluster.bootstrapServers,
    groupId: name,
    topics: [name],
    autoOffsetReset: "earliest",
    deadLetterTopic: `${name}.dead`,
    valueDeserializer: deserializers.string,
  } as const;
}

/** Waits for `count` dead letters, and returns their reasons by value. */
async function deadLetters(name: string, count: number): Promise<Record<string, unknown>> {
  // The queue consumer creates the topic when it starts, and `assign` soon gives up on a missing one.
  await eventually("the dead-letter topic exists", async () =>
    (await admin.listTopics()).some((topic) => topic.name === `${name}.dead`),
  );
  await metadataApplied(cluster);
  await using consumer = new Consumer({ bootstrapServers: cluster.bootstrapServers });
  await consumer.assign([{ topic: `${name}.dead`, partition: 0 }]);
  const reasons = new Map<string, unknown>();
  for await (const letter of consumer) {
    reasons.set(String(letter.value), headerText(letter, "__dlq.errors.message"));
    if (reasons.size === count) break;
  }
  return Object.fromEntries(reasons);
}

it.concurrent("gives each of four workers one record of a single partition", async () => {
  const options = await queueOf("spread", numbers(100));
  const queues = [1, 2, 3, 4].map(() => new QueueConsumer(options));
  const seen: (string | null)[] = [];
  const runs = queues.map((queue) =>
    queue.run({
      eachMessage: async ({ value }) => {
        seen.push(value);
        if (seen.length >= 4) return;
        expect(queue.status().heldRecords).toBe(1);
        await eventually("every worker has a record", () => seen.length >= 4);
      },
    }),
  );
  await eventually("all records arrive", () => seen.length >= 100);
  await Promise.all([...queues.map((queue) => queue.close()), ...runs]);
  expect([seen.length, new Set(seen)]).toEqual([100, new Set(numbers(100))]);
});

it.concurrent("retries a failed record, and dead-letters records with their reasons", async () => {
  const options = await queueOf("retry", ['"flaky"', '"broken"', '"refused"', "{"]);
  const valueDeserializer = (bytes: Uint8Array | null): string => JSON.parse(String(bytes));
  await using queue = new QueueConsumer({ ...options, valueDeserializer, deliveryCountLimit: 3 });
  const attempts: string[] = [];
  const run = queue.run({
    concurrency: 4,
    retryDelayMs: 10,
    eachMessage: ({ deliveryCount, isLastDelivery, reject, value }) => {
      attempts.push(`${value} ${deliveryCount}${isLastDelivery ? " last" : ""}`);
      if (value === "refused") return reject("no address");
      if (value === "broken" || deliveryCount === 1) throw new Error("timed out");
      return undefined;
    },
  });
  expect(await deadLetters("retry", 3)).toEqual({
    '"broken"': expect.stringContaining("timed out"),
    '"refused"': expect.stringContaining("no address"),
    "{": expect.stringContaining("the deserializer threw"),
  });
  await eventually("all attempts are made", () => attempts.length >= 6);
  await Promise.all([queue.close(), run]);
  expect(attempts.sort((left, right) => left.localeCompare(right)).join()).toBe(
    "broken 1,broken 2,broken 3 last,flaky 1,flaky 2,refused 1",
  );
});

it.concurrent("renews a lock past its duration, until maxProcessingMs", async () => {
  const options = await queueOf("slow", ["slow"]);
  await using queue = new QueueConsumer({
    ...options,
    // The machine may stall for this long.
    lockDurationMs: 10_000,
    maxProcessingMs: 11_000,
  });
  const messages = queue.messages();
  const first: QueueMessage<unknown, unknown> = (await messages.next()).value;
  const second: QueueMessage<unknown, unknown> = (await messages.next()).value;
  expect(first.signal.reason.message).toMatch(/within maxProcessingMs \(11000 ms\)/);
  await expect(first.ack()).rejects.toMatchObject({ code: "INVALID_RECORD_STATE" });
  expect(second.deliveryCount).toBe(2);
  await second.ack();
  await expect(second.release()).rejects.toThrow(/already accept/);
  await expect(second.release({ delayMs: -1 })).rejects.toThrow(/delayMs/);
});

it.concurrent("confirms outcomes and releases the other records on close", async () => {
  const options = await queueOf("closing", numbers(5));
  {
    await using queue = new QueueConsumer({ ...options, prefetch: 10 });
    for await (const message of queue) {
      if (message.value === "1") break;
      void message.ack();
    }
  }
  const words = "consume closing --queue closing --max-messages 4".split(" ");
  const environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(",") };
  const { code, stderr, stdout } = await ottla(words, { environment });
  expect([code, stderr, stdout.trim().split("\n").sort()]).toEqual([0, "", ["1", "2", "3", "4"]]);
});

it.concurrent("lets a loop finish its message on close, and gives up on a stuck handler", async () => {
  const options = await queueOf("draining", numbers(2));
  const looping = new QueueConsumer(options);
  for await (const message of looping) {
    void looping.close();
    await sleep(20);
    await message.ack();
  }
  await looping.close();

  const stuck = new QueueConsumer(options);
  const begun: QueueMessage<unknown, unknown>[] = [];
  await stuck.run({
    eachMessage: (message) => {
      begun.push(message);
      void stuck.close({ timeoutMs: 10 });
      return new Promise(() => undefined);
    },
  });
  expect(begun.map(({ signal, value }) => [value, signal.reason.code])).toEqual([["1", "CLOSED"]]);
});

it.concurrent("fails with the broker's reason for a bad setting or a group of another type", async () => {
  const options = await queueOf("refused", ["one"]);
  const eachMessage = (): void => undefined;
  await using queue = new QueueConsumer({ ...options, deliveryCountLimit: 99 });
  await expect(queue.run({ eachMessage })).rejects.toMatchObject({ code: "INVALID_CONFIG" });
  expect(queue.status().problems.join()).toMatch(/share\.delivery\.count\.limit/);

  await using classic = new Consumer({
    bootstrapServers: cluster.bootstrapServers,
    groupId: "old",
  });
  await classic.commit([{ topic: "refused", partition: 0, offset: 0 }]);
  await using other = new QueueConsumer({ ...options, groupId: "old" });
  await expect(other.run({ eachMessage })).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
});

it.concurrent("dead-letters a record that kills its workers, and not its neighbours", async () => {
  const values = ["0", "1", "2", "poison", "3", "4", "5"];
  const options = { ...(await queueOf("poison", values)), deliveryCountLimit: 3 };
  const handled = new Set<string>();
  let deaths = 0;
  const isDone = (): boolean => deaths === 5 && handled.size === 6;
  while (!isDone()) {
    const words = ["test/support/fragile-worker.mjs", JSON.stringify(options)];
    const worker = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "inherit"] });
    const closed = once(worker, "close");
    createInterface({ input: worker.stdout }).on("line", (line) => handled.add(line));
    try {
      await eventually("the worker dies or is done", () => worker.signalCode !== null || isDone());
    } finally {
      worker.kill("SIGTERM");
    }
    if ((await closed)[1] === "SIGKILL") deaths++;
    expect(deaths).toBeLessThanOrEqual(5);
  }
  expect(Object.keys(await deadLetters("poison", 1))).toEqual(["poison"]);
});

it("never delivers a confirmed record again when the coordinator, also a leader, is killed", async () => {
  const options = await queueOf("failover", numbers(600), 3);
  const queues = [1, 2, 3, 4, 5].map(() => new QueueConsumer(options));
  const seen = new Set<string | null>();
  const confirmed = new Set<string | null>();
  const repeated: (string | null)[] = [];
  let isKilled = false;
  const runs = queues.map((queue) =>
    queue.run({
      concurrency: 4,
      eachMessage: async ({ ack, value }) => {
        if (confirmed.has(value)) repeated.push(value);
        if (seen.size > 100) await eventually("the broker is killed", () => isKilled);
        await sleep(1);
        seen.add(value);
        await ack();
        confirmed.add(value);
      },
    }),
  );
  await eventually("the workers hold records", () => seen.size > 100);
  const [group] = await admin.describeGroups(["failover"]);
  await cluster.killBroker(group!.coordinator);
  isKilled = true;
  await eventually("all records are handled", () => seen.size === 600);
  await Promise.all([...queues.map((queue) => queue.close()), ...runs]);
  expect(repeated).toEqual([]);
});

it.concurrent("keeps a retry's delay in the broker, where a close spends no attempt", async () => {
  const options = await queueOf("delayed", ["later", "interrupted"]);
  const first = new QueueConsumer(options);
  const message: QueueMessage<unknown, unknown> = (await first.messages().next()).value;
  await first.messages().next();
  expect(() => message.postpone({ delay: 1 } as never)).toThrow(/delayMs is undefined/);
  await using queues = new QueueAdmin({ bootstrapServers: options.bootstrapServers });
  expect((await queues.describe("delayed")).partitions).toMatchObject([{ waiting: 0, active: 2 }]);
  const releasedMs = Date.now();
  await message.release({ delayMs: 2_000 });
  await first.close({ timeoutMs: 0 });

  await using second = new QueueConsumer(options);
  const counts = new Map<unknown, number>();
  for await (const { ack, deliveryCount, value } of second) {
    if (value === "later") expect(Date.now() - releasedMs).toBeGreaterThanOrEqual(2_000);
    await ack();
    if (counts.set(value, deliveryCount).size === 2) break;
  }
  expect(Object.fromEntries(counts)).toEqual({ later: 2, interrupted: 1 });
});

it.concurrent("takes a consumer's retry and deadLetter options", async () => {
  const { deadLetterTopic: topic, ...options } = await queueOf("same", ["twelve", "hopeless"]);
  await using queue = new QueueConsumer(options);
  const calls: unknown[] = [];
  const run = queue.run({
    retry: {
      attempts: 12,
      backoff: (attempts) => attempts,
      retryIf: (error) => !(error instanceof RangeError),
    },
    deadLetter: { topic },
    rateLimit: { max: 5, durationMs: 20 },
    eachMessage: ({ value }) => {
      calls.push(value);
      throw value === "hopeless" ? new RangeError("no address") : new Error("timed out");
    },
  });
  expect(await deadLetters("same", 2)).toEqual({
    twelve: "delivery count limit reached: timed out",
    hopeless: "no address",
  });
  await Promise.all([queue.close(), run]);
  expect(calls).toHaveLength(13);
});

it.concurrent("describes, pauses and resumes a queue, and sends each dead letter back once", async () => {
  const options = await queueOf("operated", ["later", "a", "b", "c"]);
  const { bootstrapServers } = options;
  await using queues = new QueueAdmin({ bootstrapServers });
  await using queue = new QueueConsumer(options);
  const again: unknown[] = [];
  const run = queue.run({
    eachMessage: ({ offset, reject, release, value }) => {
      if (offset === 0) return release({ delayMs: 3_600_000 });
      return offset < 4 ? reject(`bad ${value}`) : again.push(value);
    },
  });
  await deadLetters("operated", 3);
  await eventually(
    "nothing waits",
    async () => (await queues.describe("operated")).partitions[0]?.waiting === 0,
  );
  await queues.pause("operated");
  await metadataApplied(cluster);
  const letters = [{ partition: 0, offset: 1 }];
  expect(await queues.redrive("operated", { letters })).toMatchObject({ outcome: "done", sent: 1 });
  expect(await queues.redrive("operated", { letters })).toMatchObject({
    outcome: "nothing",
    sent: 0,
  });
  expect(await queues.describe("operated")).toMatchObject({
    paused: true,
    dead: 2,
    partitions: [{ waiting: 1, active: 0, delayed: 1 }],
    lastErrors: [{ reason: "bad c" }, { reason: "bad a" }],
  });
  const environment = { OTTLA_BOOTSTRAP_SERVERS: bootstrapServers.join(",") };
  const described = await ottla(["queue", "describe", "operated"], { environment });
  expect(described.stdout).toMatch(
    /operated +paused +1 +2 +operated.dead.*0:2 +operated +1 +bad c/s,
  );
  const url = `${cluster.httpUrl}/api/v1/queues/operated`;
  const post = { method: "POST", headers: { "content-type": "application/json" } };
  expect(await (await fetch(url)).json()).toEqual(await queues.describe("operated"));
  const body = JSON.stringify({ letters: [{ partition: 0, offset: 0 }] });
  const redriven = await fetch(`${url}/redrive`, { ...post, body });
  expect(await redriven.json()).toMatchObject({ outcome: "done", sent: 1 });
  expect(await queues.redrive("operated")).toMatchObject({ outcome: "done", sent: 1 });
  expect([(await queues.describe("operated")).dead, again]).toEqual([0, []]);
  await queues.resume("operated");
  await eventually("the jobs come back", () => again.length === 3);
  await Promise.all([queue.close(), run]);
  expect(again).toEqual(["b", "a", "c"]);
  await expect(queues.pause("nobody")).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
});

it.concurrent("sends a dead letter back with the cluster time, so that the job does not expire", async () => {
  const options = await queueOf("dated", ["a"]);
  const clock = {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now() - 30 * 86_400_000,
  };
  // gRPC compares its deadlines with the real clock.
  const environment = { ...clientEnvironment(undefined, "operator", options), clock };
  await using queues = new QueueAdmin({ bootstrapServers: options.bootstrapServers, environment });
  await using queue = new QueueConsumer(options);
  const times: number[] = [];
  const run = queue.run({
    eachMessage: ({ reject, timestamp }) => times.push(timestamp) === 1 && reject("bad"),
  });
  await deadLetters("dated", 1);
  await queues.redrive("dated");
  await eventually("the job comes back", () => times.length === 2);
  await Promise.all([queue.close(), run]);
  expect(times[1]).toBeGreaterThanOrEqual(times[0]!);
});

it("removes a deleted group's settings only on request, from the command and over HTTP", async () => {
  const environment = { OTTLA_BOOTSTRAP_SERVERS: cluster.bootstrapServers.join(",") };
  const remove = (kind: string) => ottla([kind, "delete", "retired"], { environment });
  const hasSettings = async (groupId: string) => {
    await metadataApplied(cluster);
    const settings = await admin.describeGroupConfigs(groupId);
    return settings.some(({ source }) => source === "DYNAMIC_GROUP_CONFIG");
  };
  await queueOf("retired", ["a"]);
  for (const id of ["retired", "unused"])
    await admin.alterGroupConfigs(id, { "share.paused": true });
  await metadataApplied(cluster);
  await admin.alterGroupOffsets("retired", [{ topic: "retired", partition: 0, offset: 0 }]);

  expect((await remove("queue")).stderr).toContain("is not a queue");
  expect((await remove("group")).stderr).toContain("Its settings remain");
  expect(await hasSettings("retired")).toBe(true);
  expect(await remove("queue")).toMatchObject({ code: 0, stdout: "queue retired deleted\n" });
  expect(await hasSettings("retired")).toBe(false);

  const url = `${cluster.httpUrl}/api/v1/groups/unused`;
  expect((await fetch(url, { method: "DELETE" })).status).toBe(404);
  expect((await fetch(`${url}?deleteConfigs=true`, { method: "DELETE" })).ok).toBe(true);
  expect(await hasSettings("unused")).toBe(false);
});
