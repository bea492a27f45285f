/** Membership in share groups: the unary method of the Queues service. */

import { OttlaError } from "../../../core/model/errors.ts";
import { ottla } from "../../../gen/ottla.js";
import { checkCount, checkName } from "../calls/checks.ts";
import { type AdminCall, method } from "../calls/method.ts";

const { v1 } = ottla;

/** Keyed by the method names of `ottla.v1.Queues`. */
export const QUEUE_METHODS = {
  ShareGroupHeartbeat: method(
    v1.ShareGroupHeartbeatRequest,
    v1.ShareGroupHeartbeatResponse,
    heartbeat,
  ),
} as const;

async function heartbeat(
  request: ottla.v1.ShareGroupHeartbeatRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.ShareGroupHeartbeatResponse.$Properties> {
  const topics = checkCount("topics", request.topics).map((topic) => checkName("topics", topic));
  const {
    assignment,
    error,
    heartbeatIntervalMs,
    memberEpoch,
    problems = [],
  } = await broker.shareGroupHeartbeat({
    groupId: request.groupId ?? "",
    memberId: request.memberId ?? "",
    memberEpoch: request.memberEpoch ?? 0,
    rackId: null,
    isRateLimited: request.rateLimited === true,
    clientId: broker.caller.clientId,
    clientHost: broker.caller.clientAddress,
    subscribedTopicNames: topics.length === 0 ? null : topics,
  });
  if (error !== undefined) throw new OttlaError(error.code, error.message);
  const assigned = assignment?.map((each) => ({ ...each, partitions: [...each.partitions] }));
  return {
    problems: [...problems],
    memberEpoch,
    heartbeatIntervalMs,
    assignment: assigned ? { topics: assigned } : null,
  };
}
