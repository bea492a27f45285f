/** `ottla mirror rewind`: turns a returned primary's topics into mirrors, from where the standby took over. */
import type { CutOffsets } from "../../core/metadata/mirror-cuts.ts";
import type { DescribedMirror, SourceMark } from "../../core/metadata/mirrors.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import { slices } from "../../server/backup/restore/core/plan.ts";
import type { MirrorContext } from "../context.ts";
import { type CopyOptions, selectedForSwitch } from "../core/options.ts";
import { followRequest } from "../core/plan.ts";
import { APPEND_PARTITIONS_COUNT, failAll, mirrorLogs, partitionsOf } from "../requests.ts";
import { needsOttla, sourceMarks } from "../source/ottla-source.ts";
import { follow, type PlannedTopic, survey } from "../survey.ts";
import type { MirrorLog } from "../target.ts";
import { capPositions, type OwnGroup } from "./later-positions.ts";
import { type RemovedRecords, saveRemoved } from "./removed-records.ts";

export interface RewoundTopic {
  readonly name: string;
  /**
   * - `rewound`: it is a mirror now.
   * - `needs-copy`: what the source lacks is saved, and the topic must be deleted for a new copy.
   * - `refused`: nothing was saved or changed.
   */
  readonly result: "rewound" | "needs-copy" | "refused";
  readonly savedCount: number;
  readonly reason: string | null;
}

interface Rewinding extends MirrorContext {
  readonly options: CopyOptions;
  readonly removed: RemovedRecords;
  readonly ownGroups: () => Promise<readonly OwnGroup[]>;
  readonly timeoutMs: number;
}

/** Takes the selected topics that are demoted. It may be repeated. */
export async function rewind(context: Rewinding): Promise<RewoundTopic[]> {
  const { options, source, target } = context;
  const marks = await sourceMarks(source);
  if (marks === undefined) throw needsOttla("`ottla mirror rewind`");
  const here = await target.ask("describe-mirrors", {});
  const readOnly = here.mirrors.filter(({ state }) => state !== "promoted");
  if (readOnly.length === 0)
    throw new OttlaError(
      "MIRROR_REFUSED",
      "no topic of this cluster is demoted; if it is the old primary, run `ottla mirror demote` first",
    );
  const isDemoted = ({ state }: DescribedMirror): boolean => state === "demoted";
  const demoted = selectedForSwitch(options, readOnly, "topic", isDemoted).filter(isDemoted);
  const names = demoted.map(({ name }) => name);
  const { topics } = await survey(
    context,
    { ...options, names, matches: (name) => names.includes(name) },
    here,
  );
  const topicIds = demoted.map(({ topicId }) => topicId);
  // No replica compacts, deletes or uploads between the checks and the rewind.
  await target.ask("change-cuts", { action: "begin", topicIds });
  const results: RewoundTopic[] = [];
  try {
    const logs = await mirrorLogs(context, demoted, context.timeoutMs);
    const ends = topics.flatMap(({ mirror, name, source: successor, step }) => {
      if ("reason" in step || !logs.has(name)) return [];
      const mark = marks.get(successor?.topicId ?? "");
      return tookOver(mark, mirror!) && mark.endOffsets ? [[name, mark.endOffsets] as const] : [];
    });
    const unmoved = await capPositions(context.ownGroups, new Map(ends));
    if (unmoved.length > 0) {
      const advice =
        "no topic was rewound. Repeat the command once these groups have no members, which can take a session timeout after the brokers' start:";
      throw new OttlaError("MIRROR_REFUSED", [advice, ...unmoved].join("\n  "));
    }
    for (const topic of topics) {
      const mark = marks.get(topic.source?.topicId ?? "");
      results.push({
        name: topic.name,
        ...(await rewindTopic(context, topic, mark, logs.get(topic.name))),
      });
    }
  } finally {
    const rewound = new Set(
      results.filter(({ result }) => result === "rewound").map(({ name }) => name),
    );
    const left = demoted.filter(({ name }) => !rewound.has(name)).map(({ topicId }) => topicId);
    await target.ask("change-cuts", { action: "end", topicIds: left });
  }
  return results;
}

function tookOver(
  mark: SourceMark | undefined,
  { leaderEpoch, topicId }: DescribedMirror,
): mark is SourceMark {
  return mark?.state === "promoted" && mark.origin === topicId && mark.ownEpoch > leaderEpoch;
}

async function rewindTopic(
  context: Rewinding,
  topic: PlannedTopic,
  mark: SourceMark | undefined,
  logs: readonly MirrorLog[] | undefined,
): Promise<Omit<RewoundTopic, "name">> {
  const refused = (reason: string) => ({ result: "refused", savedCount: 0, reason }) as const;
  const [mirror, { name, step }] = [topic.mirror!, topic];
  if ("reason" in step) return refused(step.reason);
  if (!tookOver(mark, mirror))
    return refused(
      "the source has deleted it, or did not take it over from this cluster, so its records may exist only here; save them with `ottla consume`, and delete the topic",
    );
  if (mark.endOffsets === null)
    return refused("the source's failover has not finished; repeat it there");
  if (logs === undefined)
    return refused("a partition has no leader here, or too few in-sync replicas");
  const endOffsets = logs.map((_, at) => mark.endOffsets?.[at] ?? 0);
  const cut = { endOffsets, stableOffsets: mark.stableOffsets };
  const savedCount = await saveRemoved(context, context.removed, { ...mirror, ...cut }, logs);
  await context.removed.sync();
  const request = {
    ...followRequest(topic, context.options, false)!,
    rewind: { epoch: mark.ownEpoch, endOffsets },
    caughtUpMs: mark.caughtUpMs ?? undefined,
  };
  const reason =
    (await gapOnSource(context, topic, endOffsets)) ??
    (await obstacleOf(context, mirror, cut, logs)) ??
    (await follow(context, [request], { validateOnly: false })).get(name);
  if (reason !== undefined) return { result: "needs-copy", savedCount, reason };
  return { result: "rewound", savedCount, reason: null };
}

async function gapOnSource(
  { options, source }: Rewinding,
  topic: PlannedTopic,
  ends: readonly Offset[],
): Promise<string | undefined> {
  if (options.skipsDeleted(topic.name)) return undefined;
  const starts = await source.listOffsets(partitionsOf([topic.source!]), "start");
  const partition = starts.findIndex(
    (start, at) => "offset" in start && start.offset > (ends[at] ?? 0),
  );
  return partition < 0
    ? undefined
    : `the source has deleted the first records that it wrote to partition ${partition}`;
}

/** Why a truncation would not give the log that the source continues. Replicas are compacted separately. */
async function obstacleOf(
  { target }: MirrorContext,
  { name: topic, topicId }: DescribedMirror,
  { endOffsets, stableOffsets }: CutOffsets,
  logs: readonly MirrorLog[],
): Promise<string | undefined> {
  const assigned = await target.replicasOf(topic);
  if (assigned.length < logs.length)
    throw new OttlaError(
      "LEADER_NOT_AVAILABLE",
      `the replicas of ${topic} are not known; repeat the command`,
    );
  const replicas: { broker: number; partition: number }[] = [];
  for (const [partition, { endOffset, startOffset }] of logs.entries()) {
    const end = endOffsets[partition] ?? 0;
    if (end < startOffset || end > endOffset)
      return `the source took over at offset ${end} of partition ${partition}, which has the offsets ${startOffset} to ${endOffset} here`;
    if (end < endOffset)
      replicas.push(...assigned[partition]!.map((broker) => ({ broker, partition })));
  }
  const question = {
    topic,
    topicId,
    baseOffset: NONE,
    batches: new Uint8Array(),
    startOffset: 0,
    appendTimes: [],
    anyReplica: true,
  };
  for (const [broker, own] of Map.groupBy(replicas, (one) => one.broker)) {
    for (const some of slices(own, APPEND_PARTITIONS_COUNT)) {
      const asked = some.map(({ partition }) => ({ partition, ...question }));
      const answers = await target.append(broker, asked).catch((thrown) => failAll(asked, thrown));
      for (const [at, log] of answers.entries()) {
        const { partition } = some[at]!;
        if ("error" in log)
          throw new OttlaError(
            log.error.code,
            `the replica of ${topic}-${partition} on broker ${broker} cannot be checked: ${log.error.message}; repeat the command once it is back, or has been reassigned`,
          );
        if ((log.fixedEnd ?? 0) > (stableOffsets[partition] ?? 0))
          return `partition ${partition} may be compacted or tiered up to offset ${log.fixedEnd}, with records that the source lacks`;
      }
    }
  }
  return undefined;
}
