/** Counts over all partitions of one metadata image. */
import type { MetadataImage } from "../../../src/core/metadata/image.ts";
import type { PartitionState } from "../../../src/core/metadata/records.ts";
import { type BrokerId, NONE, type TopicPartition } from "../../../src/core/model/ids.ts";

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
  /** The replicas whose directory is not reported yet, by broker. */
  readonly unplaced = new Map<BrokerId, TopicPartition[]>();

  constructor(image: MetadataImage) {
    this.image = image;
    for (const { id: topicId, partitions } of image.topics.values()) {
      this.partitionsCount += partitions.length;
      for (let partition = 0; partition < partitions.length; partition++) {
        const state = partitions[partition] as PartitionState;
        const { leader, replicas, isr, directories } = state;
        if (leader === NONE) this.leaderlessCount++;
        if (leader !== replicas[0]) this.imbalancedCount++;
        if (isr.length < replicas.length)
          add(this.underReplicated, leader, { topicId, partition, state });
        if (!directories.includes("")) continue;
        for (const [place, id] of replicas.entries()) {
          if (directories[place] === "") add(this.unplaced, id, { topicId, partition });
        }
      }
    }
  }
}

function add<Item>(lists: Map<BrokerId, Item[]>, id: BrokerId, item: Item): void {
  const list = lists.get(id);
  if (list === undefined) lists.set(id, [item]);
  else list.push(item);
}
