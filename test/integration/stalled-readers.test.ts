/** Disk reads reuse their buffers, so a response that waits for its client must keep its own. */
import { randomBytes } from "node:crypto";
import { expect, onTestFinished, test } from "vitest";
import { Consumer, Producer } from "../../src/client/index.ts";
import { decodeResponse } from "../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../src/core/kafka-wire/reader.ts";
import { splitBatches } from "../../src/core/record/batch.ts";
import { startCluster } from "../../src/testing/index.ts";
import { RawKafkaClient } from "../../tools/support/raw-kafka-client.ts";

const topic = "backlog";
const VALUE_BYTES = 200_000;
const BATCHES_COUNT = 100;

test("stalled and fast readers of a backlog all get the bytes that were written", async () => {
  const cluster = await startCluster({ brokers: 1, topics: [{ name: topic, partitions: 1 }] });
  onTestFinished(() => cluster.stop({ graceful: false }));
  const values = Array.from({ length: BATCHES_COUNT }, () => randomBytes(VALUE_BYTES));
  await using producer = new Producer(cluster.clientOptions);
  for (const value of values) await producer.send({ topic, value });

  /** Asks for every batch, which is more than the kernel buffers, and reads nothing yet. */
  const startReader = (): RawKafkaClient => {
    const client = new RawKafkaClient(cluster.portsOf(1).kafkaPort);
    onTestFinished(() => client.close());
    client.socket.pause();
    for (const fetchOffset of values.keys()) {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: VALUE_BYTES }];
      const topics = [{ topic, topicId: ZERO_UUID, partitions }];
      client.send("Fetch", 11, { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [] });
    }
    return client;
  };
  const finish = async (client: RawKafkaClient): Promise<void> => {
    client.socket.resume();
    for (const [offset, value] of values.entries()) {
      const response = decodeResponse("Fetch", 11, await client.nextAnswer());
      const [{ header, bytes }] = splitBatches(
        response.value.body.responses[0].partitions[0].records,
      );
      // A record ends with the count of its headers.
      const isEqual = value.equals(bytes.subarray(-VALUE_BYTES - 1, -1));
      expect([header.baseOffset, isEqual]).toEqual([offset, true]);
    }
  };
  const readOverGrpc = async (): Promise<void> => {
    await using consumer = new Consumer(cluster.clientOptions);
    await consumer.assign([{ topic, partition: 0, offset: 0 }]);
    let count = 0;
    for await (const { value } of consumer) {
      expect(values[count].equals(value)).toBe(true);
      if (++count === BATCHES_COUNT) break;
    }
  };

  const stalled = [startReader(), startReader()];
  await Promise.all([finish(startReader()), readOverGrpc()]);
  await Promise.all(stalled.map(finish));
});
