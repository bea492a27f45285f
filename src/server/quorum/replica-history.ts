/**
 * Decides whether the metadata may order the deletion of a replica that is on disk. Metadata that
 * does not list a replica may have dropped it, or may be older than it: restored from a copy, or
 * recovered on a node that was behind. Only metadata that once assigned the replica has dropped it.
 */
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { MetadataRecord } from "../../core/metadata/records.ts";
import { type BrokerId, partitionKey, type TopicPartition } from "../../core/model/ids.ts";

export class ReplicaHistory {
  readonly #self: BrokerId;
  readonly #onDisk: () => readonly TopicPartition[];
  #unknown = new Set<string>();

  constructor(self: BrokerId, onDisk: () => readonly TopicPartition[]) {
    this.#self = self;
    this.#onDisk = onDisk;
    this.reset();
  }

  /** Forgets the records seen so far. */
  reset(): void {
    const keys = this.#onDisk().map(({ topicId, partition }) => partitionKey(topicId, partition));
    this.#unknown = new Set(keys);
  }

  /**
   * A snapshot from voters that were restored from old copies does not continue this node's metadata.
   * So a partition that it lacks counts as dropped only if it lists the topic as deleted.
   */
  onSnapshot(before: MetadataImage, after: MetadataImage): void {
    const deleted = new Set(after.deletedTopicIds);
    for (const { topicId, partition } of this.#onDisk()) {
      if (deleted.has(topicId) || !before.topics.has(topicId)) continue;
      if (after.topics.get(topicId)?.partitions[partition] === undefined)
        this.#unknown.add(partitionKey(topicId, partition));
    }
  }

  replay(records: readonly MetadataRecord[]): void {
    for (const record of records) {
      if (this.#unknown.size === 0) return;
      if (record.type !== "partition" && record.type !== "partition-change") continue;
      if (record.replicas?.includes(this.#self) !== true) continue;
      this.#unknown.delete(partitionKey(record.topicId, record.partition));
    }
  }

  /** Whether the metadata assigns the replica to this broker, or did at any time since the start. */
  wasAssigned({ topicId, partition }: TopicPartition): boolean {
    return !this.#unknown.has(partitionKey(topicId, partition));
  }
}
