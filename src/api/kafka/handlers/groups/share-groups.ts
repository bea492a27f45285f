/** ShareGroupHeartbeat and ShareGroupDescribe (KIP-932). */
import type { Handler } from "../../handler.ts";
import { describedAssignment, describeEach } from "../common/described-groups.ts";
import { clientOf, heartbeatResponse } from "../common/heartbeats.ts";

export const shareGroupHeartbeat: Handler<"ShareGroupHeartbeat"> = async (request, { broker }) =>
  heartbeatResponse(await broker.shareGroupHeartbeat({ ...request, ...clientOf(broker.caller) }));

export const shareGroupDescribe: Handler<"ShareGroupDescribe"> = (request, context) =>
  describeEach(
    request,
    context,
    (groupIds) => context.broker.shareGroupDescribe(groupIds),
    (member) => ({ ...member, assignment: describedAssignment(member.assignment) }),
  );
