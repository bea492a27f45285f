/** Restores a task's stores, and checks that they fit the group's offsets. */
import { abortable } from "../../../client/abort.ts";
import type { GroupFeed } from "../../../client/consumer/partition-feed.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Subtopology } from "../../plan.ts";
import { decodeStoreNotes } from "../core/commit-notes.ts";
import type { Settings } from "../options.ts";
import type { StateParts, TaskState } from "./task-state.ts";

interface RestoredTask {
  readonly name: string;
  readonly subtopology: Subtopology;
  readonly partition: number;
}

/** Returns the committed offset of each source, in their order. */
export async function restoreTask(
  {
    feed,
    settings,
    topics,
  }: StateParts & { readonly feed: GroupFeed; readonly settings: Settings },
  { name, partition, subtopology }: RestoredTask,
  state: TaskState,
  signal: AbortSignal,
): Promise<readonly { readonly offset: number; readonly metadata: string }[]> {
  if (partition >= topics.tasksOf(subtopology)) await topics.check(signal);
  const partitions = subtopology.sources.map(({ topic }) => ({ topic, partition }));
  const committed = await abortable(feed.group.offsets.committed(partitions), signal);
  await topics.checkNames(committed, signal);
  await state.restore(
    committed.flatMap(({ metadata }) => decodeStoreNotes(metadata)),
    signal,
  );
  if (committed.every(({ offset }) => offset < 0) && (await state.hasRows())) {
    const message = `${settings.applicationId} has state but no committed offset for ${name}, so records could count twice; set the group's offsets, or delete the changelog topics to start over`;
    throw new OttlaError("OFFSET_OUT_OF_RANGE", message);
  }
  return committed;
}
