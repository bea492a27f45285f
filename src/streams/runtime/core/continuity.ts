/** Decides whether an application can continue from its offsets without changing or losing state. */
import { OttlaError } from "../../../core/model/errors.ts";
import type { StoreOrigin } from "../../lineage.ts";
import type { Plan, Subtopology } from "../../plan.ts";
import {
  decodeStoreNotes,
  encodeStoreNotes,
  hasNotes,
  notedEnd,
  notedOffset,
  type StoreNote,
} from "./commit-notes.ts";
import {
  type Input,
  type LastCommit,
  LEDGER_SUFFIX,
  type LedgerEntries,
  ledgerRows,
} from "./ledger-entries.ts";

export interface Committed {
  readonly topic: string;
  readonly partition: number;
  /** Negative if the group has none. */
  readonly offset: number;
  readonly metadata: string;
  /** The log lost the records from `offset` on, so those that it has there now are new. */
  readonly isMovedBack?: boolean;
}

export interface History {
  readonly applicationId: string;
  readonly entries: LedgerEntries;
  /** The ids of the topics that exist. */
  readonly ids: ReadonlyMap<string, string>;
  /** The inputs that had a commit of the application in some partition when the instance started. */
  readonly committedTopics?: ReadonlySet<string>;
  /** For each former mirror, whether it failed over or was promoted. Undefined until a broker was asked. */
  readonly failovers?: ReadonlyMap<string, boolean> | undefined;
}

export function startOver(applicationId: string): string {
  return `run "ottla streams reset ${applicationId}" to start over`;
}

export function undoRewind(applicationId: string): string {
  return `continue from the last commits with "ottla streams recover ${applicationId} --offsets"`;
}

/** A task retries this code for a while, because a failover can briefly look the same. */
export function discontinuity(applicationId: string, problem: string, remedy: string): OttlaError {
  return new OttlaError(
    "OFFSET_OUT_OF_RANGE",
    `${problem}; ${remedy}, or ${startOver(applicationId)}`,
  );
}

export function lostChangelog(applicationId: string, problem: string): OttlaError {
  const remedy = `the state directories are kept, so write the changelog again with "ottla streams recover ${applicationId} --state-dir DIRECTORY"`;
  return discontinuity(applicationId, problem, remedy);
}

export function checkNoReset({ applicationId, entries }: History): void {
  if (!entries.isResetting) return;
  const message = `a reset of ${applicationId} is running or was interrupted; finish it with "ottla streams reset ${applicationId} --execute"`;
  throw new OttlaError("INVALID_CONFIG", message);
}

/** Topic ids from before a restore, or from the source of a mirror, cannot be compared. */
export function isRestored(
  { applicationId, ids }: History,
  entry: { readonly ledgerId: string },
): boolean {
  return entry.ledgerId !== ids.get(`${applicationId}${LEDGER_SUFFIX}`);
}

/** Whether a note was committed before a restore or on a mirror's source, where its changelog had another id. */
export function isCopiedNote(history: History, { store, topicId }: StoreNote): boolean {
  return history.entries.inputs.some((input) => {
    const last = history.entries.lastCommit(input) as LastCommit;
    return (
      isRestored(history, last) &&
      notedEnd(decodeStoreNotes(last.metadata), store, topicId) !== undefined
    );
  });
}

/** A re-created input has other records, so its predecessor's commit says nothing about it. */
export function lastCommitOf(history: History, input: Input): LastCommit | undefined {
  const last = history.entries.lastCommit(input);
  const isSame =
    last && (isRestored(history, last) || last.topicId === history.ids.get(input.topic));
  return isSame ? last : undefined;
}

/** Whether the application has committed offsets in a deleted topic of this name. */
export function wasRecreated(history: History, topic: string): boolean {
  return history.entries.inputs.some(
    (input) => input.topic === topic && lastCommitOf(history, input) === undefined,
  );
}

/**
 * Whether a failover lost the input's last commits: a mirror gets offsets later than the ledger. An
 * operator's rewind differs in that it removes the notes, keeps those of a later offset, or removes
 * all offsets of a topic.
 */
export function isBehindMirror(history: History, input: Committed): boolean {
  const { metadata, offset, topic } = input;
  const last = history.entries.lastCommit(input);
  if (last === undefined || !isRestored(history, last) || Math.max(0, offset) >= last.offset)
    return false;
  const hasFailedOver = history.failovers === undefined || history.failovers.get(topic);
  if (offset < 0) return hasFailedOver === true && history.committedTopics?.has(topic) === true;
  // A promotion loses no commit. A restore can, if the backup is that of a standby.
  if (hasFailedOver === false || !hasNotes(metadata)) return false;
  const noted = notedOffset(metadata);
  return noted === undefined ? metadata !== last.metadata : offset >= noted;
}

/** An offset that an operator has moved forward gets back the notes of the last commit. */
export function withNotes(history: History, input: Committed): Committed {
  const last = lastCommitOf(history, input);
  if (input.offset < 0 && isBehindMirror(history, input)) {
    // Even the first commit is lost, and the changelogs may lack any part of it.
    const notes = decodeStoreNotes(last?.metadata ?? "").map((note) => ({ ...note, end: 0 }));
    return { ...input, metadata: encodeStoreNotes(notes) };
  }
  if (hasNotes(input.metadata) || last === undefined || input.offset < last.offset) return input;
  return { ...input, metadata: last.metadata };
}

/** What was committed to the stores of an input's task, whatever became of its offset or its topic. */
export function storeNotesOf({ entries }: History, input: Committed): StoreNote[] {
  const metadata = hasNotes(input.metadata) ? input.metadata : entries.lastCommit(input)?.metadata;
  return decodeStoreNotes(metadata ?? "").filter(
    ({ topicId }) => !entries.includes(ledgerRows.discarded(topicId)),
  );
}

/** The group's offsets, and an empty one for each other input that the ledger knows. */
export function knownInputs({ entries }: History, offsets: readonly Committed[]): Committed[] {
  const all = [
    ...entries.inputs.map((input) => ({ ...input, offset: -1, metadata: "" })),
    ...offsets,
  ];
  return [...new Map(all.map((each) => [`${each.topic} ${each.partition}`, each])).values()];
}

/** `inputs` has every source of one task, after `withNotes`. */
export function checkTask(
  history: History,
  plan: Plan,
  { sources, stores }: Subtopology,
  inputs: readonly Committed[],
): void {
  const { applicationId, ids } = history;
  const notes = inputs.flatMap((input) => storeNotesOf(history, input));
  for (const input of inputs) {
    const { isMovedBack, offset, partition, topic } = input;
    // Their sources are committed, so nothing writes those records again.
    if (isMovedBack && sources.some((one) => one.topic === topic && one.isRepartition)) {
      const message = `an unclean election or a recovery removed the records of ${topic}-${partition} from offset ${offset} on; ${startOver(applicationId)}`;
      throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
    }
    checkNotRewound(history, plan, input);
  }
  for (const { changelogTopic, name } of stores) {
    if (!ids.has(changelogTopic) && notes.some(({ end, store }) => store === name && end > 0)) {
      throw lostChangelog(
        applicationId,
        `${changelogTopic} was deleted, but the store "${name}" has committed state`,
      );
    }
    if (notes.some(({ store }) => store === name)) continue;
    const origin = plan.lineage.origins.get(name) as StoreOrigin;
    if (origin.type === "records" || !hasEarlierRows(plan, name, inputs)) continue;
    const topic = fillingTopic(plan, name);
    const rewind =
      topic &&
      `stop all instances and run "ottla group reset-offsets ${applicationId} --topic ${topic} --to-earliest --execute", which also repeats that topic's outputs, or `;
    const message = `the added table "${name}" would lack the rows that ${applicationId} has already read; ${rewind ?? ""}${startOver(applicationId)}`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
  }
}

function checkNotRewound(history: History, { lineage }: Plan, input: Committed): void {
  const { applicationId, ids } = history;
  const { offset, partition, topic } = input;
  const last = lastCommitOf(history, input);
  if (last === undefined || Math.max(0, offset) >= last.offset) return;
  if (input.isMovedBack || isBehindMirror(history, input)) return;
  const holder = lineage.fed.get(topic)?.findLast((name) => {
    const id = ids.get(name);
    return id !== undefined && (isRestored(history, last) || last.fedIds.includes(id));
  });
  if (holder === undefined) return;
  const problem =
    offset < 0
      ? `${applicationId} has state but no committed offset for ${topic}-${partition}`
      : `the offset of ${topic}-${partition} was rewound from ${last.offset} to ${offset}`;
  const harm = lineage.fed.has(holder) ? "count twice or be late after" : "count twice in";
  throw discontinuity(
    applicationId,
    `${problem}, so records would ${harm} ${holder}`,
    undoRewind(applicationId),
  );
}

/** Whether a table has rows, or should have rows, that the remaining input will not write again. */
function hasEarlierRows(plan: Plan, name: string, inputs: readonly Committed[]): boolean {
  const origin = plan.lineage.origins.get(name) as StoreOrigin;
  if (origin.type === "tables")
    return origin.required.every((table) => hasEarlierRows(plan, table, inputs));
  return inputs.some(({ metadata, offset, topic }) =>
    origin.type === "topic"
      ? topic === origin.topic && offset > 0 && hasNotes(metadata)
      : decodeStoreNotes(metadata).some(({ end, store }) => store === name && end > 0),
  );
}

/** A topic that fills the table when it is read again, without counting twice elsewhere. */
function fillingTopic(plan: Plan, name: string): string | undefined {
  const origin = plan.lineage.origins.get(name);
  if (origin?.type === "tables")
    return origin.required.map((table) => fillingTopic(plan, table)).find(Boolean);
  return origin?.type === "topic" && plan.lineage.fed.get(origin.topic)?.length === 0
    ? origin.topic
    : undefined;
}

/** `offsets` has all that the group has committed. Brokers delete a topic's offsets with it. */
export function checkRepartitions(
  history: History,
  plan: Plan,
  offsets: readonly Committed[],
): void {
  const isRead = (name: string): boolean => offsets.some(({ topic }) => topic === name);
  for (const { sinks, sources } of plan.subtopologies) {
    const hasWritten = offsets.some(
      (each) =>
        sources.some(({ topic }) => topic === each.topic) &&
        hasNotes(withNotes(history, each).metadata),
    );
    for (const { isRepartition, topic } of sinks) {
      const known = history.entries.topic(topic);
      const id = history.ids.get(topic);
      if (!isRepartition || !hasWritten || known === undefined || known.topicId === id) continue;
      if (id !== undefined && (isRestored(history, known) || isRead(topic))) continue;
      const problem = `${topic} was deleted, with any records that were not processed yet`;
      const create =
        id === undefined
          ? "create it with its earlier partition count and retention.ms=-1, and "
          : "";
      const remedy = `to continue without them, ${create}run "ottla group reset-offsets ${history.applicationId} --topic ${topic} --to-earliest --execute"`;
      throw discontinuity(history.applicationId, problem, remedy);
    }
  }
}
