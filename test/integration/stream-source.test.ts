/** A Node stream reads ahead, so it may not be the reader of a consumer that commits by itself. */
import { Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Admin, Consumer, Producer } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";

const REFUSED = { code: "INVALID_ARGUMENT", message: expect.stringContaining("reads ahead") };
let cluster: Cluster;

beforeAll(async () => {
  const properties = { "group.initial.rebalance.delay.ms": 0 };
  cluster = await startCluster({ brokers: 1, properties, topics: [{ name: "t", partitions: 1 }] });
  await using producer = new Producer(cluster.clientOptions);
  await producer.sendBatch("t", Array(30).fill({ value: "v" }));
});
afterAll(() => cluster.stop());

const stalled = () => new Writable({ objectMode: true, write: () => undefined });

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
    await expect(async () => Readable.from(source())).rejects.toMatchObject(REFUSED);
    await expect(async () => ReadableStream.from(source())).rejects.toMatchObject(REFUSED);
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
