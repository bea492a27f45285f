/** Streams and callers of `next()` finish messages only with `acknowledge`. */
import { compose, Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setImmediate, setTimeout } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { systemDiagnostics } from "../../src/adapters/system/system-diagnostics.ts";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";

const COUNT = 100;
const LONG_COUNT = 12_000;
const T0 = { topic: "t", partition: 0 };
let cluster: Cluster;
let admin: Admin;

beforeAll(async () => {
  const properties = { "group.initial.rebalance.delay.ms": 0 };
  const topics = ["t", "long"].map((name) => ({ name, partitions: 1 }));
  cluster = await startCluster({ brokers: 1, properties, topics });
  admin = new Admin(cluster.clientOptions);
  await using producer = new Producer(cluster.clientOptions);
  await producer.sendBatch("t", Array(COUNT).fill({ value: "v" }));
  await producer.sendBatch("long", Array(LONG_COUNT).fill({ value: "v" }));
});
afterAll(async () => {
  await admin.close();
  await cluster.stop();
});

async function member(groupId: string | undefined, more = {}, topic = "t") {
  const warnings: string[] = [];
  const diagnostics = { ...systemDiagnostics, warn: (text: string) => void warnings.push(text) };
  const options = { ...cluster.clientOptions, environment: { diagnostics }, groupId, ...more };
  const consumer = new Consumer(options);
  if (groupId === undefined) await consumer.assign([{ topic, partition: 0 }]);
  else await consumer.subscribe({ topics: [topic] });
  return Object.assign(consumer, { warnings });
}

const committed = async (groupId: string) => (await admin.listGroupOffsets(groupId))[0]?.offset;

async function* chunks(source) {
  await setImmediate();
  let chunk = [];
  for await (const message of source) {
    if (chunk.push(message) < 4) continue;
    yield chunk;
    chunk = [];
  }
  yield chunk;
}

async function* slowly(source) {
  for await (const message of source) yield await setImmediate(message);
}

const READERS = Object.entries({
  pipeline: (consumer, sink) => pipeline(consumer, sink),
  batches: (consumer, sink) => pipeline(consumer.batches({ maxMessages: 7 }), sink),
  onError: (consumer, sink) => pipeline(consumer.messages({ onError: () => {} }), sink),
  "Readable.from": (consumer, sink) => pipeline(Readable.from(consumer), sink),
  chunks: (consumer, sink) => pipeline(Readable.from(chunks(consumer)), sink),
  compose: (consumer, sink) => pipeline(compose(consumer, slowly), sink),
  web: (consumer, sink) => pipeline(ReadableStream.from(slowly(consumer)), sink),
  "own read": (consumer, sink) => {
    const messages = consumer.messages();
    const source = new Readable({
      objectMode: true,
      async read() {
        this.push((await messages.next()).value ?? null);
      },
    });
    return pipeline(source, sink);
  },
});

/** Stores each message before `last`, and then calls `atLast`. */
function sinkUntil(consumer, stored: number[], last: number, atLast) {
  return new Writable({
    objectMode: true,
    async write(item, _encoding, done) {
      await setImmediate();
      for (const message of item.messages ?? [item].flat()) {
        if (message.offset === last) return atLast(done);
        stored.push(message.offset);
        consumer.acknowledge(message);
      }
      done();
    },
  });
}

describe.each(READERS)("%s", (name, read) => {
  test("a pipeline that is run again continues at the message that failed", async () => {
    await using consumer = await member(`failing ${name}`, {}, "long");
    const stored: number[] = [];
    for (const last of [3, 29, 60]) {
      const sink = sinkUntil(consumer, stored, last, (done) => done(new Error("down")));
      await expect(read(consumer, sink)).rejects.toThrow("down");
    }
    await consumer.close();
    expect(stored).toEqual([...Array(60).keys()]);
    expect(await committed(`failing ${name}`)).toBe(60);
    expect(consumer.warnings).toEqual([]);
  });

  test("the commit that a kill would leave is at the message in the sink", async () => {
    await using consumer = await member(`hanging ${name}`, {}, "long");
    const { promise: hanging, resolve } = Promise.withResolvers<(error: Error) => void>();
    const reading = read(consumer, sinkUntil(consumer, [], 29, resolve)).catch(() => undefined);
    const fail = await hanging;
    await consumer.commit();
    expect(await committed(`hanging ${name}`)).toBe(29);
    fail(new Error("down"));
    await reading;
  });
});

test("acknowledgements count in any order, and after the reader has ended", async () => {
  await using consumer = await member("any-order");
  const messages = consumer.messages();
  const read = [];
  while (read.length < 6)
    read.push((await Promise.race([messages.next(), setTimeout(60_000, 0, { ref: false })])).value);
  const commitAfter = async (...offsets: number[]) => {
    for (const offset of offsets) consumer.acknowledge(read[offset]);
    await consumer.commit();
    return await committed("any-order");
  };
  expect(await commitAfter(1, 4)).toBe(0);
  expect(await commitAfter(0)).toBe(2);
  await messages.return();
  expect(await commitAfter(3)).toBe(2);
  expect(await commitAfter(2)).toBe(5);
  expect((await consumer.messages().next()).value.offset).toBe(5);
});

test("a pipeline of Readable.from fails while the consumer waits for a message", async () => {
  await using consumer = await member("idle");
  const sink = sinkUntil(consumer, [], COUNT - 1, (done) => done(new Error("down")));
  await expect(pipeline(Readable.from(consumer), sink)).rejects.toThrow("down");
  expect((await consumer.messages().next()).value.offset).toBe(COUNT - 1);
});

test("a new reader gets what a stream holds that still waits for a message", async () => {
  await using consumer = await member("waiting");
  const stream = Readable.from(slowly(consumer)).resume();
  await eventually("it has read all", () => consumer.position(T0) === COUNT);
  stream.destroy();
  expect((await consumer.messages().next()).value.offset).toBe(0);
});

test("loops that share an iterator each finish their own message", async () => {
  await using consumer = await member("shared");
  const messages = consumer.messages();
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const loop = async () => {
    for await (const { offset } of messages) if (offset === 5) await released;
  };
  void Promise.all([loop(), loop()]);
  await eventually("one has read all", () => consumer.position(T0) === COUNT);
  await consumer.commit();
  expect(await committed("shared")).toBe(5);
  release();
  await setImmediate();
  await consumer.commit();
  expect(await committed("shared")).toBe(COUNT);
  expect(consumer.warnings).toEqual([]);
});

test("a group that never acknowledges is reported at commit(), at close and at the limit", async () => {
  const advice = expect.stringContaining("consumer.acknowledge(message)");
  await using manual = await member("bare", { enableAutoCommit: false });
  await Readable.from(manual).take(5).toArray();
  expect(manual.status().warnings).toEqual([]);
  await manual.commit();
  expect([manual.warnings, manual.status().warnings]).toEqual([[advice], [advice]]);

  const closing = await member("closing");
  await Readable.from(closing).take(5).toArray();
  await closing.close();
  expect(closing.warnings).toEqual([advice]);
});

test.each([
  ["without a group", undefined, {}, 0],
  ["with one commit at the end", "once", { enableAutoCommit: false }, LONG_COUNT],
  ["with offsets beside auto-commit", "beside", {}, 1_000],
])("a long stream %s has no warning and no limit", async (_, groupId, options, everyCount) => {
  const consumer = await member(groupId, options, "long");
  for await (const { offset, partition, topic } of Readable.from(consumer).take(LONG_COUNT)) {
    if ((offset + 1) % everyCount !== 0) continue;
    await consumer.commit([{ topic, partition, offset: offset + 1 }]);
  }
  expect(consumer.status().warnings).toEqual([]);
  await consumer.close();
  expect(consumer.warnings).toEqual([]);
  if (groupId !== undefined) expect(await committed(groupId)).toBe(LONG_COUNT);
});

test("an undecodable record takes no buffered message with it", async () => {
  const failingAt = (last: number) => {
    let count = 0;
    return { valueDeserializer: (bytes) => (count++ === last ? JSON.parse("{") : bytes) };
  };
  await using skipping = await member("skipping", failingAt(3));
  const messages = skipping.messages({ onError: ({ skip }) => skip() });
  for (const offset of [0, 1, 2, 4]) expect((await messages.next()).value.offset).toBe(offset);
  await skipping.commit();
  expect(await committed("skipping")).toBe(0);

  await using seeking = await member("seeking", failingAt(3));
  await expect(Readable.from(seeking).toArray()).rejects.toMatchObject({ offset: 3 });
  expect(() => seeking.seek({ ...T0, offset: 4 })).toThrow("seek to offset 0");
  seeking.seek({ ...T0, offset: 0 });
  expect((await seeking.messages().next()).value.offset).toBe(0);
});

describe("a loop that hands its messages on", () => {
  async function collect(consumer, source) {
    const chunk = [];
    for await (const message of source) {
      if (chunk.push(message) < 10) continue;
      for (const each of chunk.splice(0)) consumer.acknowledge(each);
      if (message.offset === 29) return;
    }
  }

  test("stops at its first acknowledgement, and commits none of them", async () => {
    const consumer = await member("collects");
    await expect(collect(consumer, consumer)).rejects.toThrow(/offset 0: .*Readable.from/);
    await consumer.close();
    expect(await committed("collects")).toBe(0);
  });

  test("commits what it acknowledges if it reads through a stream", async () => {
    const consumer = await member("collects-from");
    await collect(consumer, Readable.from(consumer));
    await consumer.close();
    expect(await committed("collects-from")).toBe(30);
  });

  test("is found in a handler too", async () => {
    const consumer = await member("collects-in-handler");
    const chunk = [];
    const eachMessage = (message) => {
      if (chunk.push(message) >= 10) consumer.acknowledge(chunk[0]);
    };
    await expect(consumer.run({ eachMessage })).rejects.toThrow(/had gone on/);
    await consumer.close();
    expect(await committed("collects-in-handler")).toBe(0);
  });

  test("is not a keyed handler that acknowledges its own message", async () => {
    const consumer = await member("keyed");
    let count = 0;
    const eachMessage = async (message) => {
      await setImmediate();
      consumer.acknowledge(message);
      if (++count === COUNT) void consumer.close();
    };
    await consumer.run({ eachMessage, orderBy: "key", concurrency: 8 });
    expect(await committed("keyed")).toBe(COUNT);
  });
});
