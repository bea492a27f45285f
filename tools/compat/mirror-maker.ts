/** Runs examples/mirror-maker between Apache Kafka and Ottla, with the same checks in both directions. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs, { type Admin, type Kafka } from "kafkajs";
import { sendOnce } from "../support/send-once.ts";
import { startKafka } from "./apache-kafka.ts";
import { examplePath, installJars, JAVA } from "./jars.ts";
import { toolCommand } from "./java-tools.ts";
import { LongRun } from "./programs.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const EXAMPLE = "mirror-maker";
const MAIN = "org.apache.kafka.connect.mirror.MirrorMaker";
const PARTITIONS = [0, 1, 2];
/** Of each partition. The deleted records make the offsets differ between the clusters. */
const [DELETED, BEFORE, BEHIND, TOTAL] = [20, 200, 250, 300];
const RETENTION_MS = "123456789";
const WITHIN_MS = 120_000;
const FIRST_TIMESTAMP = Date.now();

interface Side {
  readonly name: string;
  readonly kafka: Kafka;
  readonly admin: Admin;
}

function sideOf(name: string, servers: string): Side {
  const kafka = new kafkajs.Kafka({
    brokers: servers.split(","),
    logLevel: kafkajs.logLevel.NOTHING,
    // A new Kafka needs several seconds on a busy machine to create and load its offsets topic.
    connectionTimeout: 10_000,
    retry: { retries: 40, initialRetryTime: 100, maxRetryTime: 500 },
  });
  return { name, kafka, admin: kafka.admin() };
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);

function recordOf(partition: number, index: number) {
  return {
    partition,
    key: `key ${index}`,
    value: index % 50 === 49 ? null : `value ${partition} ${index}`,
    headers: { index: String(index) },
    timestamp: String(FIRST_TIMESTAMP + index),
  };
}

/** Repeats `look` until it finds no problem, and returns the last problems otherwise. */
async function settled(look: () => Promise<readonly string[]>, deadlineMs: number) {
  for (;;) {
    const problems = await look().catch((thrown: unknown) => [String(thrown)]);
    if (problems.length === 0 || performance.now() > deadlineMs) return problems;
    await sleep(500);
  }
}

async function write({ kafka }: Side, topic: string, from: number, to: number): Promise<void> {
  const messages = PARTITIONS.flatMap((each) => range(from, to).map((at) => recordOf(each, at)));
  await sendOnce(kafka, topic, messages);
}

function commit({ admin }: Side, groupId: string, topic: string, offset: number): Promise<void> {
  const partitions = PARTITIONS.map((partition) => ({ partition, offset: String(offset) }));
  return admin.setOffsets({ groupId, topic, partitions });
}

async function fill(source: Side, topic: string): Promise<void> {
  const configEntries = [{ name: "retention.ms", value: RETENTION_MS }];
  const topics = [{ topic, numPartitions: PARTITIONS.length, configEntries }];
  await source.admin.createTopics({ topics, waitForLeaders: false });
  await write(source, topic, 0, BEFORE);
  const partitions = PARTITIONS.map((partition) => ({ partition, offset: String(DELETED) }));
  // kafkajs deletes records only of a topic whose metadata it has loaded.
  await source.admin.fetchTopicOffsets(topic);
  await source.admin.deleteTopicRecords({ topic, partitions });
  await Promise.all([
    commit(source, `${topic}-behind`, topic, DELETED),
    commit(source, `${topic}-current`, topic, BEFORE),
  ]);
}

async function hasRecords({ admin }: Side, topic: string, count: number) {
  // Asking for a missing topic would create it.
  if (!(await admin.listTopics()).includes(topic)) return [`${topic} does not exist`];
  const ends = (await admin.fetchTopicOffsets(topic)).map(({ high }) => high);
  return difference(
    "end offsets",
    ends,
    PARTITIONS.map(() => String(count)),
  );
}

async function compareRecords({ kafka }: Side, topic: string, deadlineMs: number) {
  const consumer = kafka.consumer({ groupId: `console-consumer-${topic}`, maxWaitTimeInMs: 100 });
  const read = PARTITIONS.map((): string[] => []);
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ partition, message: { headers, key, timestamp, value } }) => {
        read[partition]?.push(`${key}|${value}|${headers?.["index"]}|${timestamp}`);
      },
    });
    const compare = async () =>
      PARTITIONS.flatMap((partition) => {
        const expected = range(DELETED, TOTAL)
          .map((index) => recordOf(partition, index))
          .map(
            ({ headers, key, timestamp, value }) => `${key}|${value}|${headers.index}|${timestamp}`,
          );
        return difference(`${topic}-${partition}`, read[partition] ?? [], expected);
      });
    return await settled(compare, deadlineMs);
  } finally {
    await consumer.disconnect();
  }
}

async function hasOffsets(target: Side, topic: string, group: string, least: number, most: number) {
  const groupId = `${topic}-${group}`;
  const [found] = await target.admin.fetchOffsets({ groupId, topics: [topic] });
  const offsets = found?.partitions.map(({ offset }) => Number(offset)) ?? [];
  const right = offsets.filter((offset) => offset >= least && offset <= most);
  return right.length === PARTITIONS.length
    ? []
    : [`${groupId} is at ${offsets.join(", ")}, expected ${least} to ${most}`];
}

async function checkFlow(context: SuiteContext, source: Side, target: Side, topic: string) {
  const deadlineMs = performance.now() + WITHIN_MS;
  const until = (look: () => Promise<readonly string[]>) => settled(look, deadlineMs);
  const expect = (what: string, work: () => Promise<readonly string[]>) =>
    check(context, `MirrorMaker 2, ${source.name} to ${target.name}: ${what}`, work);
  await expect("copies existing records", () =>
    until(() => hasRecords(target, topic, BEFORE - DELETED)),
  );
  // MirrorMaker is sure to translate only offsets that are later than its first checkpoint.
  await expect("translates existing group offsets", () =>
    until(() => hasOffsets(target, topic, "current", BEFORE - DELETED, BEFORE - DELETED)),
  );
  await expect("copies new records, with keys, tombstones, headers and timestamps", async () => {
    await write(source, topic, BEFORE, TOTAL);
    await commit(source, `${topic}-behind`, topic, BEHIND);
    await commit(source, `${topic}-current`, topic, TOTAL);
    const problems = await until(() => hasRecords(target, topic, TOTAL - DELETED));
    return problems.length > 0 ? problems : await compareRecords(target, topic, deadlineMs);
  });
  await expect("copies the topic's settings", async () => {
    const { TOPIC: type } = kafkajs.ConfigResourceTypes;
    const { resources } = await target.admin.describeConfigs({
      resources: [{ type, name: topic, configNames: ["retention.ms"] }],
      includeSynonyms: false,
    });
    const values = resources[0]?.configEntries.map(({ configValue }) => configValue) ?? [];
    return difference("retention.ms", values, [RETENTION_MS]);
  });
  await expect("translates the offsets of a current group exactly", () =>
    until(() => hasOffsets(target, topic, "current", TOTAL - DELETED, TOTAL - DELETED)),
  );
  await expect("never moves a lagging group forward", () =>
    until(() => hasOffsets(target, topic, "behind", 0, BEHIND - DELETED)),
  );
}

async function mirror(context: SuiteContext, tool: readonly string[], jars: string): Promise<void> {
  const { checks, directory, kafkaServers } = context;
  await using broker = await startKafka({ tool, directory, brokersCount: 1 });
  const address = broker.addresses.join();
  const [kafka, ottla] = [sideOf("Kafka", address), sideOf("Ottla", kafkaServers)];
  let mirrorMaker: LongRun | undefined;
  try {
    const isUp = () => kafka.admin.connect().then(() => []);
    const [down] = await settled(isUp, performance.now() + WITHIN_MS);
    if (down !== undefined) throw new Error(`Kafka did not start: ${down} ${broker.logs()}`);
    await ottla.admin.connect();
    await Promise.all([fill(kafka, "orders-mirrored"), fill(ottla, "invoices-mirrored")]);
    const example = readFileSync(examplePath(EXAMPLE, "mm2.properties"), "utf8");
    // In a properties file, the last value of a name wins. This Kafka has one broker.
    const settings = `${example.replaceAll("replication.factor=3", "replication.factor=1")}
kafka.bootstrap.servers=${address}
ottla.bootstrap.servers=${kafkaServers}
offset.storage.partitions=1
status.storage.partitions=1
`;
    writeFileSync(join(directory, "mm2.properties"), settings);
    const command = [...JAVA, "-cp", jars, MAIN, "mm2.properties"];
    mirrorMaker = new LongRun(command, () => undefined, { directory });
    const failedBefore = checks.failed;
    await Promise.all([
      checkFlow(context, kafka, ottla, "orders-mirrored"),
      checkFlow(context, ottla, kafka, "invoices-mirrored"),
    ]);
    if (checks.failed > failedBefore) context.say(`MirrorMaker's log ends:\n${mirrorMaker.stderr}`);
  } finally {
    await mirrorMaker?.kill();
    await Promise.allSettled([kafka.admin.disconnect(), ottla.admin.disconnect()]);
  }
}

export const mirrorMaker: Suite = {
  name: "MirrorMaker 2",
  install: async (context) => {
    const tool = toolCommand();
    if (tool === undefined) throw new Error("neither KAFKA_HOME nor KAFKA_PEER names a Kafka");
    const jars = await installJars(EXAMPLE, context.cacheDirectory);
    return () => mirror(context, tool, jars);
  },
};
