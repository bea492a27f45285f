// A compacted topic as a Kafka client reads it that knows the place of a record, but not how far its batch
// reaches.
import { Kafka, logLevel } from "kafkajs";
import { expect, it } from "vitest";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";

const TOPIC = "latest";
const KEYS_COUNT = 10;
const SEGMENT_BYTES = 50_000;
const SEGMENTS_COUNT = 40;
/** As many as fill a segment. */
const BATCH_RECORDS_COUNT = 400;
const VALUE = "x".repeat(80);

it("kafkajs comes through segments that nothing is left of", { timeout: 240_000 }, async () => {
  await using cluster = await startCluster({
    brokers: 1,
    properties: { "log.cleaner.backoff.ms": "50", "group.initial.rebalance.delay.ms": "0" },
  });
  const kafka = new Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    logLevel: logLevel.NOTHING,
  });
  const admin = kafka.admin();
  await admin.connect();
  const segments = { name: "internal.segment.bytes", value: String(SEGMENT_BYTES) };
  const configEntries = [segments];
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, configEntries }] });
  const producer = kafka.producer({ idempotent: true });
  await producer.connect();
  for (let batch = 0; batch < SEGMENTS_COUNT; batch++) {
    const messages = Array.from({ length: BATCH_RECORDS_COUNT }, (_, index) => ({
      key: `key-${index % KEYS_COUNT}`,
      value: VALUE,
    }));
    await producer.send({ topic: TOPIC, messages });
  }
  await producer.disconnect();
  // All at once: what is left of the first ones lies in a segment of its own.
  const compact = { name: "cleanup.policy", value: "compact" };
  await admin.alterConfigs({
    validateOnly: false,
    resources: [{ type: 2, name: TOPIC, configEntries: [segments, compact] }],
  });
  const { httpPort } = cluster.portsOf(1);
  await eventually("the topic is compacted", async () => {
    const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
    const line = new RegExp(`^kafka_log_log_size\\{[^}]*topic="${TOPIC}"[^}]*\\} (\\d+)`, "m");
    return Number(line.exec(text)?.[1] ?? Number.POSITIVE_INFINITY) < 3 * SEGMENT_BYTES;
  });
  const [{ high = "" } = {}] = await admin.fetchTopicOffsets(TOPIC);
  const consumer = kafka.consumer({ groupId: "reader" });
  await consumer.connect();
  await consumer.subscribe({ topics: [TOPIC], fromBeginning: true });
  const seen: number[] = [];
  await consumer.run({
    eachMessage: async ({ message }) => void seen.push(Number(message.offset)),
  });
  await eventually("it is at the end", async () => seen.at(-1) === Number(high) - 1);
  expect(seen.length).toBeLessThan((SEGMENTS_COUNT * BATCH_RECORDS_COUNT) / 2);
  await consumer.disconnect();
  await admin.disconnect();
});
