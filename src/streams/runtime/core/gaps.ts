/**
 * A version keeps the internal topics that only other versions use. Its tasks record in the ledger at
 * which offsets they went on without each topic. A version that uses the topic again compares those
 * offsets with its own, and stops if the store has missed records, until an operator accepts that gap.
 */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Plan } from "../../plan.ts";
import { hasNotes } from "./commit-notes.ts";
import { type Committed, type History, lastCommitOf, startOver } from "./continuity.ts";
import { type Input, type LedgerEntries, type LedgerRow, ledgerRows } from "./ledger-entries.ts";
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
  return entries.topics.flatMap((name) =>
    usesTopic(plan, name)
      ? [ledgerRows.gap(name, input, null), ledgerRows.accepted(name, input, null)]
      : [ledgerRows.gap(name, input, entries.gapStart(name, input) ?? offset)],
  );
}

/** The sources whose records an internal topic accumulates. */
export function sourcesFeeding({ lineage }: Plan, topic: string): string[] {
  return [...lineage.fed].flatMap(([source, fed]) => (fed.includes(topic) ? [source] : []));
}

/** During the deployment that adds a store, the earlier version still runs tasks. That is no gap. */
export function newStoreRows(
  { entries }: History,
  plan: Plan,
  partitionsOf: (source: string) => number,
): LedgerRow[] {
  return storesOf(plan)
    .filter(({ changelogTopic }) => entries.topic(changelogTopic) === undefined)
    .flatMap(({ changelogTopic }) =>
      sourcesFeeding(plan, changelogTopic).flatMap((topic) =>
        Array.from({ length: partitionsOf(topic) }, (_, partition) =>
          ledgerRows.accepted(changelogTopic, { topic, partition }, {}),
        ),
      ),
    );
}

/** A store that the input did not feed before has missed nothing of it. */
function wasFedBy(entries: LedgerEntries, changelog: string, { topic }: Input): boolean {
  return entries.topic(changelog)?.fedBy?.includes(topic) ?? true;
}

function isAccepted(entries: LedgerEntries, changelog: string, input: Committed): boolean {
  const accepted = entries.acceptedGap(changelog, input);
  if (accepted === undefined) return false;
  const start = entries.gapStart(changelog, input);
  return (accepted.start ?? start) === start && input.offset <= (accepted.end ?? Infinity);
}

export interface OpenGap extends Input {
  readonly changelog: string;
  readonly start: number;
  /** The input's committed offset. */
  readonly end: number;
}

/** The gaps that are not accepted, including those that are still empty. It needs no topology. */
export function openGaps({ entries, ids }: History, offsets: readonly Committed[]): OpenGap[] {
  const changelogs = entries.topics.filter((name) => name.endsWith("-changelog") && ids.has(name));
  return changelogs.flatMap((changelog) =>
    entries.gapInputs(changelog).flatMap((input) => {
      const { partition, topic } = input;
      const start = entries.gapStart(changelog, input)!;
      const committed = offsets.find(
        (each) => each.topic === topic && each.partition === partition,
      );
      const end = Math.max(start, committed?.offset ?? 0);
      const isOpen =
        wasFedBy(entries, changelog, input) &&
        !isAccepted(entries, changelog, { ...input, offset: end, metadata: "" });
      return isOpen ? [{ changelog, topic, partition, start, end }] : [];
    }),
  );
}

export function acceptCommand(applicationId: string): string {
  return `"ottla streams recover ${applicationId} --accept-gaps --execute"`;
}

/** Throws if a store has missed records of the input, or if records would count twice. */
export function checkGaps({ applicationId, entries }: History, plan: Plan, input: Committed): void {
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
  for (const [store, { type }] of origins) {
    const start = startOf(store);
    if (start === offset || !isAffected(store, start)) continue;
    const partition = `${input.topic}-${input.partition}`;
    const problem =
      start < offset
        ? `the store "${store}" missed offsets ${start} to ${offset - 1} of ${partition} while a version without it ran`
        : `the store "${store}" has the records of ${partition} before offset ${start}, but would read them again from offset ${offset}`;
    const changelog = changelogOf(store);
    const mayGoOn = type === "records" && start < offset;
    if (mayGoOn && (isAccepted(entries, changelog, input) || !wasFedBy(entries, changelog, input)))
      continue;
    const remedy = mayGoOn
      ? `to continue without those records, run ${acceptCommand(applicationId)}`
      : `delete the topic ${changelog} to add the store anew`;
    const message = `${problem}; ${remedy}, or ${startOver(applicationId)}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
  }
}
