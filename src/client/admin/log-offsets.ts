/** Asks the leaders where their logs start and end, for a report that must survive an outage. */
import { toOttlaError } from "../../core/model/errors.ts";
import type { TopicPartition } from "../consumer/types.ts";
import type { Admin } from "./admin.ts";
import type { OffsetQuery, PartitionDescription, TopicDescription } from "./types.ts";

export type MetadataOf = (partition: TopicPartition) => PartitionDescription | undefined;

export function metadataIn(topics: ReadonlyMap<string, TopicDescription>): MetadataOf {
  return ({ partition, topic }) => topics.get(topic)?.partitions[partition];
}

export interface LogOffsets {
  readonly start: number;
  readonly end: number;
}

/**
 * Log start and end offsets of the partitions whose leader responds. A leaderless partition must not
 * prevent the others from being shown.
 */
export async function logOffsets(
  admin: Admin,
  partitions: readonly TopicPartition[],
  metadataOf: MetadataOf,
  timeoutMs: number = LEADER_MS,
): Promise<ReadonlyMap<string, LogOffsets>> {
  const byLeader = new Map<number, TopicPartition[]>();
  for (const { partition, topic } of partitions) {
    const leader = metadataOf({ topic, partition })?.leader ?? -1;
    if (leader < 0) continue;
    const led = byLeader.get(leader) ?? [];
    led.push({ topic, partition });
    byLeader.set(leader, led);
  }
  const found = new Map<string, LogOffsets>();
  const calls = [...byLeader.values()].flatMap((led) =>
    Array.from({ length: Math.ceil(led.length / PER_CALL_COUNT) }, (_, index) =>
      led.slice(index * PER_CALL_COUNT, (index + 1) * PER_CALL_COUNT),
    ),
  );
  await Promise.all(
    calls.map(async (led) => {
      try {
        const ask = (offset: OffsetQuery["offset"]) =>
          admin.listOffsets(
            led.map((each) => ({ ...each, offset })),
            { timeoutMs },
          );
        const [starts, ends] = await Promise.all([ask("beginning"), ask("end")]);
        for (const [index, each] of led.entries()) {
          const start = starts[index]?.offset;
          const end = ends[index]?.offset;
          if (start !== undefined && end !== undefined) found.set(keyOf(each), { start, end });
        }
      } catch (thrown) {
        const { code, retriable } = toOttlaError(thrown);
        if (!retriable && code !== "NO_BROKER_REACHABLE") throw thrown;
      }
    }),
  );
  return found;
}

/** How long to wait for a leader election. After that, the table shows `-`. */
export const LEADER_MS = 5_000;
const PER_CALL_COUNT = 1_000;

export function keyOf({ partition, topic }: TopicPartition): string {
  return `${topic}:${partition}`;
}
