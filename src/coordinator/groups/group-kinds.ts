/** Builds the state machine of one partition of `__consumer_offsets`, with every kind of group. */
import type { GroupsConfig } from "../../config/groups-config.ts";
import type { KnownTopic, TopicCatalog } from "../../group/kind.ts";
import { GroupShard } from "../../group/shard.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../metadata/image.ts";
import type { Ports } from "../../ports/ports.ts";

export interface GroupKindsOptions {
  readonly config: GroupsConfig;
  readonly image: () => MetadataImage;
}

export function createGroups(_ports: Ports, { config }: GroupKindsOptions): GroupShard {
  const shard = new GroupShard({
    initialRebalanceDelayMs: config.initialRebalanceDelayMs,
    minSessionTimeoutMs: config.minSessionTimeoutMs,
    maxSessionTimeoutMs: config.maxSessionTimeoutMs,
    maxSize: config.maxSize,
    offsetMetadataMaxBytes: config.offsetMetadataMaxBytes,
    offsetsRetentionMs: config.offsetsRetentionMs,
    commitTimeoutMs: config.offsetsCommitTimeoutMs,
  });
  return shard;
}

export function topicCatalog(image: () => MetadataImage): TopicCatalog {
  const known = (topic: TopicImage | undefined): KnownTopic | undefined =>
    topic && { id: topic.id, name: topic.name, partitionsCount: topic.partitions.length };
  return {
    byName: (name) => known(topicByName(image(), name)),
    byId: (id) => known(image().topics.get(id)),
    names: () => image().topicIds.keys(),
  };
}
