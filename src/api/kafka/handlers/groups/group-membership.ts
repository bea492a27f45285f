/** JoinGroup, SyncGroup, Heartbeat and LeaveGroup. Kafka and gRPC clients can share a group. */
import type { JoinGroup, JoinGroupResult, JoinProtocol } from "../../../../core/group/calls.ts";
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";

/** KIP-394: from this version a new member first gets its id, then joins with it. */
const KNOWN_MEMBERS = 4;
/** The first version in which the protocol name may be null. */
const NULL_PROTOCOL = 7;
/** KIP-814 */
const SKIPS_ASSIGNMENT = 9;
/** KIP-559: from this version SyncGroup names the protocol. */
const NAMES_PROTOCOL = 5;
/** The first version in which several members can leave at once. */
const MANY_LEAVE = 3;

/** How long a member waits for a coordinator that is still loading, and how often it retries. */
const LOADING_WAIT_MS = 3_000;
const LOADING_RETRY_MS = 20;

/**
 * Waits for a loading coordinator, which is usually quick. On COORDINATOR_LOAD_IN_PROGRESS,
 * kafka-go leaves its group and rejoins only after five seconds.
 */
async function joinOnceLoaded(
  join: Omit<JoinGroup, "unique">,
  { broker, connection, ports }: RequestContext,
): Promise<JoinGroupResult> {
  const { clock, timers } = ports;
  const endMs = clock.monotonicMs() + LOADING_WAIT_MS;
  for (;;) {
    const joined = await broker.joinGroup(join);
    if (joined.error?.code !== "COORDINATOR_LOAD_IN_PROGRESS") return joined;
    if (clock.monotonicMs() >= endMs) return joined;
    await timers.sleep(LOADING_RETRY_MS);
    // Joining a disconnected client would make the group wait for it.
    if (connection.closed) return joined;
  }
}

export async function joinGroup(
  request: Requests["JoinGroup"],
  context: RequestContext,
): Promise<ResponseInputs["JoinGroup"]> {
  const { broker, version } = context;
  const { clientAddress, clientId } = broker.caller;
  const { rebalanceTimeoutMs, sessionTimeoutMs } = request;
  const join: Omit<JoinGroup, "unique"> = {
    groupId: request.groupId,
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    clientId,
    // The format of Java's InetAddress, which Kafka's tools show.
    clientHost: `/${clientAddress}`,
    sessionTimeoutMs,
    // Version 0 has no rebalance timeout, and later ones may leave it unset. An invalid session timeout
    // has its own error.
    rebalanceTimeoutMs: rebalanceTimeoutMs > 0 ? rebalanceTimeoutMs : Math.max(1, sessionTimeoutMs),
    protocolType: request.protocolType,
    protocols: distinctProtocols(request.protocols),
    requireKnownMemberId: version >= KNOWN_MEMBERS,
    canSkipAssignment: version >= SKIPS_ASSIGNMENT,
  };
  context.onWaiting();
  const { error, protocolName, ...joined } = await joinOnceLoaded(join, context);
  return {
    ...joined,
    errorCode: errorNumber(error),
    protocolName: version < NULL_PROTOCOL ? (protocolName ?? "") : protocolName,
  };
}

/** Kafka accepts an assignor that is configured twice, and uses the first. */
function distinctProtocols(protocols: readonly JoinProtocol[]): readonly JoinProtocol[] {
  const distinct = new Map<string, JoinProtocol>();
  for (const { name, metadata } of protocols) {
    if (!distinct.has(name)) distinct.set(name, { name, metadata: copy(metadata) });
  }
  return [...distinct.values()];
}

export async function syncGroup(
  request: Requests["SyncGroup"],
  { broker, onWaiting, version }: RequestContext,
): Promise<ResponseInputs["SyncGroup"]> {
  const { protocolName, protocolType } = request;
  if (version >= NAMES_PROTOCOL && (protocolType === null || protocolName === null)) {
    return {
      errorCode: errorNumber({ code: "INCONSISTENT_GROUP_PROTOCOL" }),
      assignment: new Uint8Array(0),
    };
  }
  const syncing = broker.syncGroup({
    groupId: request.groupId,
    generationId: request.generationId,
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    protocolType,
    protocolName,
    assignments: request.assignments.map(({ memberId, assignment }) => ({
      memberId,
      assignment: copy(assignment),
    })),
  });
  onWaiting();
  const { error, ...synced } = await syncing;
  // Java and Python clients treat a loading coordinator as fatal here. As with Kafka, they are made
  // to rejoin, and the join waits for the load.
  const loading = error?.code === "COORDINATOR_LOAD_IN_PROGRESS";
  return { ...synced, errorCode: errorNumber(loading ? "REBALANCE_IN_PROGRESS" : error) };
}

export async function heartbeat(
  { groupId, generationId, memberId, groupInstanceId }: Requests["Heartbeat"],
  { broker }: RequestContext,
): Promise<ResponseInputs["Heartbeat"]> {
  const { error } = await broker.heartbeat({ groupId, generationId, memberId, groupInstanceId });
  // Clients treat this error as fatal here too. No session expires during a load, so the heartbeat
  // succeeds.
  const loading = error?.code === "COORDINATOR_LOAD_IN_PROGRESS";
  return { errorCode: loading ? 0 : errorNumber(error) };
}

export async function leaveGroup(
  request: Requests["LeaveGroup"],
  { broker, version }: RequestContext,
): Promise<ResponseInputs["LeaveGroup"]> {
  const { groupId, memberId } = request;
  const alone = version < MANY_LEAVE;
  const members = alone
    ? [{ memberId, groupInstanceId: null }]
    : request.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
      }));
  const result = await broker.leaveGroup({ groupId, members });
  const error = result.error ?? (alone ? result.members[0]?.error : undefined);
  return {
    errorCode: errorNumber(error),
    members: result.members.map((member) => ({ ...member, errorCode: errorNumber(member.error) })),
  };
}

/** The group stores these bytes, and a view would keep the whole frame in memory. */
function copy(bytes: Uint8Array): Uint8Array {
  return bytes.slice();
}
