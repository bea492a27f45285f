/**
 * The coordinator runtime for one internal topic. It keeps a shard for each partition that this broker
 * leads, routes a key (such as a group id) to its shard, and drives the shards' timeouts.
 */
import type { CoordinatorError, Now, StateMachine } from "../../core/coordinator/state-machine.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../core/metadata/image.ts";
import type { PartitionState } from "../../core/metadata/records.ts";
import {
  type BrokerId,
  type LeaderEpoch,
  NONE,
  type PartitionIndex,
} from "../../core/model/ids.ts";
import type { InternalTopicName } from "../../core/model/internal-topics.ts";
import type { Ports } from "../../ports/ports.ts";
import type { LeaderReplica } from "../replication/leader-replica.ts";
import { CoordinatorClock } from "./clock.ts";
import type { CoordinatorShard, ShardContext } from "./shard.ts";

export interface CoordinatorRuntimeOptions<Shard> {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly topic: InternalTopicName;
  /** What error messages call a key, for example "group". */
  readonly keyName: string;
  readonly partitionOf: (key: string, partitionsCount: number) => PartitionIndex;
  readonly createShard: (context: ShardContext) => Shard;
}

export interface CoordinatorAddress {
  readonly brokerId: BrokerId;
  readonly leaderEpoch: LeaderEpoch;
}

export class CoordinatorRuntime<Shard extends CoordinatorShard<StateMachine>> {
  readonly #options: CoordinatorRuntimeOptions<Shard>;
  readonly #shards = new Map<PartitionIndex, Shard>();
  /** For each partition, the leader epoch of the last shard that closed on this broker. */
  readonly #endedEpochs = new Map<PartitionIndex, LeaderEpoch>();
  readonly #clock: CoordinatorClock;
  #closed = false;

  constructor(ports: Ports, options: CoordinatorRuntimeOptions<Shard>) {
    this.#options = options;
    this.#clock = new CoordinatorClock(ports, (now) => this.#tick(now));
  }

  /** Called when a replica of any topic becomes leader. */
  onLeaderStarted(leader: LeaderReplica): void {
    const { partition, topic } = leader.name;
    if (topic !== this.#options.topic || this.#closed || leader.closed) return;
    this.#shards.get(partition)?.close();
    const shard: Shard = this.#options.createShard({
      leader,
      now: () => this.#clock.now(),
      onDeadline: (atMs) => this.#clock.requestTick(atMs),
      onClosed: () => {
        if (this.#shards.get(partition) === shard) this.#shards.delete(partition);
        this.#endedEpochs.set(partition, leader.leaderEpoch);
      },
    });
    shard.start();
    this.#shards.set(partition, shard);
  }

  /** Returns a copy, which includes shards that are still loading. */
  shards(): readonly Shard[] {
    return [...this.#shards.values()];
  }

  shardAt(partition: PartitionIndex): Shard | undefined {
    return this.#shards.get(partition);
  }

  now(): Now {
    return this.#clock.now();
  }

  /** Returns the key's shard, or the reason why this broker has none. */
  shardFor(key: string): Shard | CoordinatorError {
    const { image, keyName, partitionOf, self } = this.#options;
    const topic = topicByName(image(), this.#options.topic);
    if (topic !== undefined) {
      const partition = partitionOf(key, topic.partitions.length);
      const state = topic.partitions[partition];
      if (state?.leader === self && !this.#hasEnded(partition, state)) {
        return this.#shards.get(partition) ?? this.#opening(partition);
      }
    }
    const message = `broker ${self} does not coordinate ${keyName} ${key}`;
    return { code: "NOT_COORDINATOR", message };
  }

  /** Returns the leader of the key's partition, or an error if there is none. */
  coordinatorOf(topic: TopicImage, key: string): CoordinatorAddress | CoordinatorError {
    const { keyName, partitionOf } = this.#options;
    const partition = partitionOf(key, topic.partitions.length);
    const state = topic.partitions[partition];
    if (state !== undefined && state.leader !== NONE && !this.#hasEnded(partition, state)) {
      return { brokerId: state.leader, leaderEpoch: state.leaderEpoch };
    }
    const message = `the partition of ${topic.name} that stores ${keyName} ${key} has no leader`;
    return { code: "COORDINATOR_NOT_AVAILABLE", message };
  }

  /** Returns an error if any partition that this broker leads is not loaded yet. */
  loadInProgress(): CoordinatorError | undefined {
    const { image, self, topic } = this.#options;
    for (const [partition, state] of topicByName(image(), topic)?.partitions.entries() ?? []) {
      if (state.leader !== self || this.#shards.has(partition)) continue;
      if (!this.#hasEnded(partition, state)) return this.#opening(partition);
    }
    return this.shards().find((shard) => !shard.active)?.refusal;
  }

  /** For a listing. A caller that may not describe the state topic cannot see this for itself. */
  gaps(): { readonly lacksCoordinator?: true } {
    const { image, topic } = this.#options;
    const partitions = topicByName(image(), topic)?.partitions ?? [];
    return partitions.some(({ leader }) => leader === NONE) ? { lacksCoordinator: true } : {};
  }

  /** Waiting calls get NOT_COORDINATOR. */
  close(): void {
    this.#closed = true;
    this.#clock.close();
    for (const shard of this.shards()) shard.close();
  }

  /**
   * Whether the metadata names this broker as leader for an epoch that has already ended. Metadata can
   * lag, for example on a stalled disk. Clients that were told to wait here would keep waiting, while
   * their sessions expire on the new coordinator.
   */
  #hasEnded(partition: PartitionIndex, { leader, leaderEpoch }: PartitionState): boolean {
    if (leader !== this.#options.self || this.#shards.has(partition)) return false;
    return leaderEpoch <= (this.#endedEpochs.get(partition) ?? NONE);
  }

  /** The metadata names this broker as leader, but the replica has not started to lead yet. */
  #opening(partition: PartitionIndex): CoordinatorError {
    const message = `partition ${partition} of ${this.#options.topic} is being opened`;
    return { code: "COORDINATOR_LOAD_IN_PROGRESS", message };
  }

  #tick(now: Now): void {
    for (const shard of this.shards()) shard.tick(now);
    for (const shard of this.#shards.values()) {
      if (shard.active) this.#clock.requestTick(shard.machine.nextDeadlineMs);
    }
  }
}
