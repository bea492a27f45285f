/**
 * Maps a group to its partition of `__consumer_offsets`, by Java's `hashCode`. It masks the sign
 * bit where Kafka takes the absolute value, so the two can differ. Stored data depends on this
 * mapping.
 */
import type { PartitionIndex } from "../../model/ids.ts";

export function partitionOfGroup(groupId: string, partitionsCount: number): PartitionIndex {
  let hash = 0;
  for (let index = 0; index < groupId.length; index++) {
    hash = (Math.imul(hash, 31) + groupId.charCodeAt(index)) | 0;
  }
  return (hash & 0x7fff_ffff) % partitionsCount;
}
