/** Names of replicas' directories: `<topic>-<partition>.<topicId>`. */

import type { KeyValueStores } from "../../../ports/key-value-store.ts";
import type { ReplicaName } from "../log-api.ts";

/**
 * A directory name has at most 255 bytes, which must also hold the partition, the id and a suffix.
 */
const TOPIC_CHARACTERS_MAX = 200;
const TOPIC_CHARACTERS_MIN = 16;
/** For the suffix of a replica that is being moved, and a segment's name with its suffix. */
const SEGMENT_CHARACTERS = 40;
export const DELETED_SUFFIX = ".deleted";
export const QUARANTINED_SUFFIX = ".quarantined-";
const QUARANTINED = /^(.+)\.quarantined-(\d+)$/;

/** A very long topic name is shortened. The replica's state stores the full name. */
export function directoryName({ topic, partition, topicId }: ReplicaName): string {
  return `${topic.slice(0, TOPIC_CHARACTERS_MAX)}-${partition}.${topicId}`;
}

/**
 * The path for a new replica in a data directory. Existing replicas are found by their topic id and
 * partition, so they open however much of the topic's name they have.
 */
export function newReplicaPath(
  { pathCharactersMax = Number.POSITIVE_INFINITY }: Pick<KeyValueStores, "pathCharactersMax">,
  directory: string,
  replica: ReplicaName,
): string {
  const pathWith = (topic: string) => `${directory}/logs/${directoryName({ ...replica, topic })}`;
  const leftCount = pathCharactersMax - SEGMENT_CHARACTERS - pathWith("").length;
  return pathWith(replica.topic.slice(0, Math.max(TOPIC_CHARACTERS_MIN, leftCount)));
}

/** Returns undefined for a deleted, quarantined or unrelated directory. */
export function parseDirectoryName(name: string): ReplicaName | undefined {
  if (name.endsWith(DELETED_SUFFIX) || QUARANTINED.test(name)) return undefined;
  const match = /^(.+)-(\d+)\.([^.]+)$/.exec(name);
  if (match === null) return undefined;
  const [, topic, partition, topicId] = match as unknown as [string, string, string, string];
  return { topic, partition: Number(partition), topicId };
}

/** Returns undefined if the name is not that of a quarantined replica. */
export function parseQuarantinedName(
  name: string,
): { readonly replica: ReplicaName; readonly sinceSeconds: number } | undefined {
  const [, of = "", since] = QUARANTINED.exec(name) ?? [];
  const replica = parseDirectoryName(of);
  return replica === undefined ? undefined : { replica, sinceSeconds: Number(since) };
}
