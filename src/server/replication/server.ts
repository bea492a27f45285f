/**
 * The leader's side of replication. It accepts the followers' streams, which hold one feed per
 * partition. Each follower broker has one stream, and a newer stream replaces the older one.
 */
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { BrokerId, TopicPartition } from "../../core/model/ids.ts";
import { partitionKey } from "../../core/model/ids.ts";
import type { ReplicationDown, ReplicationUp } from "../../core/replica/messages.ts";
import type { PeerStream } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { FollowerStream, type Lookup } from "./follower-stream.ts";
import type { ReplicationQuotas } from "./quotas.ts";

export interface ReplicationServerOptions {
  /** Undefined until the replica manager has started. No follower is accepted before that. */
  readonly image: () => MetadataImage | undefined;
  /** Returns this broker's current view of a partition. */
  readonly lookup: (partition: TopicPartition) => Lookup;
  readonly quotas: ReplicationQuotas;
}

/** The batches sent to all followers. */
export interface Outflow {
  /** Since the broker started. */
  readonly sentBytes: number;
  readonly inFlightBytes: number;
}

export class ReplicationServer {
  readonly #ports: Ports;
  readonly #options: ReplicationServerOptions;
  readonly #streams = new Map<BrokerId, FollowerStream>();
  /** All streams, in the order in which they were opened. */
  readonly #all = new Set<FollowerStream>();
  #sentBytes = 0;

  constructor(ports: Ports, options: ReplicationServerOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  get outflow(): Outflow {
    let inFlightBytes = 0;
    for (const follower of this.#streams.values()) inFlightBytes += follower.inFlightBytes;
    return { sentBytes: this.#sentBytes, inFlightBytes };
  }

  accept(stream: PeerStream<ReplicationDown, ReplicationUp>): void {
    const follower = new FollowerStream(this.#ports, {
      stream,
      lookup: this.#options.lookup,
      quotas: this.#options.quotas,
      onSent: (bytes) => {
        this.#sentBytes += bytes;
      },
      onHello: (hello) => this.#admit(follower, hello),
      onClosed: () => this.#forget(follower),
    });
    this.#all.add(follower);
  }

  /** Resumes the parked starts of a partition that this broker has begun to lead in a new epoch. */
  onLeaderStarted(partition: TopicPartition): void {
    const key = partitionKey(partition.topicId, partition.partition);
    for (const follower of this.#streams.values()) follower.onLeaderStarted(key);
  }

  close(): void {
    for (const follower of [...this.#all]) follower.close();
  }

  #admit(
    follower: FollowerStream,
    hello: Extract<ReplicationUp, { readonly type: "hello" }>,
  ): boolean {
    const { brokerId, brokerEpoch, clusterId } = hello;
    const image = this.#options.image();
    if (image === undefined) return false;
    if (clusterId !== image.clusterId) {
      this.#ports.logger.warn("refused a follower from another cluster", { brokerId, clusterId });
      return false;
    }
    // Refuse a previous incarnation of the follower, or a delayed older stream from it.
    const registered = image.brokers.get(brokerId)?.epoch ?? brokerEpoch;
    const before = this.#streams.get(brokerId);
    if (brokerEpoch < registered) return false;
    if (before !== undefined && before.brokerEpoch > brokerEpoch) return false;
    // The follower has abandoned the older stream, so the durable offsets on it may be stale.
    if (before?.brokerEpoch === brokerEpoch && this.#isOlder(follower, before)) return false;
    this.#streams.set(brokerId, follower);
    before?.close();
    return true;
  }

  #isOlder(one: FollowerStream, other: FollowerStream): boolean {
    for (const stream of this.#all) if (stream === one || stream === other) return stream === one;
    return false;
  }

  #forget(follower: FollowerStream): void {
    this.#all.delete(follower);
    if (this.#streams.get(follower.brokerId) === follower) {
      this.#streams.delete(follower.brokerId);
    }
  }
}
