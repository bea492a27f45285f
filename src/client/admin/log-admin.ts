import type { ClusterClient } from "../cluster/cluster-client.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import type { UnaryCalls } from "../cluster/messages.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";
import type { DeletedRecords, ListedOffset, OffsetQuery, RecordDeletion } from "./types.ts";

type OffsetResult = UnaryCalls["ListOffsets"]["response"]["partitions"][number];
type DeletionResult = UnaryCalls["DeleteRecords"]["response"]["partitions"][number];

export function listOffsets(
  cluster: ClusterClient,
  queries: readonly OffsetQuery[],
  options: { readonly readCommitted: boolean },
  whole: Call,
): Promise<readonly OffsetResult[]> {
  const items = queries.map(({ offset, partition, topic }) => ({
    topic,
    partition,
    timestamp: timestampQuery(offset),
    ...(typeof offset === "object" && "fromOffset" in offset ? offset : {}),
  }));
  const isolation = options.readCommitted ? options : {};
  return callLeaders(
    cluster,
    {
      items,
      attemptMs: QUICK_ATTEMPT_MS,
      send: async (connection, partitions, call) =>
        (await connection.call("ListOffsets", { partitions, ...isolation }, call)).partitions,
    },
    whole,
  );
}

export function listedOffset({
  leaderEpoch,
  offset,
  partition,
  timestamp,
  topic,
}: OffsetResult): ListedOffset {
  return { topic, partition, offset, timestamp, leaderEpoch };
}

export function deleteRecords(
  cluster: ClusterClient,
  deletions: readonly RecordDeletion[],
  whole: Call,
): Promise<readonly DeletionResult[]> {
  const items = deletions.map(({ beforeOffset, partition, topic, topicId }) => ({
    topic,
    ...(topicId !== undefined && { topicId }),
    partition,
    beforeOffset: beforeOffset === "high-watermark" ? -1 : beforeOffset,
  }));
  return callLeaders(
    cluster,
    {
      items,
      send: async (connection, partitions, call) => {
        const request = { partitions, timeoutMs: Math.ceil(call.timeoutMs) };
        return (await connection.call("DeleteRecords", request, call)).partitions;
      },
    },
    whole,
  );
}

export function deletedRecords({ lowWatermark, partition, topic }: DeletionResult): DeletedRecords {
  return { topic, partition, lowWatermark };
}

function timestampQuery(offset: OffsetQuery["offset"]): number {
  if (offset === "end") return -1;
  if (offset === "beginning") return -2;
  if (offset === "max-timestamp") return -3;
  return "fromOffset" in offset ? -2 : offset.timestampMs;
}
