/** Starts the cluster of one build, with its periods and sizes shortened. */
import type * as Sdk from "../../src/client/index.ts";
import type * as Schema from "../../src/client/schema/index.ts";
import type * as Definitions from "../../src/core/config/definitions.ts";
import type * as Streams from "../../src/streams/index.ts";
import type * as Testing from "../../src/testing/index.ts";
import { type Build, importFrom } from "../../test/release/builds.ts";
import { probeArguments } from "./usage.ts";

const KIB = 1024;

export interface Site extends Build {
  readonly cluster: Testing.Cluster;
  readonly schema: typeof Schema;
  readonly streams: typeof Streams;
  /** These two live as long as the cluster, and so meet every temporary name. */
  readonly admin: Sdk.Admin;
  readonly producer: Sdk.Producer;
}

export const QUIET_PARTITIONS = 3;
/** One transactional id expires in each round, and those of the idle clients must outlast 24 others. */
export const EXPIRED_IDS_COUNT = 36;
/** A super user of the Kafka listener, the only listener that demands a login. */
export const KAFKA_LOGIN = { username: "aging", password: "aging-password" };

/**
 * The segments of `quiet` and `__consumer_offsets` keep their default size and age. Short ones would
 * hide what grows within a segment.
 */
const SHORTENED = {
  "backup.retention.ms": 5_000,
  "connections.max.idle.ms": 60_000,
  "internal.leveldb.rotation.bytes": KIB,
  "log.cleaner.backoff.ms": 1_000,
  "log.cleaner.delete.retention.ms": 5_000,
  "log.journal.max.bytes": 1_000_000,
  "log.retention.check.interval.ms": 1_000,
  "log.scrub.interval.ms": 30_000,
  "max.producer.states": 1_000,
  "metadata.log.max.record.bytes.between.snapshots": 32 * KIB,
  "offsets.retention.check.interval.ms": 1_000,
  "offsets.retention.minutes": 1,
  "producer.id.active.ms": 2_000,
  "producer.id.expiration.ms": 10_000,
  "remote.log.manager.task.interval.ms": 400,
  "transaction.remove.expired.transaction.cleanup.interval.ms": 1_000,
  "transactional.id.expiration.ms": 10_000,
  "transactional.id.max.expired.count": EXPIRED_IDS_COUNT,
};

/** Broker 3 expires no producer, so that only its budget bounds their state. */
const BROKER_3 = { "producer.id.expiration.ms": 86_400_000 };

const OTHER = {
  // A busy machine must not cause a failover, which would discard what a leader has collected.
  "broker.session.timeout.ms": 30_000,
  "leader.imbalance.check.interval.seconds": 5,
  "controller.quorum.election.timeout.ms": 5_000,
  "replica.lag.time.max.ms": 30_000,
  // With 50 partitions, first uses would look like growth for hundreds of rounds.
  "offsets.topic.num.partitions": 1,
  "transaction.state.log.num.partitions": 1,
  "group.consumer.heartbeat.interval.ms": 500,
  "group.share.heartbeat.interval.ms": 500,
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": `User:ANONYMOUS;User:${KAFKA_LOGIN.username}`,
  "listener.security.protocol.map":
    "PLAINTEXT:SASL_PLAINTEXT,GRPC:GRPC,INTERNAL:INTERNAL,HTTP:HTTP",
  "sasl.enabled.mechanisms": "PLAIN",
};

/** Limits in bytes retain the same records on a slow machine as on a fast one. */
const keeping = (bytes: number): Record<string, number> => ({
  "internal.segment.bytes": bytes,
  "retention.bytes": bytes,
});

const TOPICS: readonly Sdk.NewTopic[] = [
  { name: "quiet", partitions: QUIET_PARTITIONS },
  { name: "busy", configs: { ...keeping(1024 * KIB), "backup.enable": false } },
  {
    name: "functions",
    assignment: times(4, () => [1, 2, 3]),
    configs: { ...keeping(16 * KIB), "backup.enable": false },
  },
  { name: "events", configs: keeping(16 * KIB) },
  { name: "jobs", configs: keeping(16 * KIB) },
  { name: "output", configs: { "segment.ms": 5_000, "retention.ms": 5_000 } },
  { name: "compacted", configs: { "cleanup.policy": "compact", "segment.ms": 10_000 } },
  {
    name: "tiered",
    configs: { ...keeping(16 * KIB), "remote.storage.enable": true, "local.retention.ms": 1_000 },
  },
  { name: "rare" },
];

export async function startSite(build: Build, directory: string): Promise<Site> {
  const { root, sdk } = build;
  const { startCluster } = await importFrom<typeof Testing>(root, "dist/testing/index.js");
  const { BROKER_CONFIG_KEYS } = await importFrom<typeof Definitions>(
    root,
    "dist/core/config/definitions.js",
  );
  const properties: Record<string, string | number> = { ...OTHER };
  for (const [key, value] of Object.entries(SHORTENED)) {
    if (BROKER_CONFIG_KEYS.has(key)) properties[key] = value;
    else console.log(`this build has no setting ${key}`);
  }
  const cluster = await startCluster({
    directory,
    objectStore: true,
    topics: TOPICS,
    properties,
    brokerProperties: { 3: BROKER_3 },
    nodeArguments: probeArguments(directory),
  });
  const admin = new sdk.Admin(cluster.clientOptions);
  await admin.createUser(KAFKA_LOGIN.username, KAFKA_LOGIN.password);
  return {
    ...build,
    cluster,
    schema: await importFrom(root, "dist/client/schema/index.js"),
    streams: await importFrom(root, "dist/streams/index.js"),
    admin,
    producer: new sdk.Producer({ metadataMaxAgeMs: 5_000, ...cluster.clientOptions }),
  };
}

/** For the topics that brokers and streams create at first use, with segments for days of records. */
export async function shortenCreatedTopics({ admin }: Site): Promise<void> {
  const unchanged = ["__consumer_offsets", ...TOPICS.map(({ name }) => name)];
  const changes: Sdk.ConfigChange[] = [
    { key: "segment.ms", operation: "set", value: "15000" },
    { key: "delete.retention.ms", operation: "set", value: "5000" },
  ];
  const names = (await admin.listTopics()).map(({ name }) => name);
  await admin.alterConfigs(
    names
      .filter((name) => !unchanged.includes(name) && !name.startsWith("temp-"))
      .map((name) => ({ type: "topic", name, changes })),
    { confirm: true },
  );
}

/** One part of a round. It resolves once its work is done. */
export type Activity = (round: number) => Promise<unknown>;
export type Activities = Readonly<Record<string, Activity>>;

export function times<Result>(count: number, make: (index: number) => Result): Result[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

export const VALUE = "x".repeat(200);
