// Real brokers and a directory store: every kind of client reads records that no disk has any more.

import { Kafka, logLevel } from "kafkajs";
import { expect, it } from "vitest";
import { QueueConsumer } from "../../src/client/index.ts";
import { compareText } from "../../src/core/base/text.ts";
import { startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { jsonLines, ottla } from "../support/cli.ts";

const TOPIC = "orders";
const START_MS = Date.now() - 60_000;
const VALUES = Array.from({ length: 200 }, (_, index) => `${index}`.padEnd(500, "."));

it("kafkajs, a queue and the command read tiered records", { timeout: 240_000 }, async () => {
  await using cluster = await startCluster({
    brokers: 1,
    objectStore: true,
    properties: {
      "log.retention.check.interval.ms": "200",
      "remote.log.manager.task.interval.ms": "200",
      "remote.log.object.bytes": "20000",
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.num.partitions": "1",
      "share.coordinator.state.topic.num.partitions": "1",
    },
  });
  const run = async (line: string): Promise<string> => {
    const result = await ottla([...line.split(" "), "-b", String(cluster.bootstrapServers)]);
    expect(result, result.stderr).toMatchObject({ code: 0 });
    return result.stdout;
  };
  const kafka = new Kafka({
    brokers: [...cluster.kafkaBootstrapServers],
    logLevel: logLevel.NOTHING,
  });
  const admin = kafka.admin();
  await admin.connect();
  const configEntries = [
    { name: "remote.storage.enable", value: "true" },
    { name: "local.retention.ms", value: "1" },
  ];
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, configEntries }] });
  const producer = kafka.producer({
    transactionalId: "writer",
    idempotent: true,
    maxInFlightRequests: 1,
  });
  await producer.connect();
  const messages = VALUES.map((value, index) => ({ value, timestamp: `${START_MS + index}` }));
  const committed = await producer.transaction();
  for (let at = 0; at < 180; at += 20) {
    await committed.send({ topic: TOPIC, messages: messages.slice(at, at + 20) });
  }
  await committed.commit();
  const aborted = await producer.transaction();
  await aborted.send({ topic: TOPIC, messages: [{ value: "aborted" }] });
  await aborted.abort();
  const last = await producer.transaction();
  await last.send({ topic: TOPIC, messages: messages.slice(180) });
  await last.commit();
  await producer.disconnect();
  await eventually("the records have left the disk", async () => {
    const text = await (
      await fetch(`http://127.0.0.1:${cluster.portsOf(1).httpPort}/metrics`)
    ).text();
    return new RegExp(`^kafka_log_log_size\\{[^}]*topic="${TOPIC}"[^}]*\\} 0$`, "m").test(text);
  });

  const consumer = kafka.consumer({ groupId: "reader", maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topics: [TOPIC], fromBeginning: true });
  const seen: string[] = [];
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) });
  await eventually("kafkajs is at the end", async () => seen.at(-1) === VALUES.at(-1));
  await consumer.disconnect();
  expect(seen).toEqual(VALUES);
  expect(await admin.fetchTopicOffsets(TOPIC)).toMatchObject([{ low: "0" }]);
  const [found] = await admin.fetchTopicOffsetsByTimestamp(TOPIC, START_MS + 150);
  expect(found?.offset).toBe("150");

  await admin.deleteTopicRecords({ topic: TOPIC, partitions: [{ partition: 0, offset: "100" }] });
  await admin.disconnect();
  const [described] = jsonLines(await run(`topic describe ${TOPIC} --output json`));
  const [partition] = (described?.["partitions"] ?? []) as Record<string, number>[];
  expect(partition).toMatchObject({ logStartOffset: 100, sizeBytes: 0 });
  expect(partition?.["remoteSizeBytes"]).toBeGreaterThan(50_000);
  expect(await run(`topic describe ${TOPIC}`)).toMatch(/ Size +RemoteSize\n/);

  const jobs: string[] = [];
  await using queue = new QueueConsumer({
    bootstrapServers: cluster.bootstrapServers,
    groupId: "workers",
    topics: [TOPIC],
  });
  const working = queue.run({ eachMessage: async ({ value }) => void jobs.push(String(value)) });
  await eventually("the queue is drained", async () => jobs.length >= 100);
  await queue.close();
  await working;
  expect(jobs.toSorted(compareText)).toEqual(VALUES.slice(100).toSorted(compareText));
});
