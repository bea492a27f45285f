/**
 * Where things lie in the store. A cluster writes and deletes only below its own id.
 *
 *     <clusterId>/data/<topicId>/<partition>/<offset>-<leaderEpoch>-<random>.log|.page|.manifest
 *     <clusterId>/points/<point>.point|.contents
 */
import type { ClusterId, LeaderEpoch, Offset, TopicPartition } from "../model/ids.ts";

export type PartitionObjectKind = "log" | "page" | "manifest";

export function dataFolder(clusterId: ClusterId): string {
  return `${clusterId}/data/`;
}

export function partitionFolder(clusterId: ClusterId, at: TopicPartition): string {
  return `${dataFolder(clusterId)}${at.topicId}/${at.partition}/`;
}

/** The random part keeps a PUT that completes late from replacing another object. */
export function objectName(
  kind: PartitionObjectKind,
  offset: Offset,
  leaderEpoch: LeaderEpoch,
  random: Uint8Array,
): string {
  return `${String(offset).padStart(20, "0")}-${leaderEpoch}-${hex(random)}.${kind}`;
}

export function pointsFolder(clusterId: ClusterId): string {
  return `${clusterId}/points/`;
}

/** Such as `20260301T120000.000Z-3fa9`. Ids sort by time. */
export function pointId(createdMs: number, random: Uint8Array): string {
  return `${new Date(createdMs).toISOString().replace(/[-:]/g, "")}-${hex(random)}`;
}

export function isPointId(text: string): boolean {
  return /^\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{1,32}$/.test(text);
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
