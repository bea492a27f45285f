/** Decides whether a group accepts a member's request. Nothing here changes the group. */
import { LIMITS } from "../../model/limits.ts";
import type { GroupError, JoinGroup, JoinProtocol, SyncGroup } from "../calls.ts";
import { deadGroup } from "../errors.ts";
import { type Group, identityBytes, type Member } from "./group.ts";

export interface MembershipConfig {
  /** `group.initial.rebalance.delay.ms` */
  readonly initialRebalanceDelayMs: number;
  /** `group.min.session.timeout.ms` and max */
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  /** `group.max.size` */
  readonly maxSize: number;
}

/** A member id starts with the client or instance id, cut to this length to fit a record. */
const ID_PREFIX_CHARACTERS = 10_000;

export function sessionRefusal(
  config: MembershipConfig,
  { sessionTimeoutMs }: JoinGroup,
): GroupError | undefined {
  const { minSessionTimeoutMs: least, maxSessionTimeoutMs: most } = config;
  if (sessionTimeoutMs < least || sessionTimeoutMs > most) {
    return {
      code: "INVALID_SESSION_TIMEOUT",
      message: `session.timeout.ms is ${sessionTimeoutMs}; this broker allows ${least} to ${most}`,
      field: "session.timeout.ms",
    };
  }
  return undefined;
}

export function joinRefusal(
  config: MembershipConfig,
  group: Group,
  request: JoinGroup,
): GroupError | undefined {
  const { maxSize } = config;
  const invalid = sessionRefusal(config, request);
  if (invalid !== undefined) return invalid;
  if (group.state === "Dead") return deadGroup(group.id);
  // A returning static member reuses its own slot.
  const { groupInstanceId } = request;
  const instance = groupInstanceId === null ? undefined : group.memberOf(groupInstanceId);
  const present = group.members.get(request.memberId) ?? instance;
  if (!hasCapacity(group, present, maxSize)) {
    const code = "GROUP_MAX_SIZE_REACHED";
    return { code, message: `group ${group.id} is full: group.max.size is ${maxSize}` };
  }
  if (present === undefined) {
    const own = identityBytes({
      ...request,
      id: memberIdOf(request),
      instanceId: request.groupInstanceId,
    });
    const bytes = group.identitiesBytes + own;
    if (bytes > LIMITS.groupIdentitiesBytes) {
      const code = "GROUP_MAX_SIZE_REACHED";
      const message = `group ${group.id} is full: the ids of its members would have ${bytes} bytes in total; the limit is ${LIMITS.groupIdentitiesBytes}`;
      return { code, message, field: "client.id" };
    }
  }
  // The new metadata replaces the member's old metadata. A join that adds no bytes always passes.
  const before = present === undefined ? 0 : metadataBytes(present.protocols);
  const bytes = group.metadataBytes - before + metadataBytes(request.protocols);
  if (bytes > LIMITS.groupMetadataBytes && bytes > group.metadataBytes) {
    const code = "LIMIT_EXCEEDED";
    const message = `the subscriptions of group ${group.id} would have ${bytes} bytes in total; the limit is ${LIMITS.groupMetadataBytes}`;
    return { code, message, field: "protocols" };
  }
  if (group.supports(request.protocolType, request.protocols)) return undefined;
  return {
    code: "INCONSISTENT_GROUP_PROTOCOL",
    message:
      group.members.size === 0
        ? "protocol type and protocols must not be empty"
        : `group ${group.id} is of type ${group.protocolType}, and its members have none of the protocols ${request.protocols.map(({ name }) => name).join(", ")} of type ${request.protocolType} in common`,
    field: "protocols",
  };
}

/** If the limit was lowered below the group's size, the members that rejoin last are refused. */
function hasCapacity(group: Group, member: Member | undefined, maxSize: number): boolean {
  switch (group.state) {
    case "PreparingRebalance":
      return member?.joinToken !== undefined || group.joiningCount < maxSize;
    case "CompletingRebalance":
    case "Stable":
      return member !== undefined || group.members.size < maxSize;
    default:
      return true;
  }
}

export function memberRefusal(
  group: Group,
  request: {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly generationId: number;
  },
): GroupError | undefined {
  if (group.state === "Dead") return deadGroup(group.id);
  const error = group.refusal(request.memberId, request.groupInstanceId);
  if (error !== undefined || request.generationId === group.generation) return error;
  return {
    code: "ILLEGAL_GENERATION",
    message: `group ${group.id} is in generation ${group.generation}, but the request has ${request.generationId}`,
    field: "generation.id",
  };
}

export function protocolRefusal(group: Group, request: SyncGroup): GroupError | undefined {
  const { protocolType, protocolName } = request;
  if (
    (protocolType === null || protocolType === group.protocolType) &&
    (protocolName === null || group.protocolName === null || protocolName === group.protocolName)
  ) {
    return undefined;
  }
  return {
    code: "INCONSISTENT_GROUP_PROTOCOL",
    message: `group ${group.id} uses ${group.protocolType}/${group.protocolName}, but the request has ${protocolType}/${protocolName}`,
    field: "protocol",
  };
}

/** Returns the member's id, or a new one if it has none. */
export function memberIdOf({ clientId, groupInstanceId, memberId, unique }: JoinGroup): string {
  if (memberId !== "") return memberId;
  const prefix = (groupInstanceId ?? clientId).slice(0, ID_PREFIX_CHARACTERS);
  // Half a surrogate pair would not survive UTF-8, and the member would come back with another id.
  return `${prefix.replace(/[\ud800-\udbff]$/, "")}-${unique}`;
}

function metadataBytes(protocols: readonly JoinProtocol[]): number {
  let bytes = 0;
  for (const { metadata } of protocols) bytes += metadata.length;
  return bytes;
}
