/** What a clone has left in the folders of tiered partitions, once its tokens are deleted. */
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { remoteRevisionOf } from "../../../core/metadata/remote-logs.ts";
import { isTieredTopic } from "../../../core/metadata/remote-settings.ts";
import type { TopicPartition } from "../../../core/model/ids.ts";
import type { Bucket } from "../bucket.ts";
import { listPartition } from "../partition-folder.ts";

/** The highest revision in each folder. */
export type StoredRevisions = readonly (TopicPartition & { readonly revision: number })[];

export async function storedRevisions(
  bucket: Bucket,
  image: MetadataImage,
): Promise<StoredRevisions> {
  const found = [];
  for (const { id: topicId, name, partitions } of image.topics.values()) {
    for (const partition of isTieredTopic(image, name) ? partitions.keys() : []) {
      const folder = await listPartition(bucket, { topicId, partition });
      const revision = folder.reduce((max, one) => Math.max(max, one.revision), 0);
      found.push({ topicId, partition, revision });
    }
  }
  return found;
}

/** A leader takes no unlisted object of a revision that the metadata has reached. */
export function hasReached(image: MetadataImage, stored: StoredRevisions): boolean {
  return stored.every((one) => {
    const name = image.topics.get(one.topicId)?.name;
    if (name === undefined || !isTieredTopic(image, name)) return true;
    return remoteRevisionOf(image, one) >= one.revision;
  });
}
