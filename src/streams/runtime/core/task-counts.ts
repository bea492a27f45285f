/** Decides how many tasks each subtopology has, which is the partition count of all its topics. */
import type { PartitionCounts } from "../../../core/group/assignors/assignor.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Subtopology } from "../../plan.ts";

/** The topics that the application creates for a subtopology. */
export function internalTopics({ sources, stores }: Subtopology): string[] {
  return [
    ...sources.filter(({ isRepartition }) => isRepartition).map(({ topic }) => topic),
    ...stores.map(({ changelogTopic }) => changelogTopic),
  ];
}

/** `counts` has the topics that exist. Throws INVALID_PARTITIONS. */
export function taskCounts(
  subtopologies: readonly Subtopology[],
  counts: PartitionCounts,
): Map<Subtopology, number> {
  const tasks = new Map<Subtopology, number>();
  const countOf = (subtopology: Subtopology): number => {
    const known = tasks.get(subtopology);
    if (known !== undefined) return known;
    // This ends the recursion if a subtopology writes to its own source.
    tasks.set(subtopology, 1);
    const writers = subtopologies.filter(({ sinks }) =>
      sinks.some((sink) => subtopology.sources.some(({ topic }) => topic === sink.topic)),
    );
    const count = existingCount(subtopology, counts) ?? Math.max(1, ...writers.map(countOf));
    tasks.set(subtopology, count);
    return count;
  };
  for (const subtopology of subtopologies) countOf(subtopology);
  return tasks;
}

function existingCount(subtopology: Subtopology, counts: PartitionCounts): number | undefined {
  const inputs = subtopology.sources
    .filter((each) => !each.isRepartition)
    .map(({ topic }) => topic);
  const all = [...inputs, ...internalTopics(subtopology).filter((topic) => counts.has(topic))];
  const requireEqual = (topics: readonly string[], problem: string, advice: string): void => {
    if (new Set(topics.map((topic) => counts.get(topic))).size <= 1) return;
    const list = topics.map((topic) => `${topic} has ${counts.get(topic)}`).join(", ");
    throw new OttlaError("INVALID_PARTITIONS", `${problem}: ${list}; ${advice}`);
  };
  requireEqual(
    inputs,
    "topics that are processed together are not co-partitioned",
    "give them the same number of partitions, or repartition a stream with keyBy",
  );
  requireEqual(
    all,
    "a partition count has changed, so keys no longer match their state",
    'run "ottla streams reset" or use a new applicationId, to process the input again',
  );
  return all[0] === undefined ? undefined : counts.get(all[0]);
}
