/**
 * The client's cache of brokers, topics and leaders. Metadata responses and leader hints fill it.
 * Brokers can have stale metadata, so an older leader epoch never overwrites a newer one.
 */
import type { BrokerId, LeaderEpoch, PartitionIndex } from "../../../core/model/ids.ts";
import { NONE } from "../../../core/model/ids.ts";

export interface BrokerAddress {
  readonly host: string;
  readonly port: number;
}

export interface KnownBroker extends BrokerAddress {
  readonly id: BrokerId;
}

export interface PartitionMetadata {
  readonly partition: PartitionIndex;
  /** -1 if no leader is known. */
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}

export interface TopicMetadata {
  readonly name: string;
  /** Empty until the first metadata response. */
  readonly id: string;
  /** Indexed by partition number. */
  readonly partitions: readonly PartitionMetadata[];
}

export interface LeaderChange {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly leader: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}

export class MetadataCache {
  readonly #brokers = new Map<BrokerId, KnownBroker>();
  readonly #topics = new Map<string, TopicMetadata>();

  brokers(): readonly KnownBroker[] {
    return [...this.#brokers.values()];
  }

  broker(id: BrokerId): KnownBroker | undefined {
    return this.#brokers.get(id);
  }

  topic(name: string): TopicMetadata | undefined {
    return this.#topics.get(name);
  }

  leader(topic: string, partition: PartitionIndex): PartitionMetadata | undefined {
    return this.#topics.get(topic)?.partitions[partition];
  }

  /**
   * Replaces the broker list. An empty list, as from a broker that has just started, is ignored.
   */
  updateBrokers(brokers: readonly KnownBroker[]): void {
    if (brokers.length === 0) return;
    this.#brokers.clear();
    for (const broker of brokers) this.#brokers.set(broker.id, broker);
  }

  /** Merges a topic from a metadata response, and returns the result. */
  updateTopic(topic: TopicMetadata): TopicMetadata {
    const known = this.#topics.get(topic.name);
    // A different id means that the topic was recreated, and its epochs start over.
    const sameTopic = known !== undefined && (known.id === topic.id || known.id === "");
    const partitions = topic.partitions.map((fresh) => {
      const old = sameTopic ? known.partitions[fresh.partition] : undefined;
      return old !== undefined && old.leaderEpoch > fresh.leaderEpoch ? old : fresh;
    });
    // Partitions are only ever added: a shorter list comes from a broker that lags.
    if (sameTopic) partitions.push(...known.partitions.slice(partitions.length));
    const merged: TopicMetadata = { name: topic.name, id: topic.id, partitions };
    this.#topics.set(topic.name, merged);
    return merged;
  }

  removeTopic(name: string): void {
    this.#topics.delete(name);
  }

  /** Applies a leader hint. Returns false if it changes nothing. */
  applyHint(change: LeaderChange, address: BrokerAddress | undefined): boolean {
    const topic = this.#topics.get(change.topic);
    const known = topic?.partitions[change.partition];
    if (topic === undefined || known === undefined || change.leader === NONE) return false;
    if (change.leaderEpoch <= known.leaderEpoch && known.leader !== NONE) return false;
    if (address !== undefined && address.host !== "") {
      this.#brokers.set(change.leader, { id: change.leader, ...address });
    } else if (!this.#brokers.has(change.leader)) return false;
    const partitions = topic.partitions.slice();
    partitions[change.partition] = {
      partition: change.partition,
      leader: change.leader,
      leaderEpoch: change.leaderEpoch,
    };
    this.#topics.set(change.topic, { ...topic, partitions });
    return true;
  }
}
