/** Counts over all partitions of one metadata image. */
import type { MetadataImage } from "../../../src/metadata/image.ts";
import type { PartitionState } from "../../../src/metadata/records.ts";
import { type BrokerId, NONE, type TopicPartition } from "../../../src/model/ids.ts";

export interface UnderReplicated extends TopicPartition {
  readonly state: PartitionState;
}

export class Census {
  readonly image: MetadataImage;
  readonly partitionsCount: number = 0;
  readonly leaderlessCount: number = 0;
  /** Partitions that their preferred replica does not lead. */
  readonly imbalancedCount: number = 0;
  /** The partitions with a replica outside the ISR, by leader. */
  readonly underReplicated = new Map<BrokerId, UnderReplicated[]>();

  constructor(image: MetadataImage) {
    this.image = image;
    for (const { id: topicId, partitions } of image.topics.values()) {
      this.partitionsCount += partitions.length;
      for (let partition = 0; partition < partitions.length; partition++) {
        const state = partitions[partition] as PartitionState;
        const { leader, replicas, isr } = state;
        if (leader === NONE) this.leaderlessCount++;
        if (leader !== replicas[0]) this.imbalancedCount++;
        if (isr.length === replicas.length) continue;
        const led = this.underReplicated.get(leader) ?? [];
        if (led.push({ topicId, partition, state }) === 1) this.underReplicated.set(leader, led);
      }
    }
  }
}
