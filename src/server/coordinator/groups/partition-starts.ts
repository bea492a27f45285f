/** Completes a member's offset fetch with what it needs in partitions that are newer than its group. */
import type { FetchedOffset, OffsetFetchResult } from "../../../core/group/calls.ts";
import { isAddedPartition } from "../../../core/group/offsets/beginning.ts";
import type { GroupShard } from "../../../core/group/shard.ts";
import { type MetadataImage, topicByName } from "../../../core/metadata/image.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LogEnds, WantedPartition } from "./log-ends.ts";

export type LogStarts = Pick<LogEnds, "refresh" | "highWatermark" | "logStartOffset">;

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
  { clock, timers }: Ports,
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
  const deadlineMs = clock.monotonicMs() + PATIENCE_MS;
  for (;;) {
    await starts.refresh([...added.values()]);
    const [missing] = [...added].find(([, wanted]) => startOf(wanted) === undefined) ?? [];
    if (missing === undefined) break;
    if (clock.monotonicMs() >= deadlineMs) return unknownStart(missing, "no leader has answered");
    await timers.sleep(RETRY_MS);
  }
  const partitions = fetched.partitions.map((one): FetchedOffset => {
    const wanted = added.get(one);
    return wanted ? { ...one, offset: startOf(wanted) ?? NONE, topicId: wanted.topicId } : one;
  });
  return { error: undefined, partitions };
}

function unknownStart({ partition, topic }: FetchedOffset, why: string): OffsetFetchResult {
  const message = `the start of the added partition ${topic}-${partition} is not known: ${why}`;
  return { error: { code: "COORDINATOR_LOAD_IN_PROGRESS", message }, partitions: [] };
}
