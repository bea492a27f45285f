/** What a data fixture holds, as clients see it. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { Admin, ConfigResource } from "../../../src/client/index.ts";
import { LOWEST_METADATA_VERSION } from "../../../src/core/model/metadata-version.ts";
import { type Build, type FixtureSet, fixturesOf } from "../builds.ts";
import { MixedCluster } from "../mixed-cluster.ts";
import { isIn, readPartitions, type StoredMessage } from "../read-partition.ts";
import {
  JOBS_METADATA_VERSION,
  PLACEMENT_METADATA_VERSION,
  REMOTE_STORAGE_METADATA_VERSION,
  SECURITY_METADATA_VERSION,
} from "./levels.ts";
import { REMINDERS_TOPIC } from "./schedules.ts";
import type { ProducerIdentity } from "./sequenced-producer.ts";
import { OPEN_TOPIC } from "./transactions.ts";

export const SHUTDOWNS = ["clean-stop", "killed"] as const;
export type Shutdown = (typeof SHUTDOWNS)[number];

export function filesOf(
  fixtures: FixtureSet,
  shutdown: Shutdown,
): { readonly archive: string; readonly store: string; readonly manifest: string } {
  const stem = join(fixturesOf(fixtures), shutdown);
  return { archive: `${stem}.tar.gz`, store: `${stem}.store.tar.gz`, manifest: `${stem}.json` };
}

/** Of the broker that writes a fixture and of the one that opens it. Nothing may expire with age. */
export const BROKER_SETTINGS: Readonly<Record<string, string>> = {
  "log.retention.ms": "-1",
  "offsets.retention.minutes": "2147483647",
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "log.cleaner.backoff.ms": "50",
  "metadata.log.max.record.bytes.between.snapshots": "1024",
};

/** ACLs can be stored and listed only with an authorizer. */
const SECURITY_SETTINGS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

const JOBS_SETTINGS = { "group.share.min.record.lock.duration.ms": "1000" };

const STORE_SETTINGS = {
  "backup.retention.ms": "-1",
  "remote.log.manager.task.interval.ms": "200",
};

/** One broker, not yet started, with the settings that a format's data needs. */
export function clusterFor(formatVersion: number): Promise<MixedCluster> {
  const objectStore = formatVersion >= REMOTE_STORAGE_METADATA_VERSION;
  const settings = {
    ...BROKER_SETTINGS,
    ...(formatVersion >= SECURITY_METADATA_VERSION && SECURITY_SETTINGS),
    ...(formatVersion >= JOBS_METADATA_VERSION && JOBS_SETTINGS),
    ...(formatVersion >= PLACEMENT_METADATA_VERSION && { "broker.machine": "server-1" }),
    ...(objectStore && STORE_SETTINGS),
  };
  return MixedCluster.create(1, settings, { objectStore, observersCount: 1 });
}

export interface Manifest {
  readonly contents: Contents;
  /** An idempotent producer, and the number of batches that it wrote. */
  readonly producer: ProducerIdentity & { readonly batches: number };
}

export interface Contents {
  readonly clusterId: string;
  readonly metadataVersion: number;
  readonly brokerSettings: Settings;
  readonly topics: Readonly<Record<string, TopicContents>>;
  /** By group id, then by `topic-partition`. */
  readonly groups: Readonly<Record<string, GroupContents>>;
}

/** What the current build must show of stored contents. A migration changes only the level. */
export function onceOpened(contents: Contents): Contents {
  const metadataVersion = Math.max(contents.metadataVersion, LOWEST_METADATA_VERSION);
  return { ...contents, metadataVersion };
}

type Settings = Readonly<Record<string, string>>;

interface TopicContents {
  readonly id: string;
  readonly settings: Settings;
  readonly partitions: readonly PartitionContents[];
}

interface PartitionContents {
  readonly startOffset: number;
  readonly endOffset: number;
  readonly records: number;
  /** Over each record's offset, timestamp, key, value and headers. */
  readonly sha256: string;
  /** What a lookup of the middle record's timestamp returns. */
  readonly offsetByTime: number | null;
}

interface GroupContents {
  readonly protocolType: string;
  /** Offset, leader epoch, commit time and metadata, by `topic-partition`. */
  readonly offsets: Readonly<Record<string, string>>;
}

export async function readContents(
  build: Build,
  bootstrapServers: readonly string[],
): Promise<Contents> {
  await using admin = new build.sdk.Admin({ bootstrapServers });
  const topics: Record<string, TopicContents> = {};
  const listed = (await admin.listTopics()).filter(
    ({ name }) => !name.startsWith("__") && name !== OPEN_TOPIC && name !== REMINDERS_TOPIC,
  );
  const all = listed.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition }) => ({ topic, partition })),
  );
  const messages = await readPartitions(build, bootstrapServers, all);
  const starts = await admin.listOffsets(all.map((each) => ({ ...each, offset: "beginning" })));
  const ends = await admin.listOffsets(all.map((each) => ({ ...each, offset: "end" })));
  for (const { name, id, partitions } of listed) {
    const read = partitions.map(async ({ partition }) => {
      const isOwn = isIn({ topic: name, partition });
      return {
        startOffset: starts.find(isOwn)!.offset,
        endOffset: ends.find(isOwn)!.offset,
        ...(await summarize(admin, messages[all.findIndex(isOwn)]!)),
      };
    });
    topics[name] = {
      id,
      partitions: await Promise.all(read),
      settings: await dynamicSettings(admin, { type: "topic", name }),
    };
  }
  const groups: Record<string, GroupContents> = {};
  for (const { groupId, protocolType } of await admin.listGroups()) {
    // A share group has no committed offsets.
    const committed = protocolType === "share" ? [] : await admin.listGroupOffsets(groupId);
    const offsets = committed.map((each) => [
      `${each.topic}-${each.partition}`,
      `${each.offset}, epoch ${each.leaderEpoch}, at ${each.commitTimestampMs}: ${each.metadata}`,
    ]);
    groups[groupId] = { protocolType, offsets: Object.fromEntries(offsets) };
  }
  const { clusterId, metadataVersion } = await admin.describeCluster();
  const brokerSettings = await dynamicSettings(admin, { type: "broker", name: "1" });
  return { clusterId, metadataVersion, brokerSettings, topics, groups };
}

async function summarize(
  admin: Admin,
  messages: readonly StoredMessage[],
): Promise<Omit<PartitionContents, "startOffset" | "endOffset">> {
  const lookUp = async ({ topic, partition, timestamp: timestampMs }: StoredMessage) =>
    (await admin.listOffsets([{ topic, partition, offset: { timestampMs } }]))[0]!.offset;
  const hash = createHash("sha256");
  const hex = (bytes: Buffer | null) => bytes?.toString("hex") ?? null;
  for (const { offset, timestamp, key, value, headers } of messages) {
    const pairs = headers.map((header) => [header.key, hex(header.value)]);
    hash.update(JSON.stringify([offset, timestamp, hex(key), hex(value), pairs]));
  }
  const middle = messages[messages.length >> 1];
  return {
    records: messages.length,
    sha256: hash.digest("hex"),
    offsetByTime: middle === undefined ? null : await lookUp(middle),
  };
}

/** The settings that are stored in the metadata log, each with its level. */
async function dynamicSettings(admin: Admin, resource: ConfigResource): Promise<Settings> {
  const [config] = await admin.describeConfigs([resource]);
  const stored = resource.type === "topic" ? /topic/i : /dynamic/i;
  const entries = config!.entries.filter(({ source }) => stored.test(source));
  return Object.fromEntries(entries.map(({ key, source, value }) => [key, `${value} (${source})`]));
}
