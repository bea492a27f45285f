/** Finds the partitions that are offline, lack replicas or are badly placed. */
import { compareText } from "../../../core/base/text.ts";
import type { PartitionState, TopicState } from "./cluster-tally.ts";

export interface Affected {
  /** Of the topics, in the order in which a sentence names them. */
  readonly names: readonly string[];
  readonly partitionsCount: number;
}

export interface PartitionFaults {
  readonly offline: Affected;
  /** Partitions that have a leader and cannot acknowledge a write with acks=all. */
  readonly underMinIsr: Affected;
  /** Partitions that have a leader and a replica that is out of sync. */
  readonly underReplicated: Affected;
  readonly badlySpread: Affected;
}

/**
 * @param minIsrOf a topic's `min.insync.replicas`.
 * @param badlySpread the number of badly spread partitions, by topic.
 */
export function partitionFaults(
  topics: readonly TopicState[],
  minIsrOf: (topic: string) => number,
  badlySpread: ReadonlyMap<string, number> = new Map(),
): PartitionFaults {
  const where = (holds: (partition: PartitionState, topic: string) => boolean): Affected => {
    const counts = new Map<string, number>();
    for (const { name, partitions } of topics) {
      for (const partition of partitions)
        if (holds(partition, name)) counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    return affected(counts);
  };
  return {
    offline: where(({ leader }) => leader < 0),
    underMinIsr: where(
      ({ adding = [], isr, leader, replicas }, topic) =>
        leader >= 0 && isr.length < replicas.length - adding.length && isr.length < minIsrOf(topic),
    ),
    underReplicated: where(
      ({ isr, leader, replicas }) => leader >= 0 && isr.length < replicas.length,
    ),
    badlySpread: affected(badlySpread),
  };
}

function affected(counts: ReadonlyMap<string, number>): Affected {
  return {
    names: [...counts.keys()].sort(applicationsFirst),
    partitionsCount: [...counts.values()].reduce((sum, one) => sum + one, 0),
  };
}

/** Internal topics begin with an underscore, and would otherwise fill the few named places. */
export function applicationsFirst(left: string, right: string): number {
  return Number(left.startsWith("_")) - Number(right.startsWith("_")) || compareText(left, right);
}
