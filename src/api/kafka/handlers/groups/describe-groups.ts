/** DescribeGroups. */
import { EMPTY_BYTES } from "../../../../core/base/bytes.ts";
import type { DescribedGroup } from "../../../../core/group/calls.ts";
import { REFUSED } from "../../../../core/group/calls.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { withFewRepeats } from "../common/admin-requests.ts";
import { authorizedOperations, NOT_ASKED } from "../common/authorized-operations.ts";
import { TOO_MANY_GROUPS } from "../common/described-groups.ts";

/** KIP-1043: from this version an unknown group is an error instead of a Dead group. */
const UNKNOWN_IS_ERROR = 6;

type Described = ResponseInputs["DescribeGroups"]["groups"][number];

export async function describeGroups(
  { groups, includeAuthorizedOperations }: Requests["DescribeGroups"],
  { broker, ports, version }: RequestContext,
): Promise<ResponseInputs["DescribeGroups"]> {
  const asked = withFewRepeats(groups, (groupId) => groupId);
  const operationsOf = ({ error, groupId }: DescribedGroup): number =>
    includeAuthorizedOperations && error?.code !== "GROUP_AUTHORIZATION_FAILED"
      ? authorizedOperations(broker, "group", groupId)
      : NOT_ASKED;
  const tell = (group: DescribedGroup): Described => ({
    ...describe(group, version),
    authorizedOperations: operationsOf(group),
  });
  const now = asked.slice(0, LIMITS.kafkaDescribedGroupsCount);
  const described = await inTurns(ports, now, async (piece) =>
    (await broker.describeGroups(piece)).map(tell),
  );
  // Describing hundreds of thousands of groups could exhaust memory. Kafka's Admin client retries
  // the rest.
  const later = tell(REFUSED.describe(TOO_MANY_GROUPS));
  const rest = asked.slice(now.length).map((groupId) => ({ ...later, groupId }));
  return { groups: [...described, ...rest] };
}

function describe(group: DescribedGroup, version: number): Described {
  const { error, groupId, members, protocolName, protocolType, state } = group;
  const unknown = error?.code === "GROUP_ID_NOT_FOUND";
  // Kafka names the protocol only together with the members' metadata and assignments for it.
  const isStable = state === "Stable";
  return {
    errorCode: unknown && version < UNKNOWN_IS_ERROR ? 0 : errorNumber(error),
    errorMessage: error?.message ?? null,
    groupId,
    // The state of a group on another coordinator is unknown, and must not read as Dead.
    groupState: error === undefined || unknown ? state : "",
    protocolType,
    protocolData: isStable ? protocolName : "",
    members: members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: isStable ? member.metadata : EMPTY_BYTES,
      memberAssignment: member.assignment,
    })),
  };
}
