/** Converts the calls of consumer groups (KIP-848) and the descriptions of share groups (KIP-932). */

import {
  encodeAssignment,
  encodeSubscription,
} from "../../../core/group/classic/consumer-protocol.ts";
import type {
  ConsumerGroupHeartbeat,
  ConsumerGroupHeartbeatResult,
  DescribedConsumerGroup,
} from "../../../core/group/consumer/calls.ts";
import type { DescribedShareGroup, DescribedShareMember } from "../../../core/group/share/calls.ts";
import { NONE } from "../../../core/model/ids.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { errorMessage } from "../calls/status.ts";

/** Over gRPC every heartbeat is a full one: an empty field is empty, not unchanged. */
export function consumerHeartbeatFrom(
  message: In.ConsumerHeartbeatRequest,
  clientHost: string,
): ConsumerGroupHeartbeat {
  return {
    groupId: message.groupId,
    memberId: message.memberId,
    memberEpoch: message.memberEpoch,
    instanceId: message.groupInstanceId || null,
    rackId: null,
    clientId: message.clientId,
    clientHost,
    rebalanceTimeoutMs: message.rebalanceTimeoutMs,
    subscribedTopicNames: message.topics,
    subscribedTopicRegex: message.topicRegex,
    serverAssignor: message.assignor || null,
    ownedPartitions: message.owned.map(({ partitions, topicId }) => ({ topicId, partitions })),
  };
}

export function consumerHeartbeatMessage(
  result: ConsumerGroupHeartbeatResult,
): Out.ConsumerHeartbeatResponse {
  return {
    memberId: result.memberId,
    memberEpoch: result.memberEpoch,
    heartbeatIntervalMs: result.heartbeatIntervalMs,
    assignment: result.assignment,
    pending: result.isPending,
  };
}

export function consumerGroupMessage(group: DescribedConsumerGroup): Out.DescribedGroup {
  return {
    ...groupMessage(group, "consumer"),
    stateTimestampMs: group.assignedAtMs || NONE,
    members: group.members.map((member) => ({
      ...memberMessage(member),
      groupInstanceId: member.instanceId,
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      topicRegex: member.subscribedTopicRegex,
      target: member.targetAssignment,
      revoking: member.revoking,
      protocol: member.memberType,
    })),
  };
}

export function shareGroupMessage(group: DescribedShareGroup): Out.DescribedGroup {
  return {
    ...groupMessage(group, "share"),
    members: group.members.map((member) => ({
      ...memberMessage(member),
      target: member.assignment,
      protocol: "share",
    })),
  };
}

function groupMessage(
  group: DescribedConsumerGroup | DescribedShareGroup,
  type: "consumer" | "share",
): Out.DescribedGroup {
  return {
    groupId: group.groupId,
    error: errorMessage(group.error),
    type,
    state: group.state,
    protocolType: type,
    protocolName: group.assignorName,
    generationId: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    stateTimestampMs: NONE,
  };
}

/** Uses the classic protocol's formats, so that older clients can describe a migrated group. */
function memberMessage(member: DescribedShareMember): Out.DescribedMember {
  const { assignment, clientHost, clientId, memberEpoch, memberId, rackId } = member;
  return {
    memberId,
    memberEpoch,
    clientId,
    clientHost,
    metadata: encodeSubscription({
      topics: member.subscribedTopicNames,
      userData: null,
      ownedPartitions: [],
      generationId: memberEpoch,
      rackId,
    }),
    assignment: encodeAssignment({ partitions: assignment, userData: null }),
  };
}
