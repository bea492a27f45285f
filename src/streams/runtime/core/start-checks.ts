/** The checks of a whole application's history, which an instance makes before it creates any topic. */
import { OttlaError } from "../../../core/model/errors.ts";
import { NO_TIME } from "../../core/time/input.ts";
import { decodeNote } from "../../core/time/stamps.ts";
import type { Plan, PlannedStore } from "../../plan.ts";
import { timeNoteOf } from "./commit-notes.ts";
import {
  type Committed,
  discontinuity,
  type History,
  knownInputs,
  lastCommitOf,
  startOver,
  undoRewind,
  withNotes,
} from "./continuity.ts";
import type { OwnedTopic } from "./ledger-entries.ts";
import { internalTopics } from "./task-counts.ts";

export function storesOf({ subtopologies }: Plan): PlannedStore[] {
  return subtopologies.flatMap(({ stores }) => stores);
}

export function definitionOf(plan: Plan, topic: string): string | undefined {
  const store = storesOf(plan).find(({ changelogTopic }) => changelogTopic === topic);
  const origin = store && plan.lineage.origins.get(store.name);
  return origin?.type === "tables" ? origin.definition : undefined;
}

/** Refuses a deployment that would misread what a store holds. */
export function checkDefinitions({ applicationId, entries, ids }: History, plan: Plan): void {
  for (const { changelogTopic, name } of storesOf(plan)) {
    const before = entries.topic(changelogTopic);
    const conflict = before && conflictOf(before, plan, changelogTopic);
    if (conflict === undefined || !ids.has(changelogTopic)) continue;
    const message = `the store "${name}" ${conflict}; undo the change, or ${startOver(applicationId)}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
  }
}

function conflictOf(before: OwnedTopic, plan: Plan, changelog: string): string | undefined {
  const definition = definitionOf(plan, changelog);
  if (before.definition !== undefined && before.definition !== definition)
    return `holds ${before.definition}, but the topology uses it for ${definition ?? "another table"}`;
  const { paths, sides } = plan.lineage.pending.get(changelog) ?? {};
  for (const from of ["left", "right"] as const) {
    const to = from === "left" ? "right" : "left";
    const moved = before.sides?.[from].find((topic) => sides?.[to].includes(topic));
    if (moved !== undefined)
      return `holds the records of ${moved} on its ${from} side, but the topology joins them on the ${to}`;
  }
  // Steps without names are evidence only in an exact swap, which added steps alone cannot produce.
  const { left, right } = before.paths ?? {};
  if (left !== right && left === paths?.right && right === paths?.left)
    return `holds the records of (${left}) on its left side and of (${right}) on its right, but the topology swaps them`;
  return undefined;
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

/** An added step that reads a rewound input must not start at the event time of another input. */
export function checkRewoundTime(
  history: History,
  plan: Plan,
  offsets: readonly Committed[],
): void {
  const { applicationId, ids } = history;
  const { fed, timelines } = plan.lineage;
  const inputs = knownInputs(history, offsets).map((each) => withNotes(history, each));
  const timed = inputs.filter(({ metadata }) => decodeNote(timeNoteOf(metadata)).clockMs > NO_TIME);
  for (const input of inputs) {
    const { offset, partition, topic } = input;
    if (Math.max(0, offset) >= (lastCommitOf(history, input)?.offset ?? 0)) continue;
    // Once the step's topic exists, another instance may have moved the clocks during the replay.
    for (const added of fed.get(topic)?.filter((name) => !ids.has(name)) ?? []) {
      const ahead = timed.find(
        (other) => other.topic !== topic && timelines.get(added)?.includes(other.topic),
      );
      if (ahead === undefined) continue;
      const problem = `the offset of ${topic}-${partition} was rewound, but ${ahead.topic}-${ahead.partition} keeps its event time, so the old records would be late in ${added}`;
      throw discontinuity(applicationId, problem, undoRewind(applicationId));
    }
  }
}
