/**
 * Assigns partitions to the members of a share group. Every member gets every partition of its topics,
 * so that a free member can take any record, whatever the other members are doing.
 */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";
import type { KnownTopic, TopicCatalog } from "../kind.ts";

/** The name of Kafka's only share assignor, which tools expect. */
export const SHARE_ASSIGNOR_NAME = "simple";

/**
 * Each member's assignment is stored, and a description lists them all. If they would have more
 * partitions than this in total, the members form teams, and each team shares a part of each topic.
 */
export const ASSIGNED_PARTITIONS_COUNT = 200_000;

/** The partitions of each topic, in ascending order. No list is empty. */
export type ShareAssignment = ReadonlyMap<TopicId, readonly PartitionIndex[]>;

interface Subscribed {
  readonly topic: KnownTopic;
  readonly assignments: Map<TopicId, readonly PartitionIndex[]>[];
}

/** Returns the assignments in the order of `members`. */
export function assignShares(
  members: readonly { readonly topics: readonly string[] }[],
  catalog: Pick<TopicCatalog, "byName">,
): readonly ShareAssignment[] {
  const byName = new Map<string, Subscribed>();
  let totalCount = 0;
  const all = members.map(({ topics }) => {
    const assignment = new Map<TopicId, readonly PartitionIndex[]>();
    for (const name of topics) {
      const known = byName.get(name);
      const topic = known?.topic ?? catalog.byName(name);
      if (topic === undefined) continue;
      if (known === undefined) byName.set(name, { topic, assignments: [assignment] });
      else known.assignments.push(assignment);
      totalCount += topic.partitionsCount;
    }
    return assignment;
  });
  const teamsCount = Math.ceil(totalCount / ASSIGNED_PARTITIONS_COUNT);
  for (const { assignments, topic } of byName.values()) {
    const length = Math.min(teamsCount, assignments.length, topic.partitionsCount);
    const parts = Array.from({ length }, (): PartitionIndex[] => []);
    for (let index = 0; index < topic.partitionsCount; index++) parts[index % length]?.push(index);
    for (const [index, assignment] of assignments.entries()) {
      const part = parts[index % length];
      if (part !== undefined) assignment.set(topic.id, part);
    }
  }
  return all;
}

export function sameAssignment(left: ShareAssignment, right: ShareAssignment): boolean {
  if (left === right) return true;
  if (left.size !== right.size) return false;
  for (const [topicId, partitions] of left) {
    const others = right.get(topicId);
    if (others?.length !== partitions.length) return false;
    if (partitions.some((partition, index) => partition !== others[index])) return false;
  }
  return true;
}
