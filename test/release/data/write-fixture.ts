/** Runs one broker of a build, fills it with every kind of stored data, and archives its directory. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import type { Admin, NewTopic } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build, FixtureSet } from "../builds.ts";
import { readPartition } from "../read-partition.ts";
import { archive } from "./archive.ts";
import { writeBeginnings, writeDefaultLetter } from "./beginnings.ts";
import { withKafka, writeConsumerGroup, writeShareGroup } from "./groups.ts";
import { writeJobs } from "./jobs.ts";
import {
  BEGINNINGS_METADATA_VERSION,
  CONSUMER_GROUPS_METADATA_VERSION,
  DEAD_LETTERS_METADATA_VERSION,
  JOBS_METADATA_VERSION,
  MANUAL_DENIES_METADATA_VERSION,
  OPERATIONS_METADATA_VERSION,
  REMOTE_STORAGE_METADATA_VERSION,
  SCHEDULES_METADATA_VERSION,
  SECURITY_METADATA_VERSION,
  SHARE_GROUPS_METADATA_VERSION,
  TOPIC_LIMITS_METADATA_VERSION,
  TRANSACTIONS_METADATA_VERSION,
  VOTERS_METADATA_VERSION,
} from "./levels.ts";
import { clusterFor, filesOf, type Manifest, readContents, type Shutdown } from "./manifest.ts";
import { writeReassignmentJob } from "./reassignment-job.ts";
import { writeTieredTopic } from "./remote-storage.ts";
import { writeDelayedRetry, writeSchedules } from "./schedules.ts";
import { DENY, LIMIT, writeSecurity } from "./security.ts";
import { newProducer, SEQUENCED_TOPIC, sendSequenced } from "./sequenced-producer.ts";
import { openTransaction, transactionalTopics, writeTransactions } from "./transactions.ts";
import { writeVoters } from "./voters.ts";

const FIRST_TIMESTAMP = 1_700_000_000_000;
const CENTURY_MS = 100 * 365 * 86_400_000;
const CODECS = ["gzip", "snappy", "lz4", "zstd"] as const;
const KEYS = 10;
const BATCHES_PER_ROUND = 3;

const COMPACTION = {
  "cleanup.policy": "compact",
  "internal.segment.bytes": 1024,
  "min.cleanable.dirty.ratio": 0.01,
  "delete.retention.ms": CENTURY_MS,
};

const TOPICS: readonly NewTopic[] = [
  { name: "plain", partitions: 2, configs: { "internal.segment.bytes": 4096 } },
  { name: "trimmed", configs: { "internal.segment.bytes": 4096 } },
  { name: "large", configs: { "max.message.bytes": 2_000_000 } },
  { name: "compressed", partitions: CODECS.length },
  { name: "append-time", configs: { "message.timestamp.type": "LogAppendTime" } },
  { name: SEQUENCED_TOPIC },
  { name: "deleted" },
  { name: "compacted", configs: COMPACTION },
];

export async function writeFixture(
  build: Build,
  fixtures: FixtureSet,
  shutdown: Shutdown,
): Promise<void> {
  await using cluster = await clusterFor(fixtures.formatVersion);
  const { bootstrapServers, kafkaBootstrapServers } = cluster;
  const hasStore = fixtures.formatVersion >= REMOTE_STORAGE_METADATA_VERSION;
  // Only until the restart: after it, the same check would expire the producer of old timestamps.
  await cluster.start(1, build, hasStore ? { "log.retention.check.interval.ms": "200" } : {});
  await using admin = new build.sdk.Admin({ bootstrapServers });
  if (hasStore) await writeTieredTopic(build, bootstrapServers, admin);
  await admin.createTopics(TOPICS.map((topic) => ({ partitions: 1, ...topic })));
  const hasTransactions = fixtures.formatVersion >= TRANSACTIONS_METADATA_VERSION;
  if (hasTransactions) await admin.createTopics(transactionalTopics(COMPACTION));
  const producer = await newProducer(kafkaBootstrapServers);
  let batches = 0;
  // The restart leaves the first round in LevelDB's tables and in checkpoints, and starts a new
  // leader epoch. After a kill, the second round must be recovered from LevelDB's logs and,
  // from format 3 on, the journal.
  for (const round of [0, 1]) {
    if (round === 1) {
      await cluster.stop(1);
      await cluster.start(1, build);
    }
    await writeRecords(build, bootstrapServers, round);
    await writeCompacted(build, bootstrapServers, round);
    await commitOffsets(build, bootstrapServers, admin, round);
    if (hasTransactions) await writeTransactions(build, bootstrapServers, round);
    for (let sent = 0; sent < BATCHES_PER_ROUND; sent++) {
      await sendSequenced(kafkaBootstrapServers, producer, batches++);
    }
  }
  await changeMetadata(admin);
  const { formatVersion } = fixtures;
  if (formatVersion >= SECURITY_METADATA_VERSION) await writeSecurity(admin);
  if (formatVersion >= MANUAL_DENIES_METADATA_VERSION) await admin.createAcls([DENY]);
  if (formatVersion >= TOPIC_LIMITS_METADATA_VERSION) await admin.alterTopicLimits([LIMIT]);
  if (formatVersion >= OPERATIONS_METADATA_VERSION) await writeReassignmentJob(admin);
  await withKafka(kafkaBootstrapServers, async (client) => {
    if (formatVersion >= CONSUMER_GROUPS_METADATA_VERSION) await writeConsumerGroup(admin, client);
    if (formatVersion >= SHARE_GROUPS_METADATA_VERSION)
      await writeShareGroup(build, bootstrapServers, client);
  });
  const worker =
    formatVersion >= JOBS_METADATA_VERSION
      ? await writeJobs(build, bootstrapServers, admin)
      : undefined;
  if (formatVersion >= SCHEDULES_METADATA_VERSION) {
    await writeDelayedRetry(build, bootstrapServers, admin);
    await writeSchedules(build, bootstrapServers, admin);
  }
  if (formatVersion >= BEGINNINGS_METADATA_VERSION) await writeBeginnings(admin);
  if (formatVersion >= DEAD_LETTERS_METADATA_VERSION)
    await writeDefaultLetter(build, bootstrapServers, admin);
  if (formatVersion >= VOTERS_METADATA_VERSION)
    await writeVoters(
      build,
      cluster,
      admin,
      formatVersion > VOTERS_METADATA_VERSION ? { confirm: true } : {},
    );

  const contents = await readContents(build, bootstrapServers);
  assert.equal(contents.metadataVersion, fixtures.formatVersion);
  const open = hasTransactions
    ? await openTransaction(build, bootstrapServers, kafkaBootstrapServers)
    : undefined;
  if (hasStore) await admin.createBackup();
  await (shutdown === "killed" ? cluster.kill(1) : cluster.stop(1));
  await open?.close({ timeoutMs: 0 });
  await worker?.close({ timeoutMs: 0 });
  const files = filesOf(fixtures, shutdown);
  archive(cluster, cluster.dataOf(1), files.archive, [/\/values$/, /^snapshots\//, /\.ldb$/]);
  if (hasStore) archive(cluster, cluster.store, files.store, [/\.point$/]);
  const manifest: Manifest = { contents, producer: { ...producer, batches } };
  writeFileSync(files.manifest, `${JSON.stringify(manifest, undefined, 2)}\n`);
}

async function writeRecords(
  build: Build,
  bootstrapServers: readonly string[],
  round: number,
): Promise<void> {
  const records = (count: number, batch: number, partition: number, repeat: number) =>
    Array.from({ length: count }, (_, at) => {
      const number = round * 1000 + batch * count + at;
      return {
        partition,
        key: at % 3 === 0 ? null : `key ${number}`,
        value: at === 4 ? null : `värde ${number} `.repeat(repeat),
        headers: at % 2 === 0 ? { origin: "fixture", empty: null } : {},
        timestamp: FIRST_TIMESTAMP + number,
      };
    });
  await using producer = new build.sdk.Producer({ bootstrapServers, batchSize: 500_000 });
  for (let batch = 0; batch < 6; batch++) {
    await producer.sendBatch("plain", records(10, batch, batch % 2, 8));
    await producer.sendBatch("trimmed", records(10, batch, 0, 8));
  }
  for (const topic of ["append-time", "deleted"]) {
    await producer.sendBatch(topic, records(5, 0, 0, 1));
  }
  // Batches of 64 KiB and more go to the `values` file, and the small one between them to LevelDB.
  for (const [batch, repeat] of [5_000, 1, 8_000].entries()) {
    await producer.sendBatch("large", records(3, batch, 0, repeat));
  }
  for (const [partition, compressionType] of CODECS.entries()) {
    await using compressing = new build.sdk.Producer({ bootstrapServers, compressionType });
    await compressing.sendBatch("compressed", records(20, 0, partition, 8));
  }
}

/** Waits until one record per key is left, so that a later cleaning changes nothing. */
async function writeCompacted(
  build: Build,
  bootstrapServers: readonly string[],
  round: number,
): Promise<void> {
  const topic = "compacted";
  for (const compressionType of ["none", "gzip", "none"] as const) {
    await using producer = new build.sdk.Producer({ bootstrapServers, compressionType });
    // Each batch keeps one record, so the cleaner has to rewrite it.
    const keys = Array.from({ length: KEYS }, (_, key) => `key ${key}`);
    const records = [...keys, `kept ${round} ${compressionType}`].map((key) => ({
      key,
      value: key === "key 0" ? null : `${key} of round ${round}`,
    }));
    await producer.sendBatch(topic, records);
  }
  // A record larger than a segment closes the active segment.
  await using producer = new build.sdk.Producer({ bootstrapServers });
  await producer.send({ topic, key: `last ${round}`, value: "x".repeat(900) });
  await eventually("the cleaner has left one record per key", async () => {
    const messages = await readPartition(build, bootstrapServers, { topic, partition: 0 });
    return new Set(messages.map(({ key }) => String(key))).size === messages.length;
  });
}

async function commitOffsets(
  build: Build,
  bootstrapServers: readonly string[],
  admin: Admin,
  round: number,
): Promise<void> {
  await using consumer = new build.sdk.Consumer({
    bootstrapServers,
    groupId: "readers",
    autoOffsetReset: "earliest",
    enableAutoCommit: false,
  });
  await consumer.subscribe({ topics: ["plain"] });
  await consumer.messages().next();
  await consumer.commit([
    { topic: "plain", partition: 0, offset: 10 + round, metadata: "första" },
    { topic: "plain", partition: 1, offset: 20 + round },
  ]);
  for (const groupId of [`offsets-only-${round}`, "deleted"]) {
    await admin.alterGroupOffsets(groupId, [
      { topic: "large", partition: 0, offset: 3, leaderEpoch: 0, metadata: "set by an admin" },
    ]);
  }
}

async function changeMetadata(admin: Admin): Promise<void> {
  await admin.deleteGroups(["deleted"]);
  await admin.deleteTopics(["deleted"]);
  await admin.deleteRecords([{ topic: "trimmed", partition: 0, beforeOffset: 55 }]);
  await admin.createPartitions({ topic: "plain", partitions: 3 });
  const set = (key: string, value: number) => [{ key, value, operation: "set" as const }];
  await admin.alterConfigs([
    { type: "topic", name: "plain", changes: set("retention.bytes", 1_000_000_000) },
    { type: "broker", name: "", changes: set("message.max.bytes", 1_500_000) },
    { type: "broker", name: "1", changes: set("log.cleaner.threads", 2) },
  ]);
}
