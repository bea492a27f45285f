/** What a restore creates from a point: its topics, and the settings that follow their records. */

import { utf8 } from "../../../../core/base/bytes.ts";
import { recordsToImage } from "../../../../core/metadata/delta.ts";
import type { MetadataImage, TopicImage } from "../../../../core/metadata/image.ts";
import { configResource } from "../../../../core/metadata/image-configs.ts";
import { migrated } from "../../../../core/metadata/migration.ts";
import { decodeRecords } from "../../../../core/metadata/record-codec.ts";
import { recoveriesOf } from "../../../../core/metadata/recoveries.ts";
import {
  asksForTiering,
  isDormant,
  REMOTE_STORAGE_ENABLE,
} from "../../../../core/metadata/remote-settings.ts";
import type {
  RestoredConfig,
  RestoredSettings,
  RestoreTopic,
} from "../../../../core/metadata/restores.ts";
import { LEADER_EPOCH_STEP } from "../../../../core/metadata/restores.ts";
import type { LeaderEpoch, TopicId } from "../../../../core/model/ids.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../../../core/model/internal-topics.ts";
import type { AclBinding } from "../../../../core/security/acl/binding.ts";
import type { PartitionBackup, PointContents } from "../../../../core/tier/restore-point.ts";

const TOPICS_AT_ONCE_COUNT = 100;
const PARTITIONS_AT_ONCE_COUNT = 2_000;
const SETTINGS_AT_ONCE_COUNT = 2_000;

/** They name the source's brokers, or are marks of its controller. */
const DROPPED_TOPIC_KEYS = /^internal\.|\.throttled\.replicas$/;
/** They describe the source's size, network or store, and not its data. */
const DROPPED_BROKER_KEYS =
  /^(backup|remote|listener|ssl|sasl)\.|listeners$|connection|throttled|replication\.factor|password/;

export interface Point {
  readonly inheritedSettings: PointContents["inheritedSettings"];
  readonly image: MetadataImage;
  /** By the topic's id in the point, and by partition. A topic with `backup.enable=false` has none. */
  readonly backups: ReadonlyMap<TopicId, readonly (PartitionBackup | undefined)[]>;
}

export interface PlannedTopic extends RestoreTopic {
  readonly sourceId: TopicId;
  /** Whether its logs may have restarted at their tiered ends. */
  readonly mayLackMarkers: boolean;
  /** By partition. */
  readonly sourceEpochs: readonly LeaderEpoch[];
  readonly backups: readonly (PartitionBackup | undefined)[];
  readonly sizeBytes: number;
}

export function pointOf({ inheritedSettings, metadata, partitions }: PointContents): Point {
  const backups = new Map<TopicId, PartitionBackup[]>();
  for (const backup of partitions) {
    const ofTopic = backups.get(backup.topicId) ?? [];
    ofTopic[backup.partition] = backup;
    backups.set(backup.topicId, ofTopic);
  }
  const stored = recordsToImage(decodeRecords(utf8(metadata)), 0, 0);
  // The point keeps its own level, which stands in for that of a lost summary.
  const image = { ...migrated(stored), metadataVersion: stored.metadataVersion };
  return { image, backups, inheritedSettings };
}

export function planTopic({ image, backups }: Point, topic: TopicImage): PlannedTopic {
  const overrides = image.configs.get(configResource("topic", topic.name));
  const isKept = ([key]: [string, string]): boolean =>
    !DROPPED_TOPIC_KEYS.test(key) && !(key === REMOTE_STORAGE_ENABLE && isDormant(overrides));
  const own = topic.partitions.map((_, partition) => backups.get(topic.id)?.[partition]);
  const highest = (values: number[]): number => values.reduce((max, one) => Math.max(max, one), 1);
  return {
    name: topic.name,
    partitionsCount: topic.partitions.length,
    replicationFactor: highest(
      topic.partitions.map(({ replicas, removing }) => replicas.length - removing.length),
    ),
    leaderEpoch:
      highest(topic.partitions.map(({ leaderEpoch }) => leaderEpoch)) + LEADER_EPOCH_STEP,
    configs: Object.fromEntries([...(overrides ?? [])].filter(isKept)),
    sourceId: topic.id,
    mayLackMarkers:
      asksForTiering(overrides) &&
      (recoveriesOf(image).length > 0 || image.uncleanElectionsCount > 0),
    sourceEpochs: topic.partitions.map(({ leaderEpoch }) => leaderEpoch),
    backups: own,
    sizeBytes: own.reduce((sum, backup) => sum + (backup?.sizeBytes ?? 0), 0),
  };
}

/** The groups' topic comes first, so that the first request creates it before a client can. */
export function planCluster(point: Point): PlannedTopic[] {
  const rank = ({ name }: TopicImage): string => (name === OFFSETS_TOPIC ? "" : name);
  return [...point.image.topics.values()]
    .filter(({ name }) => name !== TRANSACTION_STATE_TOPIC)
    .sort((left, right) => (rank(left) < rank(right) ? -1 : 1))
    .map((topic) => planTopic(point, topic));
}

/** Splits the topics into at least one request, each small enough for one decision. */
export function topicRequests(topics: readonly PlannedTopic[]): RestoreTopic[][] {
  const requests: RestoreTopic[][] = [[]];
  let partitionsCount = 0;
  for (const { sourceId: _id, backups: _backups, sizeBytes: _size, ...topic } of topics) {
    const isFull = requests.at(-1)!.length >= TOPICS_AT_ONCE_COUNT;
    if (isFull || partitionsCount >= PARTITIONS_AT_ONCE_COUNT) {
      requests.push([]);
      partitionsCount = 0;
    }
    requests.at(-1)!.push(topic);
    partitionsCount += topic.partitionsCount;
  }
  return requests;
}

export const NO_SETTINGS: RestoredSettings = { configs: [], quotas: [], users: [], acls: [] };

export function settingsOf(image: MetadataImage): RestoredSettings {
  const configs: RestoredConfig[] = [];
  for (const [id, values] of image.configs) {
    for (const [key, value] of values) {
      if (id.startsWith("group:")) {
        configs.push({ resource: "group", name: id.slice("group:".length), key, value });
      } else if (id === configResource("broker", "") && !DROPPED_BROKER_KEYS.test(key)) {
        configs.push({ resource: "broker", name: "", key, value });
      }
    }
  }
  return {
    configs,
    quotas: [...image.clientQuotas.values()].map(({ entity, values }) => ({
      entity,
      operations: Object.entries(values).map(([key, value]) => ({ key, value })),
    })),
    limits: [...image.topicLimits.values()],
    users: [...image.scramCredentials].map(([name, credentials]) => ({
      name,
      credentials: [...credentials].map(([mechanism, credential]) => ({ mechanism, credential })),
    })),
    acls: [...image.acls.values()],
  };
}

/**
 * Splits the settings into at least one request. Users and the cluster's ACLs can lock the operator
 * out, so they go into the last one, which also ends the restore. A deny precedes its allows.
 */
export function settingsRequests(settings: RestoredSettings): RestoredSettings[] {
  const { configs, limits = [], quotas, users } = settings;
  const acls = settings.acls.toSorted(
    (left, right) => Number(left.permission === "allow") - Number(right.permission === "allow"),
  );
  const isOfCluster = ({ resourceType }: AclBinding): boolean => resourceType === "cluster";
  const others = acls.filter((acl) => !isOfCluster(acl));
  return [
    ...slices(configs).map((some) => ({ ...NO_SETTINGS, configs: some })),
    ...slices(quotas).map((some) => ({ ...NO_SETTINGS, quotas: some })),
    ...slices(limits).map((some) => ({ ...NO_SETTINGS, limits: some })),
    ...slices(others).map((some) => ({ ...NO_SETTINGS, acls: some })),
    { ...NO_SETTINGS, users, acls: acls.filter(isOfCluster) },
  ];
}

export function slices<Item>(
  items: readonly Item[],
  size: number = SETTINGS_AT_ONCE_COUNT,
): Item[][] {
  const count = Math.ceil(items.length / size);
  return Array.from({ length: count }, (_, at) => items.slice(at * size, (at + 1) * size));
}
