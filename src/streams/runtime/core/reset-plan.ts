/**
 * Decides which topics a reset deletes. A name proves nothing: `shop-eu-sums-changelog` can belong to
 * `shop`, to `shop-eu`, or to neither.
 */
import { invalidArgument } from "../../../client/arguments.ts";
import { keptTopicOf } from "../../core/kept-records.ts";
import { decodeStoreNotes, hasNotes } from "./commit-notes.ts";
import type { Committed } from "./continuity.ts";
import { LEDGER_SUFFIX } from "./ledger-entries.ts";

export interface ResetFacts {
  readonly applicationId: string;
  readonly topics: readonly string[];
  readonly groups: readonly string[];
  readonly offsets: readonly Committed[];
  /** The topics in the application's ledger. */
  readonly recorded: readonly string[];
  /** The topics that the operator has added. */
  readonly named: readonly string[];
}

export function planReset(facts: ResetFacts): { owned: string[]; unclaimed: string[] } {
  const { applicationId, groups, named, offsets, recorded, topics } = facts;
  const prefix = `${applicationId}-`;
  const looksInternal = (name: string): boolean =>
    name.startsWith(prefix) && /^.+-(changelog|repartition)$/.test(name.slice(prefix.length));
  for (const name of named) {
    if (looksInternal(name)) continue;
    throw invalidArgument(
      "internalTopics",
      name,
      `${prefix}NAME-changelog or ${prefix}NAME-repartition`,
    );
  }
  const longerIds = [
    ...groups,
    ...topics
      .filter((name) => name.endsWith(LEDGER_SUFFIX))
      .map((name) => name.slice(0, -LEDGER_SUFFIX.length)),
  ].filter((id) => id.startsWith(prefix));
  const isOthers = (name: string): boolean => longerIds.some((id) => name.startsWith(`${id}-`));
  const claimed = new Set([...recorded, ...named]);
  for (const { metadata, topic } of offsets) {
    for (const { store } of decodeStoreNotes(metadata)) claimed.add(`${prefix}${store}-changelog`);
    const isRepartition = hasNotes(metadata) && topic.endsWith("-repartition") && !isOthers(topic);
    if (isRepartition && recorded.length === 0) claimed.add(topic);
  }
  const candidates = topics.filter(looksInternal).sort();
  return {
    owned: [
      ...candidates.filter((name) => claimed.has(name)),
      ...topics.filter((name) => name === keptTopicOf(applicationId)),
    ],
    // Only a ledger has all of the application's topics.
    unclaimed:
      recorded.length > 0 ? [] : candidates.filter((name) => !claimed.has(name) && !isOthers(name)),
  };
}
