/** Converts group requests and results between gRPC messages and the coordinator's types. */

import type {
  DescribedGroup,
  Heartbeat,
  JoinGroup,
  LeaveGroup,
  LeaveGroupResult,
  OffsetCommit,
  OffsetFetch,
  OffsetFetchResult,
  PartitionsResult,
  SyncGroup,
} from "../../../core/group/calls.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { errorMessage } from "../calls/status.ts";

/** proto3 has no absent string, and no id is empty. */
function identity(message: In.HeartbeatRequest): Heartbeat {
  return {
    groupId: message.groupId,
    memberId: message.memberId,
    groupInstanceId: message.groupInstanceId || null,
    generationId: message.generationId,
  };
}

export function joinFrom(
  message: In.JoinGroupRequest,
  clientHost: string,
): Omit<JoinGroup, "unique"> {
  return {
    groupId: message.groupId,
    memberId: message.memberId,
    groupInstanceId: message.groupInstanceId || null,
    clientId: message.clientId,
    clientHost,
    sessionTimeoutMs: message.sessionTimeoutMs,
    rebalanceTimeoutMs: message.rebalanceTimeoutMs,
    protocolType: message.protocolType,
    // The group stores these bytes, and a view would keep the whole message in memory.
    protocols: message.protocols.map(({ name, metadata }) => ({
      name,
      metadata: metadata.slice(),
    })),
    requireKnownMemberId: true,
    canSkipAssignment: true,
  };
}

export function syncFrom(message: In.SyncGroupRequest): SyncGroup {
  return {
    protocolType: message.protocolType || null,
    protocolName: message.protocolName || null,
    // The group stores these bytes too, so they are copied.
    assignments: message.assignments.map(({ memberId, assignment }) => ({
      memberId,
      assignment: assignment.slice(),
    })),
    ...identity(message),
  };
}

export const heartbeatFrom = identity;

export function leaveFrom(message: In.LeaveGroupRequest): LeaveGroup {
  return {
    groupId: message.groupId,
    members: message.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId || null,
    })),
  };
}

export function leaveMessage(result: LeaveGroupResult): Out.LeaveGroupResponse {
  return { members: result.members.map((one) => ({ ...one, error: errorMessage(one.error) })) };
}

export function commitFrom(message: In.OffsetCommitRequest): OffsetCommit {
  return {
    offsets: message.offsets.map((one) => ({
      topic: one.topic,
      partition: one.partition,
      offset: one.offset,
      leaderEpoch: one.leaderEpoch,
      metadata: one.metadata,
      retentionMs: NONE,
      topicId: one.topicId || undefined,
      replaces: one.replaces ?? undefined,
    })),
    ...identity(message),
  };
}

export function partitionsMessage({ partitions }: PartitionsResult): Out.OffsetCommitResponse {
  return {
    partitions: partitions.map(({ topic, partition, error }) => ({
      topic,
      partition,
      error: errorMessage(error),
    })),
  };
}

export function fetchFrom({
  groupId,
  partitions,
  requireStable,
}: In.OffsetFetchRequest): OffsetFetch {
  return { groupId, partitions: partitions.length === 0 ? null : partitions, requireStable };
}

export function fetchMessage({
  hasHiddenTopics,
  partitions,
  topics,
}: OffsetFetchResult): Out.OffsetFetchResponse {
  return {
    hasHiddenTopics,
    topics,
    partitions: partitions.map((one) => ({
      ...one,
      // Kafka clients may commit negative offsets, and all of them mean that nothing is committed.
      ...(one.offset < 0 ? { offset: NONE, leaderEpoch: NONE, commitTimestampMs: NONE } : {}),
      error: errorMessage(one.error),
    })),
  };
}

export function describedMessage(
  group: DescribedGroup,
  coordinator: Out.LeaderHint | null,
): Out.DescribedGroup {
  return { type: "classic", coordinator, ...group, error: errorMessage(group.error) };
}
