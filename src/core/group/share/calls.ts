/** The requests and results of share group membership and offsets (KIP-932), shared by all listeners. */

import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../../model/ids.ts";
import type { QueueProblem } from "../../model/queue-problems.ts";
import type { GroupError } from "../calls.ts";
import type { NamedTopicPartitions } from "../consumer/calls.ts";

export type ShareGroupState = "Empty" | "Stable" | "Dead";

export interface ShareGroupHeartbeat {
  readonly groupId: string;
  /** Chosen by the client, and kept for as long as its process runs. */
  readonly memberId: string;
  /** 0 joins the group and -1 leaves it. */
  readonly memberEpoch: number;
  /** Null if it has not changed. */
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** Null if they have not changed. A join must name at least one. */
  readonly subscribedTopicNames: readonly string[] | null;
  /** The member leaves jobs waiting on purpose. */
  readonly isRateLimited?: boolean;
}

export interface ShareGroupHeartbeatResult {
  readonly error: GroupError | undefined;
  /** Null with an error. */
  readonly memberId: string | null;
  readonly memberEpoch: number;
  readonly heartbeatIntervalMs: number;
  /** Null if it has not changed. A request with a subscription or an older epoch always gets it. */
  readonly assignment: readonly NamedTopicPartitions[] | null;
  /** Left out if there is none. */
  readonly problems?: readonly QueueProblem[];
}

export interface DescribedShareGroup {
  /** GROUP_ID_NOT_FOUND also for a group of another type. */
  readonly error: GroupError | undefined;
  readonly groupId: string;
  readonly state: ShareGroupState;
  readonly groupEpoch: number;
  readonly assignmentEpoch: number;
  readonly assignorName: string;
  readonly members: readonly DescribedShareMember[];
}

export interface DescribedShareMember {
  readonly memberId: string;
  readonly rackId: string | null;
  readonly memberEpoch: number;
  readonly clientId: string;
  readonly clientHost: string;
  readonly subscribedTopicNames: readonly string[];
  readonly assignment: readonly NamedTopicPartitions[];
}

export interface NamedPartition {
  readonly topic: string;
  readonly partition: PartitionIndex;
}

export interface DescribeShareGroupOffsets {
  readonly groupId: string;
  /** Null asks for every partition that the group has state for. */
  readonly partitions: readonly NamedPartition[] | null;
  /** With all partitions: also asks for `problems` and `lostCount`. */
  readonly diagnose?: boolean;
  /** With all partitions: asks for `ranges` instead of the lag. */
  readonly includeRanges?: boolean;
}

export interface SharePartitionResult extends NamedPartition {
  /** Undefined if the topic does not exist. */
  readonly topicId: TopicId | undefined;
  readonly error: GroupError | undefined;
}

/** As in Kafka, an unknown group, topic or partition is no error: its numbers are -1. */
export interface DescribedShareOffset extends SharePartitionResult {
  /** Every record below it is finished. */
  readonly startOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  /** The offsets up to the high watermark that are not finished. -1 if the leader did not answer. */
  readonly lag: number;
  /** The part of the lag that waits for a retry's delay. Left out if there is none. */
  readonly delayedCount?: number;
  /** The part of the lag that members hold. Left out if there is none. */
  readonly lockedCount?: number;
  readonly lostCount?: number;
  /** The jobs above the start offset, for a mirror. See `encodeRanges`. */
  readonly ranges?: Uint8Array;
}

export interface DescribedShareOffsets {
  readonly error: GroupError | undefined;
  /** In the order of the request. Empty with an error. */
  readonly partitions: readonly DescribedShareOffset[];
  /** Left out if the broker did not look for any. */
  readonly problems?: readonly QueueProblem[];
  /** With `problems`: the members that still send heartbeats. */
  readonly workersCount?: number;
  /** With `problems`. */
  readonly deadLetterTopic?: string | undefined;
  /** Set if partitions are left out, because the caller may not describe their topics. */
  readonly hasHiddenTopics?: boolean;
}

export interface AlterShareGroupOffsets {
  readonly groupId: string;
  readonly partitions: readonly (NamedPartition & { readonly startOffset: Offset })[];
}

export interface AlteredShareOffsets {
  readonly error: GroupError | undefined;
  /** In the order of the request. Empty with an error. */
  readonly partitions: readonly SharePartitionResult[];
}

export interface DeleteShareGroupOffsets {
  readonly groupId: string;
  readonly topics: readonly string[];
}

export interface ShareTopicResult {
  readonly topic: string;
  /** Undefined with an error. */
  readonly topicId: TopicId | undefined;
  readonly error: GroupError | undefined;
}

export interface DeletedShareOffsets {
  readonly error: GroupError | undefined;
  /** In the order of the request. Empty with an error. */
  readonly topics: readonly ShareTopicResult[];
}

export const NO_SHARE_OFFSET = { startOffset: NONE, leaderEpoch: NONE, lag: NONE } as const;

export function refusedShareHeartbeat(error: GroupError): ShareGroupHeartbeatResult {
  return { error, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null };
}

export function refusedShareDescription(error: GroupError, groupId: string): DescribedShareGroup {
  const epochs = { groupEpoch: NONE, assignmentEpoch: NONE };
  return { error, groupId, state: "Dead", ...epochs, assignorName: "", members: [] };
}
