/** Where a group stands in its partitions, in one form for every type of group. */
import type { LeaderEpoch, Offset } from "../../core/model/ids.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";
import type { TopicPartition } from "../consumer/types.ts";
import { COMMIT_ATTEMPT_MS, callOne, type GroupType, throwPartition } from "./group-admin.ts";
import type { CallOptions } from "./types.ts";

export interface GroupPositionsOptions extends CallOptions {
  /** The group's type. Only "share" makes a difference. Default "classic". */
  readonly type?: GroupType | undefined;
}

export interface GroupPosition extends TopicPartition {
  /** The committed offset, or a share group's start offset. -1 if there is none. */
  readonly offset: Offset;
  /** -1 if unknown. */
  readonly leaderEpoch: LeaderEpoch;
  /** In a share group: the offsets that are not finished; -1 if unknown. It has none of the fields below. */
  readonly lag?: number;
  readonly metadata?: string;
  /** The last commit, in ms since the Unix epoch. */
  readonly commitTimestampMs?: number;
  /** Commits since this time have repeated the offset. Absent if the broker does not say. */
  readonly unchangedSinceMs?: number | undefined;
  /** Whether the coordinator has seen the commit at `unchangedSinceMs` raise the offset. */
  readonly hasAdvanced?: boolean;
}

export interface GroupPositions {
  readonly positions: readonly GroupPosition[];
  /** The topics that a consumer group subscribes to, or did when its last member left. */
  readonly topics: readonly string[];
  /** Whether topics are left out, because the caller may not describe them. */
  readonly hasHiddenTopics: boolean;
}

export async function groupPositions(
  cluster: ClusterClient,
  groupId: string,
  type: GroupType,
  options: Call,
): Promise<GroupPositions> {
  return await (type === "share" ? startOffsets : committedOffsets)(cluster, groupId, options);
}

async function committedOffsets(
  cluster: ClusterClient,
  groupId: string,
  options: Call,
): Promise<GroupPositions> {
  const answer = await callOne(cluster, groupId, QUICK_ATTEMPT_MS, options, (connection, call) =>
    connection.call("OffsetFetch", { groupId, partitions: [], requireStable: false }, call),
  );
  throwPartition(answer.partitions);
  const positions = answer.partitions.map((one) => ({
    topic: one.topic,
    partition: one.partition,
    offset: one.offset,
    leaderEpoch: one.leaderEpoch,
    metadata: one.metadata,
    commitTimestampMs: one.commitTimestampMs,
    unchangedSinceMs: one.unchangedSinceMs || undefined,
    hasAdvanced: one.hasAdvanced === true,
  }));
  return { positions, topics: answer.topics, hasHiddenTopics: answer.hasHiddenTopics === true };
}

async function startOffsets(
  cluster: ClusterClient,
  groupId: string,
  options: Call,
): Promise<GroupPositions> {
  const answer = await callOne(cluster, groupId, COMMIT_ATTEMPT_MS, options, (connection, call) =>
    connection.call("DescribeShareOffsets", { groupId, partitions: [], diagnose: false }, call),
  );
  throwPartition(answer.partitions);
  const positions = answer.partitions.map(
    ({ lag, leaderEpoch, partition, startOffset: offset, topic }) => ({
      topic,
      partition,
      offset,
      leaderEpoch,
      lag,
    }),
  );
  return { positions, topics: [], hasHiddenTopics: answer.hasHiddenTopics === true };
}
