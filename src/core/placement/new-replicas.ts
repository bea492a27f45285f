/**
 * Places the replicas of new partitions: by the spread rule, then on live brokers, then by load. The
 * topic's own load ranks above the cluster's, or an empty broker would get all of a new topic's
 * traffic. The same seed gives the same placement.
 */
import { assert } from "../base/assert.ts";
import { Prng } from "../base/prng.ts";
import type { BrokerId } from "../model/ids.ts";
import { Load } from "./load.ts";
import { least, type PlacedBroker, Topology } from "./spread.ts";

export interface PlacementRequest {
  readonly brokers: readonly PlacedBroker[];
  readonly partitionsCount: number;
  /** At most the number of brokers. */
  readonly replicationFactor: number;
  /** This many replicas go to live brokers even at the cost of a rack, so that writes succeed. */
  readonly minIsr: number;
  readonly clusterLoad: Load;
  /** The partitions that the topic has already. */
  readonly existing?: readonly { readonly replicas: readonly BrokerId[] }[];
  /** A 32-bit number. */
  readonly seed: number;
}

interface Candidate extends PlacedBroker {
  /** For each leader, how often this broker is the second replica. */
  readonly secondsBehind: Map<BrokerId, number>;
}

/** Replicas by partition, the preferred leader first; at least one broker must be live. */
export function placeReplicas(request: PlacementRequest): readonly (readonly BrokerId[])[] {
  const { brokers, minIsr, partitionsCount, replicationFactor } = request;
  const topology = new Topology(brokers);
  const candidates: readonly Candidate[] = new Prng(request.seed)
    .shuffle([...brokers].sort((left, right) => left.id - right.id))
    .map((broker) => ({ ...broker, secondsBehind: new Map() }));
  const leaders = candidates.filter(({ live }) => live);
  const cluster = new Load(request.clusterLoad);
  const topic = new Load();
  for (const { replicas } of request.existing ?? []) topic.count(replicas);
  const mayAlign = hasEqualMachines(topology);
  const inRoundsCount = partitionsCount - (partitionsCount % leaders.length);

  return Array.from({ length: partitionsCount }, (_, index) => {
    const leader = least(
      leaders,
      ({ id }) => topic.leadersOn(id),
      ({ id }) => cluster.leadersOn(id),
      ({ id }) => topic.replicasOn(id),
      ({ id }) => cluster.replicasOn(id),
    )?.id;
    assert(leader !== undefined, "no live broker to place a leader on");
    // In a full round every live broker leads once, so equal machines get equal loads when aligned.
    const isInRound = index < inRoundsCount;
    const chosen = [leader];
    while (chosen.length < replicationFactor) {
      const free = candidates.filter(({ id }) => !chosen.includes(id));
      const best = least(
        free,
        ({ live }) => Number(!live && chosen.length < minIsr),
        ({ id }) => topology.overlap(id, chosen),
        ({ live }) => Number(!live),
        // Aligned replicas need fewer connections, and each fetch carries more partitions.
        ({ id }) => Number(isInRound && mayAlign && !topology.areAligned(id, leader)),
        ({ id }) => topic.replicasOn(id) - (isInRound ? topic.leadersOn(id) : 0),
        ({ secondsBehind }) => (isInRound ? (secondsBehind.get(leader) ?? 0) : 0),
        ({ id }) => cluster.replicasOn(id),
        ({ id }) => Number(!topology.areAligned(id, leader)),
      );
      assert(
        best !== undefined,
        `${replicationFactor} replicas do not fit ${brokers.length} brokers`,
      );
      chosen.push(best.id);
    }
    topic.count(chosen);
    cluster.count(chosen);
    const followers = candidates.filter(({ id }) => id !== leader && chosen.includes(id));
    return [leader, ...inSuccession(leader, followers)];
  });
}

/** Varies the second replica, so that a failed leader's partitions move to several brokers. */
function inSuccession(leader: BrokerId, followers: readonly Candidate[]): readonly BrokerId[] {
  const timesOf = ({ secondsBehind }: Candidate): number => secondsBehind.get(leader) ?? 0;
  const second = least(followers, ({ live }) => Number(!live), timesOf);
  if (second === undefined) return [];
  second.secondsBehind.set(leader, timesOf(second) + 1);
  return [second, ...followers.filter((each) => each !== second)].map(({ id }) => id);
}

/** Whether all machines have as many brokers, and none is partly down. */
function hasEqualMachines({ machines }: Topology): boolean {
  return machines.every(
    (members) =>
      members.length === machines[0]?.length &&
      members.every(({ live }) => live === members[0]?.live),
  );
}
