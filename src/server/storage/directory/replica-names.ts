/** Names of replicas' directories: `<topic>-<partition>.<topicId>`. */
import type { ReplicaName } from "../log-api.ts";

/**
 * A directory name has at most 255 bytes, which must also hold the partition, the id and a suffix.
 */
const TOPIC_CHARACTERS_MAX = 200;
export const DELETED_SUFFIX = ".deleted";
export const QUARANTINED_SUFFIX = ".quarantined-";
const QUARANTINED = /^(.+)\.quarantined-(\d+)$/;

/** A very long topic name is shortened. The replica's state stores the full name. */
export function directoryName({ topic, partition, topicId }: ReplicaName): string {
  return `${topic.slice(0, TOPIC_CHARACTERS_MAX)}-${partition}.${topicId}`;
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
