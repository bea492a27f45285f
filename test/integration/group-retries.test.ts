/** What a group commits when `run` closes, retries and writes dead letters, on real brokers. */
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConsumerOptions, MessageFailure } from "../../src/client/index.ts";
import { LIMITS } from "../../src/core/model/limits.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { fill, makeTopic, type TextConsumer, textConsumer } from "../support/consume.ts";
import { type GroupCluster, startGroupCluster } from "../support/group-cluster.ts";

let { bootstrapServers, admin, producer, stop } = {} as GroupCluster;

beforeAll(async () => {
  const properties = {
    "auto.create.topics.enable": "false",
    "group.min.session.timeout.ms": "1000",
  };
  ({ bootstrapServers, admin, producer, stop } = await startGroupCluster(properties));
});

afterAll(() => stop());

const FOREVER = { backoffMs: 600_000, maxBackoffMs: 600_000 };

function onError({ error }: MessageFailure): never {
  throw error;
}

/** Creates a topic with the records 0 to 2, and a member of the group with the same name. */
async function member(name: string, options: Partial<ConsumerOptions> = {}): Promise<TextConsumer> {
  await makeTopic(admin, name, 1);
  await fill(producer, name, 1, 3);
  const consumer = textConsumer({ bootstrapServers, groupId: name, ...options });
  await consumer.subscribe({ topics: [name] });
  return consumer;
}

async function committed(name: string): Promise<number | null | undefined> {
  await using reader = textConsumer({ bootstrapServers, groupId: name });
  return (await reader.committed([{ topic: name, partition: 0 }]))[0]?.offset;
}

/** A handler that fails on record 1 and notes each call. */
function failing(calls: unknown[]): (message: { readonly value: unknown }) => void {
  return ({ value }) => {
    calls.push(value);
    if (value === "1") throw new Error("no stock");
  };
}

it("commit() in a handler covers its message only once the handler has returned", async () => {
  const consumer = await member("requested", { enableAutoCommit: false });
  const offsets: unknown[] = [];
  await consumer.run({
    eachMessage: async ({ offset }) => {
      await consumer.commit();
      offsets.push(await committed("requested"));
      if (offset === 2) void consumer.close();
    },
  });
  expect([offsets, await committed("requested")]).toEqual([[0, 1, 2], 3]);
});

it("a handler that blocks the event loop beyond the session spends its attempts", async () => {
  const consumer = await member("blocks", { sessionTimeoutMs: 1_000 });
  const blocked = new Int32Array(new SharedArrayBuffer(4));
  const failures: MessageFailure[] = [];
  const running = consumer.run({
    eachMessage: ({ offset }) => void (offset === 1 && Atomics.wait(blocked, 0, 0, 4_000)),
    onError: (failure) => failures.push(failure),
  });
  await eventually("onError is called", () => failures.length > 0);
  expect(failures).toMatchObject([{ offset: 1, error: { code: "SLOW_HANDLER" } }]);
  await Promise.all([consumer.close(), running]);
  expect(await committed("blocks")).toBe(1);
});

it("a commit settles whatever its text is, and the next one works", async () => {
  await using consumer = await member("texts", { requestTimeoutMs: 600_000 });
  const place = { topic: "texts", partition: 0, offset: 1 };
  const half = "ab\u{1F600}".slice(0, 3);
  await consumer.commit([{ ...place, metadata: half }]);
  expect(await consumer.committed()).toMatchObject([{ metadata: "ab\uFFFD" }]);
  await admin.alterGroupOffsets(half, [place]);
  const huge = { ...place, metadata: "x".repeat(LIMITS.grpcMessageBytes + 1024 * 1024) };
  await expect(consumer.commit([huge])).rejects.toMatchObject({ code: "LIMIT_EXCEEDED" });
  await consumer.commit([{ ...place, offset: 2 }]);
  expect(await committed("texts")).toBe(2);
});

it("run settles only after close has committed and finished", async () => {
  const consumer = await member("settles");
  await consumer.run({
    eachMessage: ({ value }) => {
      if (value === "1") void consumer.close();
    },
    onError,
  });
  expect(() => consumer.position({ topic: "settles", partition: 0 })).toThrow(/closed/);
  expect(await committed("settles")).toBe(2);
});

it("a handler that awaits close ends at the deadline, and its message is not committed", async () => {
  const consumer = await member("awaits");
  await consumer.run({
    eachMessage: async ({ value }) => {
      if (value === "1") await consumer.close({ timeoutMs: 3_000 });
    },
    onError,
  });
  expect(await committed("awaits")).toBe(1);
});

it("neither commit nor close passes a record in its backoff", async () => {
  const consumer = await member("closes");
  const calls: unknown[] = [];
  const running = consumer.run({ retry: FOREVER, eachMessage: failing(calls), onError });
  await eventually("the first attempt has failed", () => calls.length === 2);
  await consumer.commit();
  expect(await committed("closes")).toBe(1);
  await consumer.close({ timeoutMs: 600_000 });
  await running;
  expect([calls, await committed("closes")]).toEqual([["0", "1"], 1]);
});

it("a retried handler commits its own message only by offset", async () => {
  const consumer = await member("manual", { enableAutoCommit: false });
  const offsets: unknown[] = [];
  let attempts = 0;
  await consumer.run({
    retry: { backoffMs: 1 },
    eachMessage: async ({ offset, partition, topic }) => {
      if (++attempts === 1) throw new Error("no stock");
      await consumer.commit();
      offsets.push(await committed("manual"));
      await consumer.commit([{ topic, partition, offset: offset + 1 }]);
      offsets.push(await committed("manual"));
      void consumer.close();
    },
    onError,
  });
  expect(offsets).toEqual([0, 1]);
});

it("a rebalance ends a backoff, and the record is delivered again", async () => {
  await using first = await member("moves");
  const calls: unknown[] = [];
  const options = { retry: FOREVER, eachMessage: failing(calls), onError };
  const running = [first.run(options)];
  await eventually("the first attempt has failed", () => calls.length === 2);
  await using second = textConsumer({ bootstrapServers, groupId: "moves" });
  await second.subscribe({ topics: ["moves"] });
  running.push(second.run(options));
  await eventually("the record is delivered again", () => calls.length === 3);
  expect([calls, await committed("moves")]).toEqual([["0", "1", "1"], 1]);
  await Promise.all([first.close(), second.close(), ...running]);
});

it("commits a record only after its dead letter is acknowledged", async () => {
  await using consumer = await member("letters");
  const calls: unknown[] = [];
  const failures: MessageFailure[] = [];
  const running = consumer.run({
    deadLetter: { topic: "letters.dlq" },
    eachMessage: failing(calls),
    onError: (failure) => failures.push(failure),
  });
  await eventually("the handler has failed", () => calls.length === 2);
  await consumer.commit();
  expect(await committed("letters")).toBe(1);
  await makeTopic(admin, "letters.dlq", 1);
  await eventually("the next record is handled", () => {
    consumer.resume(consumer.paused());
    return calls.includes("2");
  });
  await consumer.close();
  await running;
  expect(await committed("letters")).toBe(3);
  await using reader = textConsumer({ bootstrapServers });
  await reader.assign([{ topic: "letters.dlq", partition: 0 }]);
  expect((await reader.messages().next()).value).toMatchObject({ value: "1" });
});

it("stays in its group through retries that outlast maxPollIntervalMs", async () => {
  await makeTopic(admin, "slow.dlq", 1);
  await using consumer = await member("slow", { maxPollIntervalMs: 2_000 });
  const before = consumer.groupMetadata();
  const calls: unknown[] = [];
  const running = consumer.run({
    retry: { attempts: 3, backoff: () => 2_200 },
    deadLetter: { topic: "slow.dlq" },
    eachMessage: failing(calls),
    onError,
  });
  await eventually("the next record is handled", () => calls.includes("2"));
  expect([calls.length, consumer.groupMetadata()]).toEqual([5, before]);
  await consumer.close();
  await running;
});
