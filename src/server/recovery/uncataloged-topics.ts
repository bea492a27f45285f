/** Finds by their manifests the topics that were tiered after the last catalog, or whose catalog is gone. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import { remoteRevisionOf } from "../../core/metadata/remote-logs.ts";
import { isTieredTopic, REMOTE_STORAGE_ENABLE } from "../../core/metadata/remote-settings.ts";
import type { TopicId } from "../../core/model/ids.ts";
import type { CatalogTopic } from "../../core/tier/catalog.ts";
import { dataFolder } from "../../core/tier/keys.ts";
import { inParallel } from "../storage/in-parallel.ts";
import type { Bucket } from "../tiering/bucket.ts";
import { listPartition } from "../tiering/partition-folder.ts";
import type { ForeignTokens } from "../tiering/sweep/tokens.ts";
import { unlessDamaged } from "../tiering/unless-damaged.ts";

const TOPICS_AT_ONCE_COUNT = 16;
/** The topic's own settings are lost, and the defaults could delete its records. */
const CONFIGS = { [REMOTE_STORAGE_ENABLE]: "true", "retention.ms": "-1", "retention.bytes": "-1" };

export async function uncatalogedTopics(
  bucket: Bucket,
  image: MetadataImage,
  topicIds: readonly TopicId[],
  { untiered, createdMs }: ForeignTokens,
): Promise<CatalogTopic[]> {
  const found = new Map<TopicId, CatalogTopic>();
  await inParallel(topicIds, TOPICS_AT_ONCE_COUNT, async (topicId) => {
    const known = image.topics.get(topicId)?.name;
    if (known !== undefined && (known.startsWith("__") || isTieredTopic(image, known))) return;
    for (const folder of await bucket.store.folders(`${dataFolder(bucket.clusterId)}${topicId}/`)) {
      const at = { topicId, partition: Number(folder) };
      const newest = (await listPartition(bucket, at)).findLast(({ name }) =>
        name.endsWith(".manifest"),
      );
      if (newest === undefined || newest.revision <= remoteRevisionOf(image, at)) continue;
      const topic = (await unlessDamaged(bucket.readManifest(at, newest.name)))?.tieredTopic;
      if (topic === undefined || (untiered.has(topicId) && topic.atMs <= createdMs)) continue;
      const startOffsets = Array.from({ length: topic.partitionsCount }, () => 0);
      found.set(topicId, { topicId, name: topic.name, configs: CONFIGS, startOffsets });
      return;
    }
  });
  return topicIds.flatMap((topicId) => found.get(topicId) ?? []);
}
