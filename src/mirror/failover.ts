/** The switches that need no source: `ottla mirror failover` and `ottla mirror demote`. */

import { type DescribedMirror, isMirror } from "../core/metadata/mirrors.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../core/model/internal-topics.ts";
import { listUncopied, type MirrorsState, type Uncopied } from "../core/model/uncopied.ts";
import { slices } from "../server/backup/restore/core/plan.ts";
import {
  isSelected,
  type Selection,
  SHARED_TOPICS,
  selectedForSwitch,
  staysLocal,
} from "./core/options.ts";
import { type CutChoice, continuesFromCut, failOverToCut } from "./cuts/to-cut.ts";
import { named } from "./groups/core/positions.ts";
import { mirrorLogs, type TargetContext } from "./requests.ts";
import type { TargetTopic } from "./target.ts";

/** A partition without a leader must not delay the failover of the others. */
const INSPECT_MS = 1_000;
const ENDS_AT_ONCE_COUNT = 100;

export interface Switch {
  /** The selected topics that are promoted, by this command or an earlier one. */
  readonly mirrors: readonly DescribedMirror[];
  /** How many topics this command made writable. */
  readonly switchedCount: number;
  /** Topics that stay read-only. */
  readonly remaining: readonly string[];
}

export interface Demotion {
  readonly topics: readonly string[];
  /** The schemas' and the schedules' topics, if they stay writable. */
  readonly remaining: readonly string[];
}

export interface Failover extends Switch {
  readonly warnings: readonly string[];
  /** What was not being copied from the selected topics' sources. */
  readonly uncopied: readonly Uncopied[];
  /** The topics that this command made writable. */
  readonly switched: readonly string[];
  /** Demoted topics that are writable again. */
  readonly reopened: readonly string[];
  /** The first offset of an open transaction in each partition that had one. */
  readonly aborted: readonly { topic: string; partition: number; offset: number }[];
}

export async function failover(
  context: TargetContext,
  selection: Selection,
  timeoutMs: number,
  choice?: CutChoice,
): Promise<Failover> {
  const here = await context.target.ask("describe-mirrors", {});
  const { mirrors } = here;
  const selected = selectedMirrors(selection, mirrors);
  const open = selected.filter(({ state }) => state !== "promoted");
  const toCut = choice !== undefined && continuesFromCut(open, choice.to);
  const inexact = open.filter(({ cutMs, state }) => state !== "demoted" && !(toCut && cutMs));
  const logs = await mirrorLogs(context, inexact, INSPECT_MS);
  const topicIds = open.map(({ topicId }) => topicId);
  const warnings = toCut ? await failOverToCut(context, choice, topicIds, timeoutMs) : [];
  if (!toCut && open.length > 0)
    await context.target.ask("switch-mirrors", { action: "failover", topicIds });
  if (inexact.length > 0 && open.some(({ followsCuts }) => followsCuts))
    warnings.push(
      `${named(inexact.map(({ name }) => name))} did not continue from a cut, so transactions may be torn, and groups may repeat work`,
    );
  return {
    mirrors: await recordEnds(context, selected, timeoutMs),
    reopened: open.filter(({ state }) => state === "demoted").map(({ name }) => name),
    aborted: [...logs].flatMap(([topic, partitions]) =>
      partitions.flatMap(({ endOffset, lastStableOffset: offset }, partition) =>
        offset < endOffset ? [{ topic, partition, offset }] : [],
      ),
    ),
    warnings,
    switchedCount: open.length,
    switched: open.map(({ name }) => name),
    uncopied: uncopiedOfSources(here, selected),
    remaining: remainingAfter(open, mirrors),
  };
}

export function uncopiedOfSources(
  here: MirrorsState,
  mirrors: readonly DescribedMirror[],
): Uncopied[] {
  return listUncopied(here, here.uncopied).filter(({ sourceClusterId }) =>
    mirrors.some(({ source }) => source?.clusterId === sourceClusterId),
  );
}

export async function demote({ target }: TargetContext, selection: Selection): Promise<Demotion> {
  const { mirrors } = await target.ask("describe-mirrors", {});
  const marks = new Map(mirrors.map((mirror) => [mirror.name, mirror]));
  // The controller refuses a selected mirror, which shows that this is the wrong cluster.
  const own = (await target.listTopics())
    .filter(({ name }) => name !== OFFSETS_TOPIC && name !== TRANSACTION_STATE_TOPIC)
    .filter(({ name }) => !staysLocal(selection, name))
    .filter(({ name }) => isSelected(selection, name) || !isMirror(marks.get(name)));
  const isWritable = ({ name }: TargetTopic): boolean => marks.get(name)?.state !== "demoted";
  const topics = selectedForSwitch(selection, own, "topic", isWritable);
  await target.ask("switch-mirrors", {
    action: "demote",
    topicIds: topics.map(({ topicId }) => topicId),
  });
  const remaining = own.filter(
    (one) => SHARED_TOPICS.has(one.name) && isWritable(one) && !topics.includes(one),
  );
  return { topics: topics.map(({ name }) => name), remaining: remaining.map(({ name }) => name) };
}

/** A topic that the source has deleted does not hold back schemas and schedules. */
export function selectedMirrors(
  selection: Selection,
  mirrors: readonly DescribedMirror[],
): DescribedMirror[] {
  const isPending = ({ state, stop }: DescribedMirror): boolean =>
    state !== "promoted" && stop?.cause !== "topic-deleted";
  return selectedForSwitch(selection, mirrors, "mirror", isPending);
}

export function remainingAfter(
  switched: readonly { readonly name: string }[],
  mirrors: readonly DescribedMirror[],
): string[] {
  const names = new Set(switched.map(({ name }) => name));
  return mirrors
    .filter(({ name, state }) => state !== "promoted" && !names.has(name))
    .map(({ name }) => name);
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
