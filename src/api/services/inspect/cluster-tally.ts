/** The state of a cluster's brokers, and the distribution of its replicas. */
import type {
  BrokerDescription,
  ClusterDescription,
  PartitionDescription,
  QuorumMember,
} from "../../../client/index.ts";
import { NONE } from "../../../core/model/ids.ts";

export type BrokerState = Pick<BrokerDescription, "fenced" | "id" | "inControlledShutdown">;
export type PartitionState = Pick<PartitionDescription, "isr" | "leader" | "replicas"> & {
  readonly adding?: readonly number[];
};
type Quorum = NonNullable<ClusterDescription["quorum"]>;

/** Both the SDK's descriptions and a broker's metadata have this shape. */
export interface TopicState {
  readonly name: string;
  readonly partitions: readonly PartitionState[];
}

/** One broker's totals over all partitions. */
export interface BrokerTally {
  leaders: number;
  replicas: number;
  inSync: number;
}

export interface PartitionTally {
  readonly byBroker: ReadonlyMap<number, BrokerTally>;
  readonly partitionsCount: number;
  readonly underReplicatedCount: number;
  /** Partitions without a leader. */
  readonly offlineCount: number;
}

/**
 * The partitions as clients find them. The metadata still names a silent broker as a leader and in
 * the ISR until it is fenced, which never happens without a controller.
 */
export function withoutSilent(
  topics: readonly TopicState[],
  silentIds: readonly number[],
): readonly TopicState[] {
  if (silentIds.length === 0) return topics;
  const silent = new Set(silentIds);
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => ({
      ...partition,
      leader: silent.has(partition.leader) ? NONE : partition.leader,
      isr: partition.isr.filter((id) => !silent.has(id)),
    })),
  }));
}

export function tally(topics: readonly TopicState[]): PartitionTally {
  const byBroker = new Map<number, BrokerTally>();
  const of = (id: number): BrokerTally => {
    const known = byBroker.get(id) ?? { leaders: 0, replicas: 0, inSync: 0 };
    byBroker.set(id, known);
    return known;
  };
  let partitionsCount = 0;
  let underReplicatedCount = 0;
  let offlineCount = 0;
  for (const { partitions } of topics) {
    for (const { isr, leader, replicas } of partitions) {
      partitionsCount++;
      if (isr.length < replicas.length) underReplicatedCount++;
      if (leader < 0) offlineCount++;
      else of(leader).leaders++;
      for (const id of replicas) of(id).replicas++;
      for (const id of isr) of(id).inSync++;
    }
  }
  return { byBroker, partitionsCount, underReplicatedCount, offlineCount };
}

export function stateOf(broker: BrokerState): "alive" | "shutting down" | "fenced" {
  if (broker.fenced) return "fenced";
  return broker.inControlledShutdown ? "shutting down" : "alive";
}

/** How many metadata log entries each member is behind the leader. */
export function lagOf(member: QuorumMember, quorum: Quorum): number {
  const leader = quorum.voters.find(({ id }) => id === quorum.leaderId);
  return Math.max(0, (leader?.matchIndex ?? quorum.commitIndex) - member.matchIndex);
}
