/** What is checked before a topic becomes a mirror. Each check returns its refusals by topic name. */
import { NONE } from "../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../core/model/internal-topics.ts";
import { slices } from "../server/backup/restore/core/plan.ts";
import type { MirrorContext } from "./context.ts";
import { unsupportedBatch } from "./core/batches.ts";
import type { CopyOptions } from "./core/options.ts";
import type { TopicPair } from "./core/plan.ts";
import { failAll, mirrorLogs, partitionsOf } from "./requests.ts";
import { type SourceMarks, sourceMarks } from "./source/ottla-source.ts";
import type { Fetched, FetchPosition, MirrorSource, SourceTopic } from "./source/source.ts";
import type { MirrorLog } from "./target.ts";

const SAMPLE_BYTES = 16 * 1024;
const SAMPLES_COUNT = 256;
const LOGS_MS = 10_000;

/** Reads the start of each partition, which proves the right to read and shows an old format. */
export async function checkReadable(
  source: MirrorSource,
  topics: readonly SourceTopic[],
  { startAt }: CopyOptions,
): Promise<Map<string, string>> {
  const refusals = new Map<string, string>();
  const byName = new Map(topics.map((topic) => [topic.name, topic]));
  const partitions = partitionsOf(topics);
  const starts = topics.length === 0 ? [] : await source.listOffsets(partitions, "start");
  const positions = partitions.flatMap(({ topic, partition }, index): FetchPosition[] => {
    const start = starts[index]!;
    if ("error" in start) {
      refusals.set(topic, start.error.message);
      return [];
    }
    const offset = Math.max(start.offset, startAt.get(`${topic}:${partition}`) ?? 0);
    const { topicId } = byName.get(topic)!;
    const epochs = { leaderEpoch: NONE, lastFetchedEpoch: NONE };
    return [{ topic, topicId, partition, offset, maxBytes: SAMPLE_BYTES, ...epochs }];
  });
  const byLeader = Map.groupBy(
    positions,
    (one) => byName.get(one.topic)!.partitions[one.partition]!.leader,
  );
  byLeader.delete(NONE);
  const limits = { maxBytes: SAMPLE_BYTES * SAMPLES_COUNT, maxWaitMs: 0 };
  const samples = [...byLeader].map(async ([leader, own]) => {
    for (const some of slices(own, SAMPLES_COUNT)) {
      const { partitions: results } = await source
        .fetch(leader, some, limits)
        .catch((thrown) => ({ partitions: failAll(some, thrown) }));
      for (const [index, fetched] of results.entries()) {
        const refusal = sampleRefusal(some[index]!, fetched, startAt);
        if (refusal !== undefined) refusals.set(some[index]!.topic, refusal);
      }
    }
  });
  await Promise.all(samples);
  return refusals;
}

function sampleRefusal(
  asked: FetchPosition,
  fetched: Fetched,
  startAt: CopyOptions["startAt"],
): string | undefined {
  if ("records" in fetched) return unsupportedBatch(fetched.records, asked);
  if ("diverging" in fetched) return undefined;
  const { code, message } = fetched.error;
  if (code !== "OFFSET_OUT_OF_RANGE")
    return code.endsWith("AUTHORIZATION_FAILED") ? message : undefined;
  const key = `${asked.topic}:${asked.partition}`;
  return startAt.get(key) === asked.offset
    ? `--start-at ${key}:${asked.offset} is beyond the end of the source's partition`
    : undefined;
}

/**
 * A demoted topic can mirror the source only if the source is its promoted mirror, and had all its
 * records. The epoch of each partition's last batch then ends at the same offset in both logs.
 */
export async function checkContinued(
  context: MirrorContext,
  pairs: readonly TopicPair[],
): Promise<Map<string, string>> {
  const refusals = new Map<string, string>();
  const logs = await mirrorLogs(
    context,
    pairs.map(({ mirror }) => mirror!),
    LOGS_MS,
  );
  const marks = pairs.length > 0 ? await sourceMarks(context.source) : undefined;
  for (const pair of pairs) {
    const refusal = await continuationRefusal(
      context.source,
      pair.source!,
      logs.get(pair.name),
      lastCopiedEpoch(pair, marks),
    );
    if (refusal !== undefined) refusals.set(pair.name, refusal);
  }
  return refusals;
}

/** No batch that the source copied from here has a higher epoch. Undefined if it copied another topic, or none. */
function lastCopiedEpoch({ mirror, source }: TopicPair, marks: SourceMarks): number | undefined {
  const mark = marks?.get(source!.topicId);
  return mark?.origin === mirror!.topicId ? mark.ownEpoch - 1 : undefined;
}

async function continuationRefusal(
  source: MirrorSource,
  topic: SourceTopic,
  logs: readonly MirrorLog[] | undefined,
  mostEpoch: number | undefined,
): Promise<string | undefined> {
  if (logs === undefined) return "one of its partitions has no working leader here";
  if (logs.some(({ endOffset, lastStableOffset }) => lastStableOffset < endOffset))
    return "it still has an open transaction here";
  if (logs.every(({ endOffset }) => endOffset === 0)) return undefined;
  const unrelated =
    "the source's topic is not a promoted mirror of it; delete it here for a new copy";
  if (mostEpoch === undefined) return unrelated;
  if (logs.length > topic.partitions.length || logs.some(({ lastEpoch }) => lastEpoch > mostEpoch))
    return unrelated;
  const asked = logs.flatMap(({ lastEpoch, startOffset, endOffset }, partition) => {
    // An emptied log may have forgotten its epoch. The source's copied batches end with `mostEpoch`.
    const epoch = lastEpoch === NONE ? mostEpoch : lastEpoch;
    const isEmpty = startOffset === endOffset;
    return endOffset === 0 ? [] : [{ topic: topic.name, partition, epoch, endOffset, isEmpty }];
  });
  const lost: string[] = [];
  for (const [index, end] of (await source.epochEnds(asked)).entries()) {
    const { endOffset, isEmpty, partition } = asked[index]!;
    if ("error" in end) return end.error.message;
    if (end.endOffset > endOffset && !isEmpty)
      return `the source's partition ${partition} does not continue at offset ${endOffset}; delete the topic here for a new copy`;
    if (end.endOffset < endOffset)
      lost.push(`${Math.max(0, end.endOffset)} to ${endOffset - 1} of partition ${partition}`);
  }
  if (lost.length === 0) return undefined;
  const save =
    topic.name === SCHEDULED_TOPIC
      ? "compare `ottla schedule list` in both clusters"
      : "save them with `ottla consume`";
  return `the source never got offsets ${lost.join(", ")}; \`ottla mirror rewind\` saves and removes them. Or ${save}, and delete the topic here for a new copy`;
}
