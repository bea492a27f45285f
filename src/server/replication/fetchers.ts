/** Keeps one replication stream to each leader broker, opened and closed as needed. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import type { BrokerEpoch, BrokerId } from "../../core/model/ids.ts";
import type { PeerAddress } from "../../ports/peer-network.ts";
import type { Ports } from "../../ports/ports.ts";
import { ReplicationFetcher } from "./fetcher.ts";
import type { FollowerReplica } from "./follower-replica.ts";

/**
 * How long a lost leader counts as just lost. This is several times as long as a failover
 * (`broker.session.reconnect.ms`). If the controller has not replaced the leader by then, only this
 * broker is cut off from it.
 */
const JUST_LOST_MS = 1_000;

export interface ReplicationFetchersOptions {
  readonly self: BrokerId;
  readonly interBrokerListenerName: string;
}

export class ReplicationFetchers {
  readonly #ports: Ports;
  readonly #options: ReplicationFetchersOptions;
  readonly #fetchers = new Map<BrokerId, ReplicationFetcher>();
  /** Replicas whose leader's address is not known. */
  readonly #unresolved = new Set<FollowerReplica>();
  /** Leader brokers whose fetcher had no partitions left when it was last checked. */
  readonly #idle = new Set<BrokerId>();
  #image: MetadataImage | undefined;

  constructor(ports: Ports, options: ReplicationFetchersOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  add(replica: FollowerReplica): void {
    const fetcher = this.#fetchers.get(replica.leaderId) ?? this.#openTo(replica.leaderId);
    if (fetcher === undefined) this.#unresolved.add(replica);
    else fetcher.add(replica);
  }

  remove(replica: FollowerReplica): void {
    this.#unresolved.delete(replica);
    const fetcher = this.#fetchers.get(replica.leaderId);
    if (fetcher === undefined) return;
    fetcher.remove(replica);
    // The stream stays open until the next metadata change, because a replica that is removed for
    // truncation is added again right afterwards.
    if (fetcher.size === 0) this.#idle.add(replica.leaderId);
  }

  onDurable(replica: FollowerReplica): void {
    this.#fetchers.get(replica.leaderId)?.onDurable(replica);
  }

  /** Returns the leaders whose stream broke within `JUST_LOST_MS` and has not recovered. */
  justLost(): ReadonlySet<BrokerId> {
    const sinceMs = this.#ports.clock.monotonicMs() - JUST_LOST_MS;
    const lost = new Set<BrokerId>();
    for (const [leaderId, { brokenSinceMs }] of this.#fetchers) {
      if (brokenSinceMs !== undefined && brokenSinceMs > sinceMs) lost.add(leaderId);
    }
    return lost;
  }

  /** Since when this broker has failed to open a stream to the leader. */
  brokenSinceMs(leaderId: BrokerId): number | undefined {
    return this.#fetchers.get(leaderId)?.brokenSinceMs;
  }

  /** Reopens a stream if the leader's address or this broker's epoch has changed. */
  onMetadata(image: MetadataImage): void {
    const brokersChanged = this.#image?.brokers !== image.brokers;
    this.#image = image;
    for (const leaderId of this.#idle) {
      const fetcher = this.#fetchers.get(leaderId);
      // A stream that cannot connect to a live broker keeps trying. The failed link would otherwise seem
      // repaired once that broker's partitions have moved, and they would move back.
      const isLive = image.brokers.get(leaderId)?.fenced === false;
      if (isLive && fetcher?.brokenSinceMs !== undefined) continue;
      this.#idle.delete(leaderId);
      if (fetcher?.size !== 0) continue;
      fetcher.close();
      this.#fetchers.delete(leaderId);
    }
    if (!brokersChanged) return;
    for (const [leaderId, fetcher] of [...this.#fetchers]) {
      const address = this.#addressOf(leaderId);
      if (address === undefined) continue;
      const same =
        address.host === fetcher.address.host &&
        address.port === fetcher.address.port &&
        this.#ownEpoch() === fetcher.brokerEpoch;
      if (same) continue;
      const replicas = fetcher.replicas();
      fetcher.close();
      this.#fetchers.delete(leaderId);
      for (const replica of replicas) this.add(replica);
    }
    const unresolved = [...this.#unresolved];
    this.#unresolved.clear();
    for (const replica of unresolved) this.add(replica);
  }

  close(): void {
    for (const fetcher of this.#fetchers.values()) fetcher.close();
    this.#fetchers.clear();
    this.#unresolved.clear();
  }

  #openTo(leaderId: BrokerId): ReplicationFetcher | undefined {
    const address = this.#addressOf(leaderId);
    const brokerEpoch = this.#ownEpoch();
    const clusterId = this.#image?.clusterId;
    if (address === undefined || brokerEpoch === undefined || clusterId === undefined) {
      return undefined;
    }
    const brokerId = this.#options.self;
    const fetcher = new ReplicationFetcher(this.#ports, {
      leaderId,
      address,
      brokerId,
      brokerEpoch,
      clusterId,
    });
    this.#fetchers.set(leaderId, fetcher);
    return fetcher;
  }

  #ownEpoch(): BrokerEpoch | undefined {
    return this.#image?.brokers.get(this.#options.self)?.epoch;
  }

  #addressOf(id: BrokerId): PeerAddress | undefined {
    const name = this.#options.interBrokerListenerName;
    return this.#image?.brokers.get(id)?.endpoints.find((endpoint) => endpoint.name === name);
  }
}
