/** A Node stream reads ahead, so it may not be the reader of a consumer that commits by itself. */
import { Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setImmediate } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

const REFUSED = { code: "INVALID_ARGUMENT", message: expect.stringContaining("reads ahead") };
let cluster: Cluster;

beforeAll(async () => {
  const properties = { "group.initial.rebalance.delay.ms": 0 };
  cluster = await startCluster({ brokers: 1, properties, topics: [{ name: "t", partitions: 1 }] });
  await using producer = new Producer(cluster.clientOptions);
  await producer.sendBatch("t", Array(200).fill({ value: "v" }));
});
afterAll(() => cluster.stop());

const stalled = () => new Writable({ objectMode: true, write: () => undefined });

async function* passOn(source) {
  for await (const item of source) yield item;
}

async function* passOnLater(source) {
  await setImmediate();
  yield* passOn(source);
}

async function member(groupId: string, more = {}) {
  const consumer = new Consumer({ ...cluster.clientOptions, groupId, ...more });
  await consumer.subscribe({ topics: ["t"] });
  return consumer;
}

test("each kind of stream is refused, and nothing is committed", async () => {
  const consumer = await member("refused");
  const sources = [
    () => consumer,
    () => consumer.batches(),
    () => consumer.messages({ onError: () => "skip" }),
  ];
  for (const source of sources) {
    await expect(pipeline(source(), stalled())).rejects.toMatchObject(REFUSED);
    await expect(Readable.from(source()).toArray()).rejects.toMatchObject(REFUSED);
    await expect(Array.fromAsync(ReadableStream.from(source()))).rejects.toMatchObject(REFUSED);
    await expect(pipeline(source(), passOn, passOn, stalled())).rejects.toMatchObject(REFUSED);
    await expect(Readable.from(passOn(source())).toArray()).rejects.toMatchObject(REFUSED);
    await expect(pipeline(passOnLater(source()), stalled())).rejects.toMatchObject(REFUSED);
  }
  await consumer.close();
  await using admin = new Admin(cluster.clientOptions);
  expect((await admin.listGroupOffsets("refused")).filter(({ offset }) => offset > 0)).toEqual([]);
});

test("a loop inside a stream's callback, and a stream without auto-commit, get messages", async () => {
  await using looping = await member("looping");
  const { promise, resolve } = Promise.withResolvers<number>();
  new Writable({
    async write() {
      for await (const { offset } of looping) return resolve(offset);
    },
  }).write("start");
  expect(await promise).toBe(0);
  await using manual = await member("manual", { enableAutoCommit: false });
  expect(await Readable.from(manual).take(2).toArray()).toHaveLength(2);
});

test("after a stream has read ahead, only offsets that are passed are committed", async () => {
  await using consumer = await member("passed", { enableAutoCommit: false });
  await Readable.from(consumer).take(5).toArray();
  await expect(consumer.commit()).rejects.toMatchObject(REFUSED);
  await consumer.commit([{ topic: "t", partition: 0, offset: 2 }]);
  expect(await consumer.committed()).toMatchObject([{ offset: 2 }]);
});

test("a loop that is a pipeline's last stage gets every message", async () => {
  await using consumer = await member("last-stage");
  const last = await pipeline(consumer, passOn, async (source) => {
    for await (const { offset } of source) if (offset === 29) return offset;
  });
  expect(last).toBe(29);
});

test.each([
  ["direct", (source, sink) => pipeline(source, sink)],
  ["generator", (source, sink) => pipeline(source, passOn, sink)],
  ["from", (source, sink) => pipeline(Readable.from(passOn(source)), sink)],
  ["web", (source, sink) => pipeline(ReadableStream.from(source), sink)],
])("a pipeline that is run again gets what the failed one had buffered: %s", async (name, run) => {
  await using consumer = await member(name, { enableAutoCommit: false });
  const stored = new Set<number>();
  const sinkUntil = (last: number) =>
    new Writable({
      objectMode: true,
      async write({ offset }, _encoding, done) {
        await setImmediate();
        if (offset === last) return done(new Error("the database is down"));
        stored.add(offset);
        done();
      },
    });
  for (const last of [3, 29]) await expect(run(consumer, sinkUntil(last))).rejects.toThrow("down");
  expect(stored.size).toBe(29);
});
