/** The start offsets of share groups (KIP-932): the requests that `Admin` sends to coordinators. */

import type { LeaderEpoch, Offset } from "../../core/model/ids.ts";
import type { QueueProblem } from "../../core/model/queue-problems.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { ShareOffsetMessage } from "../cluster/messages.ts";
import type { CallOptions } from "../cluster/transport.ts";
import type { TopicPartition } from "../consumer/types.ts";
import { throwIf } from "../errors.ts";
import { COMMIT_ATTEMPT_MS, callOne, changeOffsets, throwPartition } from "./group-admin.ts";

export interface ShareGroupOffset extends TopicPartition {
  /** Every record below it is finished. -1 if the group has not read the partition yet. */
  readonly startOffset: Offset;
  /** -1 if unknown. */
  readonly leaderEpoch: LeaderEpoch;
  /** The offsets up to the high watermark that are not finished; -1 if unknown. */
  readonly lag: number;
  /** The part of the lag that waits for a retry's delay. Left out if there is none. */
  readonly delayedCount?: number;
  /** The part of the lag that members hold. Left out if there is none. */
  readonly lockedCount?: number;
}

export interface ShareGroupDiagnosis {
  /** `lostCount` counts the unfinished records that have left the log. */
  readonly partitions: readonly (ShareGroupOffset & { readonly lostCount: number })[];
  /** Null if the group does not exist. */
  readonly problems: readonly QueueProblem[] | null;
  /** The members that still send heartbeats. Null if the group does not exist. */
  readonly workers: number | null;
  /** Null if the broker does not say, or the caller may not describe the topic. */
  readonly deadLetterTopic: string | null;
}

export interface ShareGroupOffsetChange extends TopicPartition {
  readonly startOffset: Offset;
}

export async function listShareGroupOffsets(
  cluster: ClusterClient,
  groupId: string,
  options: CallOptions,
): Promise<readonly ShareGroupOffset[]> {
  const answer = await callOne(cluster, groupId, COMMIT_ATTEMPT_MS, options, (connection, call) =>
    connection.call("DescribeShareOffsets", { groupId, partitions: [], diagnose: false }, call),
  );
  throwPartition(answer.partitions);
  return answer.partitions.map(offsetOf);
}

export async function diagnoseShareGroup(
  cluster: ClusterClient,
  groupId: string,
  options: CallOptions,
): Promise<ShareGroupDiagnosis> {
  const answer = await callOne(cluster, groupId, COMMIT_ATTEMPT_MS, options, (connection, call) =>
    connection.call("DescribeShareOffsets", { groupId, partitions: [], diagnose: true }, call),
  );
  throwPartition(answer.partitions);
  const problems = answer.problems.map(({ message, reason, remedy, stuck, topic }) => ({
    reason,
    stuck,
    topic,
    message,
    remedy,
  }));
  return {
    partitions: answer.partitions.map((one) => ({
      lostCount: one.lostCount,
      ...offsetOf(one),
    })),
    problems: answer.diagnosed ? problems : null,
    workers: answer.diagnosed ? answer.workers : null,
    deadLetterTopic: answer.deadLetterTopic || null,
  };
}

function offsetOf(one: ShareOffsetMessage): ShareGroupOffset {
  const { delayedCount, lag, leaderEpoch, lockedCount, partition, startOffset, topic } = one;
  return {
    topic,
    partition,
    startOffset,
    leaderEpoch,
    lag,
    ...(delayedCount > 0 && { delayedCount }),
    ...(lockedCount > 0 && { lockedCount }),
  };
}

export async function alterShareGroupOffsets(
  cluster: ClusterClient,
  groupId: string,
  partitions: readonly ShareGroupOffsetChange[],
  options: CallOptions,
): Promise<void> {
  if (partitions.length === 0) return;
  await changeOffsets(cluster, groupId, options, (connection, call) =>
    connection.call("AlterShareOffsets", { groupId, partitions }, call),
  );
}

export async function deleteShareGroupOffsets(
  cluster: ClusterClient,
  groupId: string,
  topics: readonly string[],
  options: CallOptions,
): Promise<void> {
  if (topics.length === 0) return;
  const answer = await callOne(cluster, groupId, COMMIT_ATTEMPT_MS, options, (connection, call) =>
    connection.call("DeleteShareOffsets", { groupId, topics }, call),
  );
  for (const { error, name } of answer.topics) throwIf(error, `${name}: `);
}
