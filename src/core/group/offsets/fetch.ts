/** OffsetFetch: reads committed offsets, never ones that are only proposed. */
import { NONE, type PartitionIndex } from "../../model/ids.ts";
import type { FetchedOffset, GroupError, OffsetFetch, OffsetFetchResult } from "../calls.ts";
import type { OffsetEntry, OffsetTable } from "./offset-table.ts";
import { withExact } from "./wide-offset.ts";

/**
 * @param offsets undefined if the group does not exist.
 * @param ignoresInFlight the caller has already waited for the commits that preceded the request.
 */
export function fetchOffsets(
  offsets: OffsetTable | undefined,
  request: OffsetFetch,
  ignoresInFlight = false,
): OffsetFetchResult {
  const isUnstable = ({ pendingCount, transactional }: OffsetEntry): boolean =>
    request.requireStable && (transactional.length > 0 || (pendingCount > 0 && !ignoresInFlight));
  const fetched = (topic: string, partition: PartitionIndex): FetchedOffset => {
    const entry = offsets?.get(topic, partition);
    const value = entry?.value;
    const unstable = entry !== undefined && isUnstable(entry);
    if (value === undefined || unstable) {
      const error = unstable ? unstableOffset(topic, partition, entry) : undefined;
      const nothing = { offset: NONE, leaderEpoch: NONE, metadata: "", commitTimestampMs: NONE };
      return { topic, partition, error, ...nothing };
    }
    const { offset, leaderEpoch, metadata, commitTimestampMs, topicId, mirrorSinceMs } = value;
    const found = { offset, leaderEpoch, metadata, commitTimestampMs, topicId, mirrorSinceMs };
    const loss = value.lossEpoch !== undefined && {
      lossEpoch: value.lossEpoch,
      isMovedBack: value.isMovedBack === true,
    };
    const progress = request.withProgress && {
      unchangedSinceMs: entry?.unchangedSinceMs,
      hasAdvanced: entry?.hasAdvanced,
    };
    return withExact({ topic, partition, error: undefined, ...found, ...loss, ...progress }, value);
  };
  const partitions: FetchedOffset[] = [];
  if (request.partitions !== null) {
    for (const { topic, partition } of request.partitions) {
      partitions.push(fetched(topic, partition));
    }
  } else if (offsets !== undefined) {
    for (const [topic, partition, entry] of offsets.entries()) {
      if (entry.value === undefined && !isUnstable(entry)) continue;
      partitions.push(fetched(topic, partition));
    }
  }
  return { error: undefined, partitions };
}

/** Clients read the producer from the message with `pendingProducerIdIn`. */
function unstableOffset(topic: string, partition: PartitionIndex, entry: OffsetEntry): GroupError {
  const [open] = entry.transactional;
  const message =
    open === undefined
      ? `a commit of ${topic}-${partition} is in progress`
      : `an open transaction of producer ${open.producerId} has an offset of ${topic}-${partition}`;
  return { code: "UNSTABLE_OFFSET_COMMIT", message };
}
