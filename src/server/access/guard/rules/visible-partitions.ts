/** Hides the topics that a caller may not describe. */
import type { Rights } from "../rights.ts";

/** The result says that something is left out, so that a sum over the rest is not taken for the total. */
export function withVisiblePartitions<
  Result extends { readonly partitions: readonly { readonly topic: string }[] },
>(rights: Rights, result: Result): Result {
  const partitions = result.partitions.filter(({ topic }) =>
    rights.allows("describe", "topic", topic),
  );
  if (partitions.length === result.partitions.length) return result;
  return { ...result, partitions, hasHiddenTopics: true };
}
