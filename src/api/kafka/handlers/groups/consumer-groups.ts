/** ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848). */
import { refusedHeartbeat } from "../../../../core/group/consumer/calls.ts";
import type { Handler } from "../../handler.ts";
import { describedAssignment, describeEach } from "../common/described-groups.ts";
import { clientOf, heartbeatResponse } from "../common/heartbeats.ts";

/** KIP-1082: from this version the client chooses its member id. */
const CHOOSES_MEMBER_ID = 1;
const MEMBER_TYPES = { classic: 0, consumer: 1 } as const;

export const consumerGroupHeartbeat: Handler<"ConsumerGroupHeartbeat"> = async (
  { topicPartitions, ...request },
  { broker, version },
) => {
  if (version >= CHOOSES_MEMBER_ID && request.memberId.trim() === "") {
    const message = "member_id is empty; from version 1 the client must choose one";
    const denied = broker.refusal("ConsumerGroupHeartbeat", "read", "group", request.groupId);
    const code = denied === undefined ? "INVALID_REQUEST" : "GROUP_AUTHORIZATION_FAILED";
    return heartbeatResponse(refusedHeartbeat({ code, message: denied?.message ?? message }));
  }
  const heartbeat = { ...request, ...clientOf(broker.caller), ownedPartitions: topicPartitions };
  // librdkafka takes the interval as the timeout of its next heartbeat. When that passes, it closes
  // the connection, and the commits on it fail.
  const result = await broker.consumerGroupHeartbeat({ hasFixedInterval: true, ...heartbeat });
  return heartbeatResponse(result);
};

/** A classic group is GROUP_ID_NOT_FOUND, at which Java's Admin client tries DescribeGroups. */
export const consumerGroupDescribe: Handler<"ConsumerGroupDescribe"> = (request, context) =>
  describeEach(
    request,
    context,
    (groupIds) => context.broker.consumerGroupDescribe(groupIds),
    (member) => ({
      ...member,
      assignment: describedAssignment(member.assignment),
      targetAssignment: describedAssignment(member.targetAssignment),
      memberType: MEMBER_TYPES[member.memberType],
    }),
  );
