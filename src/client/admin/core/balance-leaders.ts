/**
 * Evens out the number of preferred leaders by reordering replicas, which copies no data. If a busy
 * broker shares no partition with an idle one, leaderships shift along a chain of brokers.
 */
import type { BrokerId } from "../../../core/model/ids.ts";
import type { Draft, DraftPartition } from "../../../core/placement/draft.ts";

interface Leader {
  readonly id: BrokerId;
  count: number;
  /** The partitions that this broker leads, by each of their other replicas. Some are stale. */
  readonly handovers: Map<Leader, DraftPartition[]>;
}

/** Reorders only the partitions that `mayChange` selects. */
export function balanceLeaders(
  draft: Draft,
  mayChange: (partition: DraftPartition) => boolean,
): void {
  const leaders = draft.brokers.map(({ id }): Leader => ({ id, count: 0, handovers: new Map() }));
  const byId = new Map(leaders.map((leader) => [leader.id, leader]));
  const offer = (partition: DraftPartition, leader: Leader): void => {
    for (const id of partition.replicas) {
      const other = byId.get(id);
      if (other === undefined || other === leader) continue;
      const partitions = leader.handovers.get(other);
      if (partitions === undefined) leader.handovers.set(other, [partition]);
      else partitions.push(partition);
    }
  };
  for (const partition of draft.partitions) {
    const leader = byId.get(partition.replicas[0] as BrokerId);
    if (leader === undefined) continue;
    leader.count++;
    if (mayChange(partition)) offer(partition, leader);
  }
  for (let chain = findChain(leaders); chain.length > 0; chain = findChain(leaders)) {
    for (const [from, to] of chain) {
      const partition = from.handovers.get(to)?.pop() as DraftPartition;
      const { replicas } = partition;
      replicas[replicas.indexOf(to.id)] = from.id;
      replicas[0] = to.id;
      from.count--;
      to.count++;
      offer(partition, to);
    }
  }
}

/** The shortest chain of handovers from a busiest broker to one that leads at least two fewer. */
function findChain(leaders: Leader[]): readonly (readonly [Leader, Leader])[] {
  leaders.sort((left, right) => right.count - left.count || left.id - right.id);
  const lowest = leaders.at(-1)?.count ?? 0;
  // A broker that a busier one reached in vain leads nowhere for the later ones either.
  const cameFrom = new Map<Leader, Leader | undefined>();
  for (const start of leaders) {
    if (start.count - lowest < 2) break;
    if (cameFrom.has(start)) continue;
    cameFrom.set(start, undefined);
    for (let level = [start]; level.length > 0;) {
      const next: Leader[] = [];
      for (const from of level) {
        for (const [to, partitions] of from.handovers) {
          if (cameFrom.has(to)) continue;
          while (partitions.length > 0 && partitions.at(-1)?.replicas[0] !== from.id)
            partitions.pop();
          if (partitions.length === 0) continue;
          cameFrom.set(to, from);
          next.push(to);
        }
      }
      let end = next.reduce((best, each) => (each.count < best.count ? each : best), start);
      if (start.count - end.count >= 2) {
        const chain: (readonly [Leader, Leader])[] = [];
        for (let from = cameFrom.get(end); from !== undefined; from = cameFrom.get(end)) {
          chain.push([from, end]);
          end = from;
        }
        return chain;
      }
      level = next;
    }
  }
  return [];
}
