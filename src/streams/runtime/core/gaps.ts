/**
 * A version keeps the internal topics that only other versions use. Its tasks record in the ledger at
 * which offsets they went on without each topic. A version that uses the topic again compares those
 * offsets with its own, and so knows which records the store has missed.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Plan } from "../../plan.ts";
import { hasNotes } from "./commit-notes.ts";
import { type Committed, type History, lastCommitOf, startOver } from "./continuity.ts";
import { type LedgerRow, ledgerRows } from "./ledger-entries.ts";
import { storesOf } from "./start-checks.ts";

/** Whether the topology reads the topic, or has a store in it. */
export function usesTopic(plan: Plan, topic: string): boolean {
  return (
    plan.lineage.fed.has(topic) || storesOf(plan).some((each) => each.changelogTopic === topic)
  );
}

/** The rows that a task writes before it processes: they open the gaps of kept topics, and close the others. */
export function gapRows(history: History, plan: Plan, input: Committed): LedgerRow[] {
  const { entries } = history;
  // An operator's rewind takes no record out of a store.
  const last = hasNotes(input.metadata) ? undefined : lastCommitOf(history, input);
  const offset = Math.max(input.offset, last?.offset ?? 0);
  return entries.topics.map((name) =>
    ledgerRows.gap(
      name,
      input,
      usesTopic(plan, name) ? null : (entries.gapStart(name, input) ?? offset),
    ),
  );
}

/**
 * Returns a warning for each store that has missed records of the input. Throws if a table would have
 * outdated rows, or if records would count twice.
 */
export function checkGaps(
  { applicationId, entries }: History,
  plan: Plan,
  input: Committed,
): { store: string; message: string }[] {
  const { fed, origins } = plan.lineage;
  const offset = Math.max(0, input.offset);
  const changelogOf = (store: string): string => `${applicationId}-${store}-changelog`;
  const startOf = (store: string): number => entries.gapStart(changelogOf(store), input) ?? offset;
  const isAffected = (store: string, start: number): boolean => {
    const origin = origins.get(store);
    if (origin?.type === "topic") return origin.topic === input.topic;
    // A join still matches a table that has missed the same records.
    if (origin?.type === "tables")
      return origin.tables.some((table) => startOf(table) !== start && isAffected(table, start));
    return fed.get(input.topic)?.includes(changelogOf(store)) === true;
  };
  return [...origins].flatMap(([store, { type }]) => {
    const start = startOf(store);
    if (start === offset || !isAffected(store, start)) return [];
    const partition = `${input.topic}-${input.partition}`;
    const problem =
      start < offset
        ? `the store "${store}" missed offsets ${start} to ${offset - 1} of ${partition} while a version without it ran`
        : `the store "${store}" has the records of ${partition} before offset ${start}, but would read them again from offset ${offset}`;
    if (type === "records" && start < offset)
      return [
        {
          store,
          message: `${problem}, and continues without those records; if it needs them, ${startOver(applicationId)}`,
        },
      ];
    const message = `${problem}; delete the topic ${changelogOf(store)} to add the store anew, or ${startOver(applicationId)}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
  });
}
