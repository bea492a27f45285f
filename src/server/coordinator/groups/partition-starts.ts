/** Completes a member's offset fetch with what it needs in partitions that are newer than its group, or have lost records. */

import type { FetchedOffset, OffsetFetchResult } from "../../../core/group/calls.ts";
import { isAddedPartition } from "../../../core/group/offsets/beginning.ts";
import { isBeforeLoss } from "../../../core/group/offsets/losses.ts";
import type { GroupShard } from "../../../core/group/shard.ts";
import { type MetadataImage, topicByName } from "../../../core/metadata/image.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LogEnds, WantedPartition } from "./log-ends.ts";

export type LogStarts = Pick<
  LogEnds,
  "refresh" | "highWatermark" | "logStartOffset" | "lossOffset"
>;

export interface FetchedGroup {
  readonly groupId: string;
  readonly groups: Pick<GroupShard, "beginningOf" | "reads" | "hasAssigned">;
  readonly image: MetadataImage;
}

/** A new partition's leader needs a moment to open its log. */
const PATIENCE_MS = 1_000;
const RETRY_MS = 50;

/** Adds the times with which the SDK chooses the start itself. */
export function withBeginnings(
  fetched: OffsetFetchResult,
  { groupId, groups, image }: FetchedGroup,
): OffsetFetchResult {
  const { beganMs: groupBeganMs, lastCreatedMs } = groups.beginningOf(groupId);
  const partitions = fetched.partitions.map((one): FetchedOffset => {
    const known = topicByName(image, one.topic)?.partitions[one.partition];
    // A partition that this broker has not heard of yet is newer than all that it knows.
    const createdMs = known === undefined ? lastCreatedMs + 1 : (known.createdMs ?? 0);
    return { createdMs, groupBeganMs, lastCreatedMs, ...one };
  });
  return { error: fetched.error, partitions };
}

/**
 * Gives each added partition without an offset its log start offset, if the group reads the topic.
 * Without an offset, or with one below the log, a Kafka client would jump to the end. So if the start
 * is not known, the answer is an error that clients retry.
 */
export async function withStarts(
  ports: Ports,
  fetched: OffsetFetchResult,
  { groupId, groups, image }: FetchedGroup,
  newLogStarts: () => LogStarts,
): Promise<OffsetFetchResult> {
  const beginning = groups.beginningOf(groupId);
  const added = new Map<FetchedOffset, WantedPartition>();
  const read = new Map<string, boolean>();
  for (const one of fetched.partitions) {
    // A client may have committed -1, to ask for the end.
    if (one.error !== undefined || one.offset !== NONE || one.commitTimestampMs !== NONE) continue;
    const { partition } = one;
    const topic = topicByName(image, one.topic);
    if (topic === undefined) continue;
    const isUnknown = partition >= topic.partitions.length;
    if (!isUnknown && !isAddedPartition(topic.partitions, partition, beginning)) continue;
    if (!read.has(topic.name)) read.set(topic.name, groups.reads(groupId, topic.name));
    if (!read.get(topic.name)) continue;
    if (!isUnknown) added.set(one, { topicId: topic.id, partition, offsets: new Set() });
    else if (groups.hasAssigned(groupId, topic.name, partition)) {
      return unknownStart(one, "the coordinator's metadata does not have the partition yet");
    }
  }
  if (added.size === 0) return fetched;
  const starts = newLogStarts();
  const startOf = ({ partition, topicId }: WantedPartition): number | undefined =>
    starts.highWatermark(topicId, partition) === undefined
      ? undefined
      : starts.logStartOffset(topicId, partition);
  const missing = await ask(ports, starts, added, startOf);
  if (missing !== undefined) return unknownStart(missing, "no leader has answered");
  const partitions = fetched.partitions.map((one): FetchedOffset => {
    const wanted = added.get(one);
    return wanted ? { ...one, offset: startOf(wanted) ?? NONE, topicId: wanted.topicId } : one;
  });
  return { error: undefined, partitions };
}

/**
 * An unclean election or a recovery uses offsets again. An older commit goes back to the first of them,
 * unless it has a leader epoch, with which its client finds that offset itself. In a partition without a
 * leader the SDK gets it with the present epoch, because such an election may come next. Other clients do
 * not: librdkafka commits nothing from an epoch below the one that it has fetched.
 */
export async function afterLosses(
  ports: Ports,
  fetched: OffsetFetchResult,
  { image, isSdk }: { readonly image: MetadataImage; readonly isSdk: boolean },
  newLogStarts: () => LogStarts,
): Promise<OffsetFetchResult> {
  const older = new Map<FetchedOffset, WantedPartition>();
  const partitions = fetched.partitions.map((one): FetchedOffset => {
    const { partition, topicId = "" } = one;
    const state = image.topics.get(topicId)?.partitions[partition];
    if (state === undefined || one.leaderEpoch !== NONE) return one;
    const { leader, leaderEpoch, lossEpoch = NONE } = state;
    const isOlder = isBeforeLoss(one, lossEpoch);
    if (leader === NONE)
      return isSdk ? { ...one, leaderEpoch: isOlder ? lossEpoch - 1 : leaderEpoch } : one;
    if (isOlder) older.set(one, { topicId, partition, offsets: new Set(), lossEpoch });
    return one;
  });
  if (older.size === 0) return { error: undefined, partitions };
  const starts = newLogStarts();
  const startOf = ({ partition, topicId }: WantedPartition) =>
    starts.lossOffset(topicId, partition);
  const missing = await ask(ports, starts, older, startOf);
  if (missing !== undefined) return unknownStart(missing, "no leader has answered");
  const movedBack = (one: FetchedOffset): FetchedOffset => {
    const wanted = older.get(one);
    const offset = wanted === undefined ? Infinity : startOf(wanted)!;
    return offset < one.offset
      ? { ...one, offset, exactOffset: undefined, isMovedBack: true }
      : one;
  };
  return { error: undefined, partitions: partitions.map(movedBack) };
}

/** Returns a partition whose start is still unknown, if there is one. */
async function ask(
  { clock, timers }: Ports,
  starts: LogStarts,
  wanted: ReadonlyMap<FetchedOffset, WantedPartition>,
  startOf: (one: WantedPartition) => number | undefined,
): Promise<FetchedOffset | undefined> {
  const deadlineMs = clock.monotonicMs() + PATIENCE_MS;
  for (;;) {
    await starts.refresh([...wanted.values()]);
    const [missing] = [...wanted].find(([, one]) => startOf(one) === undefined) ?? [];
    if (missing === undefined || clock.monotonicMs() >= deadlineMs) return missing;
    await timers.sleep(RETRY_MS);
  }
}

function unknownStart({ partition, topic }: FetchedOffset, why: string): OffsetFetchResult {
  const message = `the start of ${topic}-${partition} is not known: ${why}`;
  return { error: { code: "COORDINATOR_LOAD_IN_PROGRESS", message }, partitions: [] };
}
