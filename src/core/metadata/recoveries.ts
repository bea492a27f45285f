/**
 * What `ottla cluster recover` leaves in the metadata. A cluster without a quorum cannot raise its
 * `metadata.version`, so all of it fits the records of the lowest level.
 */

import type {
  BrokerId,
  IncarnationId,
  LeaderEpoch,
  TopicId,
  TopicPartition,
} from "../model/ids.ts";
import type { MetadataImage } from "./image.ts";
import { configResource } from "./image-configs.ts";
import { remoteRevisionOf } from "./remote-logs.ts";
import { isTieredTopic } from "./remote-settings.ts";

/** No request can name this resource, because a broker's name is a number. */
const RESOURCE = configResource("broker", "recoveries");
const KEY = "ids";

/** A recovery adds this to every epoch, to pass those that only the lost voters knew. */
export const RECOVERY_EPOCH_STEP = 1_000_000;

/** The ids of the recoveries that this metadata has been through, oldest first. */
export function recoveriesOf({ configs }: MetadataImage): readonly string[] {
  return configs.get(RESOURCE)?.get(KEY)?.split(",") ?? [];
}

export function withRecovery(image: MetadataImage, id: string): MetadataImage {
  const values = new Map([[KEY, [...recoveriesOf(image), id].join()]]);
  for (const { id: topicId, name, partitions } of image.topics.values()) {
    if (!isTieredTopic(image, name)) continue;
    const revisions = partitions.map((_, partition) =>
      remoteRevisionOf(image, { topicId, partition }),
    );
    values.set(`revisions.${topicId}`, revisions.join());
  }
  return { ...image, configs: new Map(image.configs).set(RESOURCE, values) };
}

/** Whether the partition was tiered at the last recovery, and no leader has looked into the store since. */
export function awaitsStore(image: MetadataImage, at: TopicPartition): boolean {
  const revisions = image.configs.get(RESOURCE)?.get(`revisions.${at.topicId}`)?.split(",");
  return revisions?.[at.partition] === String(remoteRevisionOf(image, at));
}

/** Whether the topic was tiered at the last recovery, and none of its partitions still awaits the store. */
export function isRejoined(image: MetadataImage, topicId: TopicId): boolean {
  const { partitions = [] } = image.topics.get(topicId) ?? {};
  const wasTiered = image.configs.get(RESOURCE)?.has(`revisions.${topicId}`) === true;
  return (
    wasTiered && partitions.every((_, partition) => !awaitsStore(image, { topicId, partition }))
  );
}

export function isRecoveryBetween(before: MetadataImage, after: MetadataImage): boolean {
  return before.configs.get(RESOURCE)?.get(KEY) !== after.configs.get(RESOURCE)?.get(KEY);
}

/** Whether only a recovery explains the distance between two leader epochs of a partition. */
export function isRecoveryBetweenEpochs(before: LeaderEpoch, after: LeaderEpoch): boolean {
  return after - before >= RECOVERY_EPOCH_STEP / 2;
}

/** A recovery gives this incarnation to each lost broker. The broker's next registration replaces it. */
export function lostIncarnation(id: BrokerId): IncarnationId {
  return `lost-${id}`;
}

export function isLostBroker({ brokers }: MetadataImage, id: BrokerId): boolean {
  return brokers.get(id)?.incarnationId === lostIncarnation(id);
}
