/**
 * The throttle of the reassignment job. It is read from the job's record and not from settings, so
 * it ends with the job and leaves an operator's own throttles as they are.
 */
import type { MetadataImage } from "../../core/metadata/image.ts";
import { addedBy } from "../../core/metadata/reassignment-job.ts";
import { type BrokerId, NONE, partitionKey, type TopicPartition } from "../../core/model/ids.ts";

/** In bytes per second. */
export interface JobRates {
  /** For all of the job's copies that this leader sends. */
  readonly leader: number;
  /** This leader's share of the follower's rate. */
  readonly follower: number;
}

export class JobThrottle {
  #image: MetadataImage | undefined;
  /** For each follower, the partitions that it copies and their leaders. */
  readonly #copies = new Map<BrokerId, { partitions: Set<string>; leaders: Set<BrokerId> }>();

  /** Returns undefined unless a throttled job is copying the partition to the follower. */
  ratesOf(
    image: MetadataImage | undefined,
    { topicId, partition }: TopicPartition,
    follower: BrokerId,
  ): JobRates | undefined {
    const rate = image?.reassignmentJob?.throttleBytesPerSecond ?? null;
    if (image === undefined || rate === null) return undefined;
    if (image !== this.#image) this.#index(image);
    const copies = this.#copies.get(follower);
    if (copies?.partitions.has(partitionKey(topicId, partition)) !== true) return undefined;
    return { leader: rate, follower: rate / Math.max(1, copies.leaders.size) };
  }

  #index(image: MetadataImage): void {
    this.#image = image;
    this.#copies.clear();
    for (const move of image.reassignmentJob?.moving ?? []) {
      const state = image.topics.get(move.topicId)?.partitions[move.partition];
      if (state === undefined) continue;
      for (const id of addedBy(move)) {
        if (!state.adding.includes(id) || state.isr.includes(id)) continue;
        const copies = this.#copies.get(id) ?? { partitions: new Set(), leaders: new Set() };
        this.#copies.set(id, copies);
        copies.partitions.add(partitionKey(move.topicId, move.partition));
        if (state.leader !== NONE) copies.leaders.add(state.leader);
      }
    }
  }
}
