/** The checks of a whole application's history, which an instance makes before it creates any topic. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { Plan, PlannedStore } from "../../plan.ts";
import { hasNotes, LEDGER_NOTES } from "./commit-notes.ts";
import {
  type Committed,
  discontinuity,
  type History,
  knownInputs,
  lastCommitOf,
  startOver,
} from "./continuity.ts";
import { LEDGER_SUFFIX } from "./ledger-entries.ts";
import { internalTopics } from "./task-counts.ts";

export function storesOf({ subtopologies }: Plan): PlannedStore[] {
  return subtopologies.flatMap(({ stores }) => stores);
}

export function definitionOf(plan: Plan, topic: string): string | undefined {
  const store = storesOf(plan).find(({ changelogTopic }) => changelogTopic === topic);
  const origin = store && plan.lineage.origins.get(store.name);
  return origin?.type === "tables" ? origin.definition : undefined;
}

export function checkJoins({ applicationId, entries, ids }: History, plan: Plan): void {
  for (const { changelogTopic, name } of storesOf(plan)) {
    const before = entries.topic(changelogTopic)?.definition;
    const now = definitionOf(plan, changelogTopic);
    if (before === undefined || before === now || !ids.has(changelogTopic)) continue;
    const message = `the store "${name}" holds ${before}, but the topology uses it for ${now ?? "another table"}; undo the change, or ${startOver(applicationId)}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
  }
}

/** The inputs of a store, if all are set to be read again. Their log starts decide whether that rebuilds it. */
export function replayedInputs(
  history: History,
  plan: Plan,
  store: PlannedStore,
  offsets: readonly Committed[],
): Committed[] | undefined {
  const origin = plan.lineage.origins.get(store.name);
  const internal = plan.subtopologies.flatMap(internalTopics);
  const feeds = (topic: string): boolean | undefined => {
    if (origin?.type === "topic") return origin.topic === topic;
    const fed = plan.lineage.fed.get(topic);
    return origin?.type === "tables" ? fed !== undefined : fed?.includes(store.changelogTopic);
  };
  const inputs = knownInputs(history, offsets).filter(
    (input) =>
      feeds(input.topic) && !internal.includes(input.topic) && history.entries.lastCommit(input),
  );
  const isReplayed =
    inputs.length > 0 && inputs.every((input) => input.offset <= 0 && lastCommitOf(history, input));
  return isReplayed ? inputs : undefined;
}

/**
 * Without a ledger, nothing ties an input to the state after its `keyBy`. `localStores` has the names in
 * the state directory. Returns the inputs that may have been rewound.
 */
export function checkWithoutLedger(
  { applicationId, ids }: History,
  plan: Plan,
  offsets: readonly Committed[],
  localStores: readonly string[],
): string[] {
  if (ids.has(`${applicationId}${LEDGER_SUFFIX}`)) return [];
  const hadLedger = offsets.some(({ metadata }) => metadata.startsWith(LEDGER_NOTES));
  const local = new Set(localStores.map((name) => name.replace(/-\d+$/, "")));
  const expected = hadLedger
    ? plan.subtopologies.flatMap(internalTopics)
    : storesOf(plan)
        .filter(({ name }) => local.has(name))
        .map(({ changelogTopic }) => changelogTopic);
  const lost = expected.filter((name) => !ids.has(name));
  if (lost.length > 0 && offsets.some(({ metadata }) => hasNotes(metadata))) {
    const problem = `${applicationId} has committed offsets, but lacks its ledger and ${lost.join(", ")}, so its state would restart from nothing`;
    throw discontinuity(applicationId, problem, "restore the cluster from a backup");
  }
  return [...plan.lineage.fed].flatMap(([source, fed]) => {
    const own = offsets.filter(({ topic }) => topic === source);
    const holder = offsets.find(({ offset, topic }) => offset > 0 && fed.includes(topic));
    if (holder === undefined) return [];
    // The input may be new or re-created. `checkMissingOffsets` refuses it if its records are old.
    if (!offsets.some(({ topic }) => plan.lineage.fed.get(topic)?.includes(holder.topic)))
      return [source];
    if (own.every(({ metadata }) => hasNotes(metadata))) return [];
    if (own.some(({ offset }) => offset > 0)) return [source];
    const problem = `the offsets of ${source} were rewound to 0, so records would count twice after ${holder.topic}`;
    throw discontinuity(applicationId, problem, "set the offsets back");
  });
}

/**
 * The offsets that were set by hand, each with a changelog of its own task that it feeds. Once the other
 * offsets are in a new ledger, a task would take these for new inputs.
 */
export function handSetInputs(
  { applicationId, ids }: History,
  plan: Plan,
  offsets: readonly Committed[],
): { input: Committed; changelog: string }[] {
  const unnoted = offsets.filter(({ metadata }) => !hasNotes(metadata));
  if (ids.has(`${applicationId}${LEDGER_SUFFIX}`) || unnoted.length === offsets.length) return [];
  return unnoted.flatMap((input) => {
    const reader = plan.subtopologies.find(({ sources }) =>
      sources.some(({ topic }) => topic === input.topic),
    );
    return (reader?.stores ?? [])
      .map(({ changelogTopic }) => ({ input, changelog: changelogTopic }))
      .filter(
        ({ changelog }) =>
          ids.has(changelog) && plan.lineage.fed.get(input.topic)?.includes(changelog),
      );
  });
}

/** A partition of `input` has no offset, but has a record from before the last change of `changelog`. */
export interface MissingOffsets {
  readonly input: string;
  readonly changelog: string;
}

/** Throws unless another partition, another input or a former input can account for the state. */
export function checkMissingOffsets(
  { applicationId }: History,
  plan: Plan,
  offsets: readonly Committed[],
  { changelog, input }: MissingOffsets,
): void {
  const internal = plan.subtopologies.flatMap(internalTopics);
  const isAccountedFor = offsets.some(
    ({ topic }) =>
      !internal.includes(topic) && (plan.lineage.fed.get(topic)?.includes(changelog) ?? true),
  );
  if (isAccountedFor) return;
  const problem = `${applicationId} has state but no committed offset for ${input}, so records would count twice in ${changelog}`;
  const remedy = `set the offsets to the first unprocessed records with "ottla group reset-offsets ${applicationId} --topic ${input}"`;
  throw discontinuity(applicationId, problem, remedy);
}

export function possibleRewind(applicationId: string, input: string): string {
  return `the offsets of ${input} were set by hand or missing before ${applicationId} had a ledger; if they were rewound or deleted, records count twice, so ${startOver(applicationId)}`;
}
