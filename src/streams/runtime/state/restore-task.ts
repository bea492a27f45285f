/** Restores a task's stores, and checks that they fit the group's offsets. */

import { abortable } from "../../../client/abort.ts";
import type { GroupFeed } from "../../../client/consumer/partition-feed.ts";
import type { Subtopology } from "../../plan.ts";
import { hasNotes } from "../core/commit-notes.ts";
import { type Committed, discontinuity, lastCommitOf, storeNotesOf } from "../core/continuity.ts";
import { possibleRewind } from "../core/start-checks.ts";
import type { StateParts, TaskState } from "./task-state.ts";

type Parts = StateParts & { readonly feed: GroupFeed };

interface RestoredTask {
  readonly name: string;
  readonly subtopology: Subtopology;
  readonly partition: number;
}

/** Returns the committed offset of each source, in their order. */
export async function restoreTask(
  parts: Parts,
  task: RestoredTask,
  state: TaskState,
  signal: AbortSignal,
): Promise<readonly Committed[]> {
  const { feed, topics } = parts;
  const { partition, subtopology } = task;
  if (partition >= topics.tasksOf(subtopology)) await topics.check(signal);
  const partitions = subtopology.sources.map(({ topic }) => ({ topic, partition }));
  const fetched = await abortable(feed.group.offsets.committed(partitions), signal);
  // A decoded message inherits its zeros, so a later spread would lose them.
  const committed = fetched.map(({ metadata, offset, topic }) => ({
    topic,
    partition,
    offset,
    metadata,
  }));
  // A reset, a rewind and a deleted topic all leave an input without notes.
  if (committed.some(({ metadata }) => !hasNotes(metadata)))
    await abortable(topics.refresh(), signal);
  const inputs = topics.checkTask(subtopology, committed);
  await topics.checkNames(inputs, signal);
  for (const [at, input] of inputs.entries()) {
    if (input.offset < 0 && subtopology.sources[at]?.isRepartition)
      await checkUnread(parts, input, signal);
  }
  const notes = inputs.flatMap((input) => storeNotesOf(topics.history, input));
  await state.restore(notes, signal);
  const added = subtopology.stores.find(
    ({ name }) =>
      topics.originOf(name).type !== "records" && !notes.some(({ store }) => store === name),
  );
  if (added !== undefined) await reportSkippedRows(parts, task, added.name, inputs, signal);
  if (!inputs.some(({ metadata }) => hasNotes(metadata)))
    checkUnnoted(parts, task, inputs, await state.filledChangelogs());
  return inputs;
}

/** It only warns, because an operator may mean to start a table in the middle of its topic. */
async function reportSkippedRows(
  { clients, topics }: Parts,
  { subtopology }: RestoredTask,
  store: string,
  inputs: readonly Committed[],
  signal: AbortSignal,
): Promise<void> {
  const origins = subtopology.stores.map(({ name }) => topics.originOf(name));
  for (const { metadata, offset, partition, topic } of inputs) {
    const isTable = origins.some((origin) => origin.type === "topic" && origin.topic === topic);
    if (!isTable || offset <= 0 || hasNotes(metadata)) continue;
    if (offset <= (await clients.logStart(topic, partition, signal))) continue;
    const message = `the new table "${store}" lacks the rows before offset ${offset} of ${topic}-${partition}, which was set by hand; to fill it, reset the offsets of ${topic} to the earliest`;
    clients.alertOnce("OTTLA_STREAMS_ADDED_STORE", { store, topic }, message);
  }
}

/** The application deletes only the repartition records that it has processed. */
async function checkUnread(
  { clients, topics: { history } }: Parts,
  input: Committed,
  signal: AbortSignal,
): Promise<void> {
  const { partition, topic } = input;
  const start = await clients.logStart(topic, partition, signal);
  if (start <= (lastCommitOf(history, input)?.offset ?? 0)) return;
  const problem = `${topic}-${partition} has lost its records before offset ${start}, and has no committed offset`;
  throw discontinuity(
    history.applicationId,
    problem,
    "set the group's offsets to continue without them",
  );
}

/** Judges state for which neither the offsets nor the ledger say how much input it includes. */
function checkUnnoted(
  { clients, topics }: Parts,
  { name, subtopology }: RestoredTask,
  inputs: readonly Committed[],
  filledChangelogs: readonly string[],
): void {
  if (filledChangelogs.length === 0) return;
  const { applicationId, entries } = topics.history;
  if (inputs.every(({ offset }) => offset < 0)) {
    const problem = `${applicationId} has state but no committed offset for ${name}, so records could count twice`;
    throw discontinuity(
      applicationId,
      problem,
      "set the group's offsets if no new keyBy or input has moved keys to other partitions",
    );
  }
  const own = subtopology.stores.map(({ changelogTopic }) => changelogTopic);
  const mayHaveState = (fed: string): boolean =>
    filledChangelogs.includes(fed) || !own.includes(fed);
  if (
    entries.inputs.length > 0 ||
    !inputs.some(({ topic }) => topics.fedBy(topic).some(mayHaveState))
  )
    return;
  if (inputs.every(({ offset }) => offset <= 0)) {
    const problem = `${applicationId} has state, but the offsets of ${name} were rewound to 0, so records would count twice`;
    throw discontinuity(applicationId, problem, "set the offsets back");
  }
  clients.alert("OTTLA_STREAMS_OFFSETS", { task: name }, possibleRewind(applicationId, name));
}
