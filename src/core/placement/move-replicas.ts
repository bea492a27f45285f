/** The moves that a rebalance, a decommission and a repair have in common. */
import type { BrokerId } from "../model/ids.ts";
import type { Draft, DraftBroker, DraftPartition } from "./draft.ts";
import { least } from "./spread.ts";

/**
 * Moves every replica off the brokers that `leaves` selects, if another live broker can take it. A
 * target without room is still chosen, so that a plan's refusal can name its disk, unless `onFull` is
 * given. Only targets with room count then, and without one the replica stays.
 */
export function evacuate(
  draft: Draft,
  leaves: (id: BrokerId) => boolean,
  onFull?: (id: BrokerId) => void,
): void {
  const targets = draft.brokers.filter(({ id, live }) => live && !leaves(id));
  const affected = draft.partitions.filter(({ replicas }) => replicas.some(leaves));
  for (const partition of affected.sort(largestFirst)) {
    for (const id of partition.replicas.filter(leaves)) {
      const staying = partition.replicas.filter((other) => !leaves(other));
      const free = targets.filter((broker) => !staying.includes(broker.id));
      const usable = free.filter((broker) => onFull === undefined || draft.fits(partition, broker));
      const to = bestTarget(draft, partition, staying, usable);
      if (to !== undefined) draft.move(partition, id, to);
      else for (const broker of free) onFull?.(broker.id);
    }
  }
}

/** Moves replicas that share a rack or a machine without need. `onFull` gets the targets without room. */
export function spreadReplicas(draft: Draft, onFull?: (id: BrokerId) => void): void {
  const { topology } = draft;
  const brokersOf = (ids: readonly BrokerId[]) => ids.flatMap((id) => draft.broker(id) ?? []);
  for (const partition of draft.partitions) {
    const { replicas } = partition;
    while (topology.isBadlySpread(replicas)) {
      const from = least(
        brokersOf(replicas).filter(({ id }) => topology.betterThan(id, replicas).length > 0),
        ({ id }) => -topology.overlap(id, replicas),
        (broker) => -countOn(broker),
        ({ bytes }) => -bytes,
      );
      if (from === undefined) break;
      const better = brokersOf(topology.betterThan(from.id, replicas));
      const staying = replicas.filter((id) => id !== from.id);
      const to = bestTarget(
        draft,
        partition,
        staying,
        better.filter((each) => draft.fits(partition, each)),
      );
      if (to === undefined) {
        for (const { id } of better) onFull?.(id);
        break;
      }
      draft.move(partition, from.id, to);
    }
  }
}

function bestTarget(
  draft: Draft,
  partition: DraftPartition,
  staying: readonly BrokerId[],
  targets: readonly DraftBroker[],
): DraftBroker | undefined {
  return least(
    targets,
    ({ id }) => draft.topology.overlap(id, staying),
    (broker) => Number(!draft.fits(partition, broker)),
    countOn,
    ({ bytes }) => bytes,
    ({ id }) => Number(!staying.some((other) => draft.topology.areAligned(id, other))),
  );
}

function countOn({ partitions, unlistedCount = 0 }: DraftBroker): number {
  return partitions.size + unlistedCount;
}

/** Equal sizes are ordered by partition number, so that moves are spread over the topics. */
export function largestFirst(
  { source: left }: DraftPartition,
  { source: right }: DraftPartition,
): number {
  return right.sizeBytes - left.sizeBytes || left.partition - right.partition;
}
