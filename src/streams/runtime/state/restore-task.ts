/** Restores a task's stores, and checks that they fit the group's offsets. */

import { abortable } from "../../../client/abort.ts";
import type { GroupFeed } from "../../../client/consumer/partition-feed.ts";
import type { Subtopology } from "../../plan.ts";
import { hasNotes } from "../core/commit-notes.ts";
import {
  type Committed,
  discontinuity,
  lastCommitOf,
  storeNotesOf,
  wasRecreated,
} from "../core/continuity.ts";
import { afterTruncation, type TaskInput, taskInput } from "../core/starts.ts";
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
): Promise<readonly TaskInput[]> {
  const { feed, topics } = parts;
  const { partition, subtopology } = task;
  if (partition >= topics.tasksOf(subtopology)) await topics.check(signal);
  const partitions = subtopology.sources.map(({ topic }) => ({ topic, partition }));
  const fetched = await abortable(feed.group.offsets.committed(partitions), signal);
  // A decoded message inherits its zeros, so a later spread would lose them.
  const committed = fetched.map((each) => {
    const { createdMs, isMovedBack, leaderEpoch, metadata, offset, topic } = each;
    const commit = {
      topic,
      partition,
      offset,
      leaderEpoch,
      metadata,
      isMovedBack: isMovedBack === true,
    };
    const isAdded =
      topics.known.isAdded(commit, createdMs ?? 0) || wasRecreated(topics.history, topic);
    return taskInput(
      afterTruncation(commit, feed.driver.core.state(topic, partition)?.divergedAt),
      isAdded && !topics.isInternal(topic),
    );
  });
  await abortable(topics.refresh(committed), signal);
  const inputs = topics.checkTask(subtopology, committed);
  await abortable(topics.checkLosses(), signal);
  await topics.kept.checkDropped(inputs, undefined, signal);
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
  const isUnread = inputs.every(({ metadata, offset }) => offset < 0 && !hasNotes(metadata));
  if (isUnread && (await state.hasRows())) {
    const { applicationId } = topics.history;
    throw discontinuity(
      applicationId,
      `${applicationId} has state but no committed offset for ${task.name}, so records could count twice`,
      "set the group's offsets if no new keyBy or input has moved keys to other partitions",
    );
  }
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
