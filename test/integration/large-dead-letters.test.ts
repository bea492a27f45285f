/** With the default limits, compression lets a job be far larger than a batch. Its letter still has it. */
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "vitest";
import { nativeCodecs } from "../../src/adapters/codecs/native-codecs.ts";
import { QueueAdmin, QueueConsumer } from "../../src/client/index.ts";
import { BatchBuilder } from "../../src/core/record/records.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { RawClient } from "../../tools/support/raw-client.ts";

const MIB = 1024 * 1024;

let cluster: Cluster;
let raw: RawClient;

beforeAll(async () => {
  const topics = ["large", "larger"].map((name) => ({ name, partitions: 1 }));
  cluster = await startCluster({ brokers: 1, topics });
  raw = new RawClient(cluster.portsOf(cluster.brokerIds[0] as number).grpcPort);
});

afterAll(async () => {
  raw?.close();
  await cluster?.stop();
});

async function add(topic: string, bytesCount: number): Promise<string | undefined> {
  const builder = new BatchBuilder(0);
  builder.appendFields(Date.now(), null, new Uint8Array(bytesCount), []);
  const batch = builder.seal({
    codec: "gzip",
    compressed: gzipSync(builder.section()),
    producerId: -1,
    producerEpoch: -1,
    baseSequence: -1,
    crc32c: nativeCodecs.crc32c,
  });
  return (await raw.produceOnceLed({ topic, batch })).error?.code;
}

test("the letter of the largest job has all of it", async () => {
  const bytesCount = 64 * MIB - 128 * 1024 - 20;
  expect(await add("large", bytesCount)).toBeUndefined();
  const queue = new QueueConsumer({ ...cluster.clientOptions, groupId: "g", topics: ["large"] });
  for await (const job of queue) {
    await job.reject("invalid");
    break;
  }
  await queue.close();
  await using queues = new QueueAdmin(cluster.clientOptions);
  const sizes = async () =>
    (await queues.deadLetters("g")).letters.map(({ value }) => value?.length);
  await expect.poll(sizes, { timeout: 60_000 }).toEqual([bytesCount]);
}, 120_000);

test("a job that leaves no space for its letter's headers is refused", async () => {
  expect(await add("larger", 64 * MIB - 20)).toBe("INVALID_RECORD");
}, 60_000);
