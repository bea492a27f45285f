/**
 * What `acks=1` means. It is `acks=all`, unless the topic has `leader.acks.enable=true`. Then the leader
 * answers alone, as on Kafka. Until a cluster has the level, it waits for the ISR, however small that is.
 */

import { configBoolean } from "../config/values.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { configuredMinIsr, topicSources } from "../metadata/image-configs.ts";
import { isInternalTopic } from "../model/internal-topics.ts";
import { ACKS_ONE_METADATA_VERSION } from "../model/metadata-version.ts";

export const LEADER_ACKS_ENABLE = "leader.acks.enable";

export function isAcksOneAll(leaderAcksEnable: boolean, metadataVersion: number): boolean {
  return !leaderAcksEnable && metadataVersion >= ACKS_ONE_METADATA_VERSION;
}

/**
 * The topics that an upgrade to `level` makes refuse `acks=1` while one of their brokers is down, because
 * they need every replica. A partition with one replica is offline then, at any level.
 */
export function topicsWithoutSpareReplica(
  image: MetadataImage,
  properties: ReadonlyMap<string, string>,
  level: number,
): string[] {
  const names = [...image.topics.values()].flatMap(({ name, partitions }) => {
    if (isInternalTopic(name)) return [];
    const sources = topicSources(image, name, properties);
    if (!isAcksOneAll(configBoolean("topic", LEADER_ACKS_ENABLE, sources), level)) return [];
    const minIsr = configuredMinIsr(image, name);
    const counts = partitions.map(({ adding, replicas }) => replicas.length - adding.length);
    return counts.some((count) => count > 1 && count <= minIsr) ? [name] : [];
  });
  return names.sort();
}
