/** Retries and dead letters in `run`, against brokers in memory. */
import { expect, it } from "vitest";
import {
  type DeadLetter,
  deserializers,
  type MessageFailure,
  type RawRecord,
} from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { MemoryTopic } from "./memory-topic.ts";

const T0 = { topic: "t", partition: 0 };
const retry = { attempts: 3, backoffMs: 1 };
const FOREVER = { backoffMs: 600_000, maxBackoffMs: 600_000 };

function rethrow({ error }: MessageFailure): never {
  throw error;
}

function fail(): never {
  throw new RangeError("no stock");
}

it("retries a message in place, and reports it after the last attempt", async () => {
  await using topic = new MemoryTopic();
  await topic.write([0, 1, 2]);
  const consumer = await topic.consumer();
  const calls: unknown[] = [];
  const running = consumer.run({
    retry,
    eachMessage: ({ value }) => {
      if (calls.push(value) === 1 || value === 2) fail();
    },
    onError: rethrow,
  });
  await expect(running).rejects.toThrow("no stock");
  expect(calls).toEqual([0, 0, 1, 2, 2, 2]);
  expect([consumer.position(T0), consumer.paused()]).toEqual([2, [T0]]);
});

it("writes the original bytes and the cause to the dead-letter topic", async () => {
  await using topic = new MemoryTopic();
  const headers = { trace: "7", "ottla.dlq.attempts": "9" };
  await topic.producer.send({ topic: "t", key: "k", value: " 1.0 ", timestamp: 5, headers });
  const consumer = await topic.consumer();
  const running = consumer.run({
    retry,
    deadLetter: {
      topic: (name) => (name === "t" ? "dead" : ""),
      onSent: () => void consumer.close(),
    },
    eachMessage: fail,
    onError: rethrow,
  });
  await running;
  const reader = await topic.consumer((bytes) => bytes, "dead");
  const letter: RawRecord = (await reader.messages().next()).value;
  expect([String(letter.key), String(letter.value)]).toEqual(["k", " 1.0 "]);
  expect(letter.headers.map(({ key, value }) => `${key}=${value}`)).toEqual([
    "trace=7",
    "ottla.dlq.topic=t",
    "ottla.dlq.partition=0",
    "ottla.dlq.offset=0",
    "ottla.dlq.timestamp=5",
    "ottla.dlq.target=dead",
    "ottla.dlq.attempts=3",
    "ottla.dlq.error.name=RangeError",
    "ottla.dlq.error.message=no stock",
  ]);
});

it("makes dead letters only of the failing and undecodable messages of a batch", async () => {
  await using topic = new MemoryTopic();
  await topic.writeSingly([0, 1, 2, "x", 4]);
  const consumer = await topic.consumer();
  const done: unknown[] = [];
  const letters: DeadLetter[] = [];
  await consumer.run({
    retry,
    deadLetter: { topic: "dead", onSent: (letter) => letters.push(letter) },
    eachBatch: ({ messages }) => {
      if (messages.some(({ value }) => value === 1)) fail();
      if (done.push(...messages.map(({ value }) => value)) === 3) void consumer.close();
    },
    onError: rethrow,
  });
  expect(done).toEqual([0, 2, 4]);
  expect(letters.map(({ attempts, raw }) => `${raw.value}:${attempts}`)).toEqual(["1:3", "x:1"]);
});

it("retries an async deserializer, and no error that retryIf refuses", async () => {
  await using topic = new MemoryTopic();
  await topic.write([0]);
  let decodes = 0;
  let calls = 0;
  const consumer = await topic.consumer(async (bytes) => {
    if (++decodes === 1) throw new Error("no registry");
    return deserializers.json(bytes);
  });
  const running = consumer.run({
    retry: { attempts: 9, backoffMs: 1, retryIf: (error) => !(error instanceof RangeError) },
    eachMessage: () => {
      calls++;
      fail();
    },
    onError: rethrow,
  });
  await expect(running).rejects.toThrow("no stock");
  expect([decodes, calls]).toEqual([2, 1]);
});

it.each([
  ["refuses it", "dead", /not written to dead: .*The record failed with: no stock/],
  ["is read by this consumer", "t", /a topic that this consumer does not read/],
])("keeps the record if the dead-letter topic %s", async (_, name, message) => {
  await using topic = new MemoryTopic();
  await topic.write([0]);
  topic.cluster.maxMessageBytes = 100;
  const consumer = await topic.consumer();
  const running = consumer.run({
    deadLetter: { topic: name },
    eachMessage: fail,
    onError: rethrow,
  });
  await expect(running).rejects.toThrow(message);
  expect([consumer.position(T0), consumer.paused()]).toEqual([0, [T0]]);
});

it("ends a backoff on abort and keeps the record, and on a seek follows the seek", async () => {
  await using topic = new MemoryTopic();
  await topic.write([0, 1, 2]);
  const consumer = await topic.consumer();
  const stop = new AbortController();
  const calls: unknown[] = [];
  const running = consumer.run({
    retry: FOREVER,
    signal: stop.signal,
    eachMessage: ({ value }) => {
      calls.push(value);
      fail();
    },
    onError: rethrow,
  });
  await eventually("the first attempt has failed", () => calls.length === 1);
  consumer.seek({ ...T0, offset: 2 });
  await eventually("the seek is followed", () => calls.length === 2);
  stop.abort();
  await running;
  expect([calls, consumer.position(T0), consumer.paused()]).toEqual([[0, 2], 2, []]);
});
