/** Requests that span many partitions of the source or the target. */
import type { DescribedMirror } from "../core/metadata/mirrors.ts";
import { OttlaError, toOttlaError } from "../core/model/errors.ts";
import { NONE, type Offset } from "../core/model/ids.ts";
import { slices } from "../server/backup/restore/core/plan.ts";
import type { MirrorContext } from "./context.ts";
import type { Failed, MirrorSource, SourcePartition, SourceTopic } from "./source/source.ts";
import type { MirrorAppend, MirrorLog } from "./target.ts";

export const APPEND_PARTITIONS_COUNT = 1_000;
const RETRY_MS = 200;

export type TargetContext = Omit<MirrorContext, "source">;

/** The logs of each mirror by its name. A mirror is left out if a partition did not answer in time. */
export async function mirrorLogs(
  { ports, target }: TargetContext,
  mirrors: readonly DescribedMirror[],
  timeoutMs: number,
): Promise<Map<string, MirrorLog[]>> {
  const deadlineMs = ports.clock.monotonicMs() + timeoutMs;
  const logs = new Map(mirrors.map(({ name }) => [name, [] as MirrorLog[]]));
  const question = { baseOffset: NONE, batches: new Uint8Array(), appendTimes: [], startOffset: 0 };
  let open = mirrors.flatMap(({ name: topic, partitionsCount: length, topicId }) =>
    Array.from(
      { length },
      (_, partition): MirrorAppend => ({ topic, topicId, partition, ...question }),
    ),
  );
  while (open.length > 0 && ports.clock.monotonicMs() < deadlineMs) {
    await target
      .refreshLeaders([...new Set(open.map(({ topic }) => topic))])
      .catch(() => undefined);
    const byLeader = Map.groupBy(open, ({ topic, partition }) => target.leaderOf(topic, partition));
    byLeader.delete(NONE);
    const asked = [...byLeader].map(async ([leader, own]) => {
      for (const some of slices(own, APPEND_PARTITIONS_COUNT)) {
        for (const [index, log] of (await target.append(leader, some)).entries())
          if (!("error" in log)) logs.get(some[index]!.topic)![some[index]!.partition] = log;
      }
    });
    for (const result of await Promise.allSettled(asked))
      if (result.status === "rejected" && !toOttlaError(result.reason).retriable)
        throw result.reason;
    open = open.filter(({ topic, partition }) => logs.get(topic)![partition] === undefined);
    if (open.length > 0) await ports.timers.sleep(RETRY_MS);
  }
  for (const { topic } of open) logs.delete(topic);
  return logs;
}

export function partitionsOf(topics: readonly SourceTopic[]): SourcePartition[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name, partition })),
  );
}

/** The offsets of each topic by its name. Rejects if a partition does not answer. */
export async function sourceOffsets(
  source: MirrorSource,
  topics: readonly SourceTopic[],
  which: "stable" | "end",
): Promise<Map<string, Offset[]>> {
  const partitions = partitionsOf(topics);
  const offsets = new Map(topics.map(({ name }) => [name, [] as Offset[]]));
  for (const [index, result] of (await source.listOffsets(partitions, which)).entries()) {
    if ("error" in result) throw new OttlaError(result.error.code, result.error.message);
    offsets.get(partitions[index]!.topic)!.push(result.offset);
  }
  return offsets;
}

/** The results of a request that failed as a whole. */
export function failAll(items: readonly unknown[], thrown: unknown): Failed[] {
  const { code, message } = toOttlaError(thrown);
  return items.map(() => ({ error: { code, message } }));
}
