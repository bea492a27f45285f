/** Builds the state machine of one partition of `__consumer_offsets`, with every kind of group. */

import { AUTO_OFFSET_RESET } from "../../../core/config/group-config.ts";
import type { GroupsConfig } from "../../../core/config/groups-config.ts";
import { serverAssignors } from "../../../core/group/consumer/assignors/all.ts";
import type { ConsumerEnvironment } from "../../../core/group/consumer/environment.ts";
import type { KnownTopic, TopicCatalog } from "../../../core/group/kind.ts";
import { DORMANT_AFTER_MS } from "../../../core/group/offsets/dormancy.ts";
import { GroupShard } from "../../../core/group/shard.ts";
import { ShareGroups, type ShareGroupsOptions } from "../../../core/group/share/share-groups.ts";
import { lastCreationMs } from "../../../core/metadata/creation-times.ts";
import { GroupConfigs } from "../../../core/metadata/group-configs.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../../core/metadata/image.ts";
import { configResource } from "../../../core/metadata/image-configs.ts";
import { isMirror, isReadOnly, mirrorOf } from "../../../core/metadata/mirrors.ts";
import { hasCopiedRecords } from "../../../core/metadata/origins.ts";
import type { BrokerId } from "../../../core/model/ids.ts";
import { QUEUE_STARTS_METADATA_VERSION } from "../../../core/model/metadata-version.ts";
import type { Ports } from "../../../ports/ports.ts";

export interface GroupKindsOptions {
  readonly self: BrokerId;
  readonly config: GroupsConfig;
  readonly image: () => MetadataImage;
}

export function createGroups(ports: Ports, options: GroupKindsOptions): GroupShard {
  const { config } = options;
  const shard = new GroupShard(
    {
      initialRebalanceDelayMs: config.initialRebalanceDelayMs,
      minSessionTimeoutMs: config.minSessionTimeoutMs,
      maxSessionTimeoutMs: config.maxSessionTimeoutMs,
      maxSize: config.maxSize,
      offsetMetadataMaxBytes: config.offsetMetadataMaxBytes,
      offsetsRetentionMs: config.offsetsRetentionMs,
      isRetentionDefault: !config.offsetsRetentionIsSet,
      lastCreatedMs: () => lastCreationMs(options.image()),
      isReadOnly: (topicId) => isReadOnly(options.image(), topicId),
      mirrorSinceMs: (topicId) => {
        const mark = mirrorOf(options.image(), topicId);
        return isMirror(mark) ? mark?.sinceMs : undefined;
      },
      lossEpoch: (topicId, partition) =>
        options.image().topics.get(topicId)?.partitions[partition]?.lossEpoch,
      commitTimeoutMs: config.offsetsCommitTimeoutMs,
    },
    consumerEnvironment(ports, options),
  );
  const { image, self } = options;
  const configs = new GroupConfigs({ nodeId: self, properties: config.properties });
  const shares: ShareGroupsOptions = {
    topics: topicCatalog(image),
    settingsOf: (groupId) => configs.of(image(), groupId).share,
    lacksStart: (groupId) =>
      image().metadataVersion < QUEUE_STARTS_METADATA_VERSION &&
      !image().configs.get(configResource("group", groupId))?.has(AUTO_OFFSET_RESET),
    storesTopics: () => image().metadataVersion >= QUEUE_STARTS_METADATA_VERSION,
    // Such a group has no position to lose.
    retentionMs: config.offsetsRetentionIsSet ? config.offsetsRetentionMs : DORMANT_AFTER_MS,
  };
  shard.addKind((context) => new ShareGroups(context, shares));
  return shard;
}

export function consumerEnvironment(
  { patterns }: Ports,
  { config, image, self }: GroupKindsOptions,
): ConsumerEnvironment {
  const configs = new GroupConfigs({ nodeId: self, properties: config.properties });
  return {
    topics: topicCatalog(image),
    settingsOf(groupId) {
      const { consumer } = configs.of(image(), groupId);
      return { ...consumer, assignors: serverAssignors(consumer.assignorNames) };
    },
    compilePattern: (pattern) => patterns.compile(pattern),
  };
}

export function topicCatalog(image: () => MetadataImage): TopicCatalog {
  const known = (topic: TopicImage | undefined): KnownTopic | undefined =>
    topic && {
      id: topic.id,
      name: topic.name,
      partitionsCount: topic.partitions.length,
      isRestored: hasCopiedRecords(topic),
    };
  return {
    byName: (name) => known(topicByName(image(), name)),
    byId: (id) => known(image().topics.get(id)),
    names: () => image().topicIds.keys(),
  };
}
