/** The size of batches, undecodable records and async deserializers, against brokers in memory. */
import { deepStrictEqual } from "node:assert";
import { describe, expect, it } from "vitest";
import {
  type BatchesOptions,
  type Consumer,
  DeserializationError,
  deserializers,
  headerBytes,
  headerText,
  type MessageFailure,
} from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import { MemoryTopic, numbers } from "./memory-topic.ts";

async function batchValues(
  consumer: Consumer<unknown, unknown>,
  count: number,
  options: BatchesOptions = {},
): Promise<unknown[][]> {
  const batches: unknown[][] = [];
  for await (const batch of consumer.batches(options)) {
    batches.push(batch.messages.map(({ value }) => value));
    consumer.acknowledge(batch);
    if (batches.flat().length >= count) break;
  }
  return batches;
}

describe("a batch", () => {
  it.each(["none", "gzip"] as const)("holds a backlog of single records (%s)", async (codec) => {
    await using topic = new MemoryTopic(1, codec);
    await topic.writeSingly(numbers(500));
    expect(await batchValues(await topic.consumer(), 500)).toEqual([numbers(500)]);
  });

  it("has at most 1,000 messages by default", async () => {
    await using topic = new MemoryTopic();
    await topic.write(numbers(1_200));
    const batches = await batchValues(await topic.consumer(), 1_200);
    expect(batches.map(({ length }) => length)).toEqual([1_000, 200]);
  });

  it("ends at maxMessages, within and across stored batches", async () => {
    await using topic = new MemoryTopic();
    await topic.write([0, 1, 2, 3]);
    await topic.write([4, 5, 6]);
    const consumer = await topic.consumer();
    expect(await batchValues(consumer, 6, { maxMessages: 3 })).toEqual([
      [0, 1, 2],
      [3, 4, 5],
    ]);
    expect(consumer.position({ topic: "t", partition: 0 })).toBe(6);
  });

  it("ends with the stored batch that reaches maxBytes", async () => {
    await using topic = new MemoryTopic(1, "gzip");
    await topic.writeSingly(numbers(4).map(() => `"${"x".repeat(1_000)}"`));
    const batches = await batchValues(await topic.consumer(), 4, { maxBytes: 1_500 });
    expect(batches.map(({ length }) => length)).toEqual([2, 2]);
  });

  it("waits until it is full, or for maxWaitMs", async () => {
    await using topic = new MemoryTopic();
    const consumer = await topic.consumer();
    const full = batchValues(consumer, 3, { maxMessages: 3, maxWaitMs: 600_000 });
    await topic.writeSingly([0, 1, 2, 3]);
    expect(await full).toEqual([[0, 1, 2]]);
    expect(await batchValues(consumer, 1, { maxMessages: 3, maxWaitMs: 20 })).toEqual([[3]]);
  });

  it("loses nothing when its wait is aborted", async () => {
    await using topic = new MemoryTopic();
    const stop = new AbortController();
    const consumer = await topic.consumer((bytes) => {
      setImmediate(() => stop.abort());
      return deserializers.json(bytes);
    });
    await topic.writeSingly([0, 1]);
    const waiting = batchValues(consumer, 1, { maxWaitMs: 600_000, signal: stop.signal });
    await expect(waiting).rejects.toMatchObject({ code: "ABORTED" });
    expect(consumer.position({ topic: "t", partition: 0 })).toBe(0);
    expect((await batchValues(consumer, 2)).flat()).toEqual([0, 1]);
  });

  it("ends before a corrupt stored batch, which is reported next", async () => {
    await using topic = new MemoryTopic();
    await topic.writeSingly([0, 1, 2]);
    const bytes = topic.cluster.partition("t", 0).log[2]?.bytes as Uint8Array;
    bytes[bytes.length - 2] = 0x39;
    const consumer = await topic.consumer();
    expect(await batchValues(consumer, 2)).toEqual([[0, 1]]);
    await expect(batchValues(consumer, 1)).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
  });
});

describe("an undecodable record", () => {
  it("is thrown with its position and bytes by an iteration without onError", async () => {
    await using topic = new MemoryTopic();
    await topic.write([0, "x", 2]);
    const consumer = await topic.consumer();
    const error = await batchValues(consumer, 2).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(DeserializationError);
    expect(error).toMatchObject({ code: "INVALID_RECORD", topic: "t", partition: 0, offset: 1 });
    expect((error as DeserializationError).raw.value).toEqual(Buffer.from("x"));
  });

  it.each([
    ["at once", ({ skip }: MessageFailure) => skip()],
    ["later", ({ skip }: MessageFailure) => void setImmediate(skip)],
  ])("can be skipped %s while iterating", async (_, onError) => {
    await using topic = new MemoryTopic();
    await topic.write(["x", 1, "x", "x", 4, "x"]);
    await topic.write([6]);
    expect((await batchValues(await topic.consumer(), 3, { onError })).flat()).toEqual([1, 4, 6]);
    const values: unknown[] = [];
    for await (const { value } of (await topic.consumer()).messages({ onError })) {
      if (values.push(value) === 3) break;
    }
    expect(values).toEqual([1, 4, 6]);
  });

  it.each([1, 2])("pauses only its partition in a run with %i workers", async (workers) => {
    await using topic = new MemoryTopic(2);
    await topic.write([0, "x", 2]);
    const consumer = await topic.consumer();
    const values: unknown[] = [];
    const failures: MessageFailure[] = [];
    const running = consumer.run({
      partitionsConsumedConcurrently: workers,
      eachMessage: ({ value }) => void values.push(value),
      onError: (failure) => failures.push(failure),
    });
    await eventually("the record is reported", () => failures.length === 1);
    expect(failures).toMatchObject([
      { topic: "t", partition: 0, offset: 1, raw: { value: Buffer.from("x") } },
    ]);
    await topic.write([10], 1);
    await eventually("the other partition continues", () => values.length === 2);
    expect(consumer.paused()).toEqual([{ topic: "t", partition: 0 }]);
    consumer.resume(consumer.paused());
    await eventually("it is reported again", () => failures.length === 2);
    failures[1]?.skip();
    await eventually("its partition continues", () => values.length === 3);
    // A second skip must not move the partition back.
    failures[0]?.skip();
    expect(consumer.position({ topic: "t", partition: 0 })).toBe(3);
    await consumer.close();
    await running;
    expect(values).toEqual([0, 10, 2]);
  });

  it("ends a run or an iteration whose onError rejects, and stays the next record", async () => {
    await using topic = new MemoryTopic();
    await topic.write(["x"]);
    const onError = () => Promise.reject(new Error("no alarm"));
    const consumer = await topic.consumer();
    await expect(consumer.run({ eachMessage: () => undefined, onError })).rejects.toThrow(
      "no alarm",
    );
    expect(consumer.position({ topic: "t", partition: 0 })).toBe(0);
    await expect(batchValues(await topic.consumer(), 1, { onError })).rejects.toThrow("no alarm");
  });
});

describe("an async deserializer", () => {
  it("keeps the order, whichever record it finishes first", async () => {
    await using topic = new MemoryTopic();
    await topic.write([30, "x", 10, "y", 0]);
    const consumer = await topic.consumer(async (bytes) => {
      await new Promise((resolve) => setTimeout(resolve, Number(String(bytes)) || 1));
      return deserializers.json(bytes);
    });
    const seen: unknown[] = [];
    const onError = ({ raw, skip }: MessageFailure): void => {
      seen.push(String(raw?.value));
      skip();
    };
    for await (const { value } of consumer.messages({ onError })) if (seen.push(value) === 5) break;
    expect(seen).toEqual([30, "x", 10, "y", 0]);
  });

  it("does not delay close when it hangs", async () => {
    await using topic = new MemoryTopic();
    await topic.write([0]);
    let isCalled = false;
    const consumer = await topic.consumer(() => {
      isCalled = true;
      return new Promise(() => undefined);
    });
    const batches = batchValues(consumer, 1);
    await eventually("it is called", () => isCalled);
    await consumer.close();
    expect(await batches).toEqual([]);
  });
});

it("looks up headers in a deserializer and in a message, which stays a plain object", async () => {
  await using topic = new MemoryTopic();
  const headers = [
    { key: "type", value: Buffer.from("old") },
    { key: "type", value: Buffer.from("new") },
    { key: "empty", value: null },
  ];
  await topic.producer.send({ topic: "t", value: "", timestamp: 5, headers });
  const consumer = await topic.consumer(
    (_, context) => `${context.topic}:${headerText(context, "type")}`,
  );
  const { value: message } = await consumer.messages().next();
  const expected = { topic: "t", partition: 0, offset: 0, timestamp: 5, key: null, headers };
  deepStrictEqual(message, { ...expected, value: "t:new" });
  expect(["type", "empty", "other"].map((name) => headerBytes(message, name))).toEqual([
    Buffer.from("new"),
    null,
    undefined,
  ]);
});
