/**
 * Which producers may have written batches that no log remembers, according to the cluster metadata.
 * A deleted topic and an unclean election leave no trace in a log. Every producer that they affect got
 * its id earlier, so the metadata's `nextProducerId` at that time is an upper bound.
 */
import type { MetadataImage } from "../metadata/image.ts";
import type { ProducerId } from "../model/ids.ts";

/** Past this limit, the bound of the oldest deleted topic applies to every name. */
const MAX_DELETED_TOPICS = 10_000;

export class ProducerHistory {
  /** Bounds by topic name, oldest deletion first. */
  readonly #deleted = new Map<string, ProducerId>();
  readonly #atStart: ProducerId;
  #anyTopic: ProducerId;
  #atUncleanElection: ProducerId;

  /** Metadata keeps no record of deleted topics: any name may have been in use before `first`. */
  constructor(first: MetadataImage) {
    this.#atStart = first.nextProducerId;
    this.#anyTopic = first.nextProducerId;
    this.#atUncleanElection = first.uncleanElectionsCount > 0 ? first.nextProducerId : 0;
  }

  onMetadata(before: MetadataImage, image: MetadataImage): void {
    if (image.uncleanElectionsCount !== before.uncleanElectionsCount) {
      this.#atUncleanElection = image.nextProducerId;
    }
    if (image.topics === before.topics) return;
    for (const { id, name } of before.topics.values()) {
      if (image.topics.has(id)) continue;
      this.#deleted.delete(name);
      this.#deleted.set(name, image.nextProducerId);
    }
    for (const [name, bound] of this.#deleted) {
      if (this.#deleted.size <= MAX_DELETED_TOPICS) break;
      this.#deleted.delete(name);
      this.#anyTopic = bound;
    }
  }

  /** Producers with lower ids may have written to an earlier topic of this name. */
  inheritedBelow(topic: string): ProducerId {
    return this.#deleted.get(topic) ?? this.#anyTopic;
  }

  /**
   * Producers with lower ids may have lost acknowledged batches: in an unclean election, which metadata
   * counts for the whole cluster, or in a power loss if the topic acknowledges before the fsync.
   */
  lostBelow(syncsEveryBatch: boolean): ProducerId {
    return Math.max(this.#atUncleanElection, syncsEveryBatch ? 0 : this.#atStart);
  }
}
