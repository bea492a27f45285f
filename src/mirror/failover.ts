/** The switches that need no source: `ottla mirror failover` and `ottla mirror demote`. */
import type { DescribedMirror } from "../core/metadata/mirrors.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../core/model/internal-topics.ts";
import { slices } from "../server/backup/restore/core/plan.ts";
import { isSelected, requireNamed, type Selection, selectedForSwitch } from "./core/options.ts";
import { mirrorLogs, type TargetContext } from "./requests.ts";

/** A partition without a leader must not delay the failover of the others. */
const INSPECT_MS = 1_000;
const ENDS_AT_ONCE_COUNT = 100;

export interface Failover {
  readonly mirrors: readonly DescribedMirror[];
  /** Demoted topics that are writable again. */
  readonly reopened: readonly string[];
  /** The first offset of an open transaction in each partition that had one. */
  readonly aborted: readonly { topic: string; partition: number; offset: number }[];
  /** Topics that were not selected, and stay read-only. */
  readonly remaining: readonly string[];
}

export async function failover(
  context: TargetContext,
  selection: Selection,
  timeoutMs: number,
): Promise<Failover> {
  const { mirrors } = await context.target.ask("describe-mirrors", {});
  const selected = selectedForSwitch(selection, mirrors);
  const open = selected.filter(({ state }) => state !== "promoted");
  const logs = await mirrorLogs(
    context,
    open.filter(({ state }) => state !== "demoted"),
    INSPECT_MS,
  );
  const topicIds = open.map(({ topicId }) => topicId);
  if (open.length > 0) await context.target.ask("switch-mirrors", { action: "failover", topicIds });
  const switched = new Set(topicIds);
  return {
    mirrors: await recordEnds(context, selected, timeoutMs),
    reopened: open.filter(({ state }) => state === "demoted").map(({ name }) => name),
    aborted: [...logs].flatMap(([topic, partitions]) =>
      partitions.flatMap(({ endOffset, lastStableOffset: offset }, partition) =>
        offset < endOffset ? [{ topic, partition, offset }] : [],
      ),
    ),
    remaining: mirrors
      .filter(({ state, topicId }) => state !== "promoted" && !switched.has(topicId))
      .map(({ name }) => name),
  };
}

/** Returns the names of the read-only topics. */
export async function demote({ target }: TargetContext, selection: Selection): Promise<string[]> {
  const topics = (await target.listTopics()).filter(
    ({ name }) =>
      name !== OFFSETS_TOPIC && name !== TRANSACTION_STATE_TOPIC && isSelected(selection, name),
  );
  requireNamed(selection.names, topics, "topic");
  await target.ask("switch-mirrors", {
    action: "demote",
    topicIds: topics.map(({ topicId }) => topicId),
  });
  return topics.map(({ name }) => name);
}

/** Stores where the copied records end. It waits until the leaders have taken over the promoted topics. */
export async function recordEnds(
  context: TargetContext,
  selected: readonly DescribedMirror[],
  timeoutMs: number,
): Promise<DescribedMirror[]> {
  const { target } = context;
  const ids = new Set(selected.map(({ topicId }) => topicId));
  const describe = async () =>
    (await target.ask("describe-mirrors", {})).mirrors.filter(({ topicId }) => ids.has(topicId));
  const unrecorded = (await describe()).filter(({ endOffsets }) => endOffsets === null);
  const logs = await mirrorLogs(context, unrecorded, timeoutMs);
  const ends = unrecorded
    .filter(({ name }) => logs.has(name))
    .map(({ name, topicId }) => ({
      topicId,
      endOffsets: logs.get(name)!.map(({ endOffset }) => endOffset),
    }));
  for (const reports of slices(ends, ENDS_AT_ONCE_COUNT))
    await target.ask("report-mirrors", { reports });
  return await describe();
}
