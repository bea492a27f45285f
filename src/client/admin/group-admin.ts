/** Consumer group administration: the requests that `Admin` sends to coordinators. */

import type { AnyGroupState, GroupType } from "../../core/group/calls.ts";
import {
  CONSUMER_PROTOCOL_TYPE,
  decodeAssignment,
  subscribedTopics,
} from "../../core/group/classic/consumer-protocol.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, type LeaderEpoch, NONE, type Offset } from "../../core/model/ids.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { QUICK_ATTEMPT_MS, UNKNOWN_TOPIC_MS } from "../cluster/leader-calls.ts";
import type {
  AssignedTopicMessage,
  DescribedGroupMessage,
  DescribedMemberMessage,
  OffsetFetchRequest,
  OffsetFetchResponse,
  PartitionResultMessage,
} from "../cluster/messages.ts";
import type { CallOptions, Connection } from "../cluster/transport.ts";
import type { TopicPartition } from "../consumer/types.ts";
import { errorFrom, throwIf } from "../errors.ts";
import { callCoordinators, type GroupResult } from "./coordinator-calls.ts";

/** Only consumer groups (KIP-848) have the states Assigning and Reconciling. */
export type GroupState = AnyGroupState;
export type { GroupType };

/** Where a member of a consumer or share group stands on its way to the target assignment. */
export interface MemberReconciliation {
  /** A consumer group has classic members during a migration. */
  readonly protocol: GroupType;
  /** The member is up to date when this equals the group's `assignmentEpoch`. -2: a static member has left. */
  readonly memberEpoch: number;
  /** The RE2 pattern that the member subscribes to, if any. */
  readonly pattern: string | null;
  readonly targetAssignment: readonly TopicPartition[];
  /** Partitions that the member must give up and still owns. They are not in `assignment`. */
  readonly revoking: readonly TopicPartition[];
}

/** The fields of `MemberReconciliation` are absent in a classic group. */
export interface GroupMemberDescription extends Partial<MemberReconciliation> {
  readonly memberId: string;
  /** Null unless the member is static. */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  /** 0 in consumer and share groups, where it is a setting of the group. */
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /**
   * The subscribed topics. Empty until a protocol is chosen, and for a member that is not a
   * consumer.
   */
  readonly topics: readonly string[];
  /** In a classic group, empty unless the group is Stable and the member is a consumer. */
  readonly assignment: readonly TopicPartition[];
  /**
   * "join": the member waits for the others to join. "sync": it waits for its assignment. Otherwise
   * null.
   */
  readonly waitsFor: "join" | "sync" | null;
}

export interface GroupDescription {
  readonly groupId: string;
  readonly type: GroupType;
  readonly state: GroupState;
  readonly protocolType: string;
  /** The assignor; "" while none is chosen. */
  readonly protocol: string;
  /** In a consumer or share group, the group epoch. */
  readonly generationId: number;
  /** The group epoch that the target assignment was computed for. Absent in a classic group. */
  readonly assignmentEpoch?: number;
  /** The leader's member id; empty if there is no leader. */
  readonly leader: string;
  /** When the group entered its state, in ms since the Unix epoch; -1 if unknown. */
  readonly stateTimestampMs: number;
  /** The broker that coordinates the group. */
  readonly coordinator: BrokerId;
  readonly members: readonly GroupMemberDescription[];
}

export interface GroupOffset extends TopicPartition {
  /** The next offset to consume; -1 if none is committed. */
  readonly offset: Offset;
  /** Leader epoch of the last consumed record; -1 if unknown. */
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
  /** In ms since the Unix epoch; -1 if no offset is committed. */
  readonly commitTimestampMs: number;
  /** Set if it was moved back because an unclean election or a recovery removed the records from here on. */
  readonly isMovedBack?: boolean;
}

export interface GroupOffsetChange extends TopicPartition {
  readonly offset: Offset;
  /** Leader epoch of the last consumed record. Default -1 (unknown). */
  readonly leaderEpoch?: LeaderEpoch | undefined;
  /** At most `offset.metadata.max.bytes`. Default "". */
  readonly metadata?: string | undefined;
  /** The commit fails with INVALID_UPDATE_VERSION unless the group has this, as `listGroupOffsets` returned it. */
  readonly replaces?: { readonly offset: Offset; readonly metadata: string } | undefined;
}

/**
 * Timeout of one attempt that waits for the in-sync replicas. The broker's own timeout is shorter.
 */
export const COMMIT_ATTEMPT_MS = 10_000;

/** Describes groups in the order of `groupIds`. Rejects with GROUP_ID_NOT_FOUND. */
export async function describeGroups(
  cluster: ClusterClient,
  groupIds: readonly string[],
  options: CallOptions,
): Promise<readonly GroupDescription[]> {
  const answers = await callCoordinators(
    cluster,
    {
      groupIds,
      attemptMs: QUICK_ATTEMPT_MS,
      send: async (connection, some, call, coordinator) => {
        const groups = await describedBy(connection, some, call);
        return groups.map((group) => ({
          groupId: group.groupId,
          error: group.error,
          described: describedGroup(group, coordinator),
        }));
      },
    },
    options,
  );
  return answers.map(({ described }) => described);
}

/** A few large groups can exceed the message size limit. The request is then split in half. */
async function describedBy(
  connection: Connection,
  groupIds: readonly string[],
  options: CallOptions,
): Promise<readonly DescribedGroupMessage[]> {
  try {
    return (await connection.call("DescribeGroups", { groupIds }, options)).groups;
  } catch (thrown) {
    if (groupIds.length === 1 || toOttlaError(thrown).code !== "LIMIT_EXCEEDED") throw thrown;
    const middle = groupIds.length >> 1;
    const first = await describedBy(connection, groupIds.slice(0, middle), options);
    return [...first, ...(await describedBy(connection, groupIds.slice(middle), options))];
  }
}

export async function listGroupOffsets(
  cluster: ClusterClient,
  groupId: string,
  partitions: readonly TopicPartition[],
  options: CallOptions,
  requireStable = false,
): Promise<readonly GroupOffset[]> {
  const request = { groupId, partitions: partitions.map(named), requireStable };
  return (await fetchGroupOffsets(cluster, request, options)).map(
    ({ commitTimestampMs, isMovedBack, leaderEpoch, metadata, offset, partition, topic }) => ({
      ...(isMovedBack && { isMovedBack }),
      topic,
      partition,
      offset,
      leaderEpoch,
      metadata,
      commitTimestampMs,
    }),
  );
}

export async function fetchGroupOffsets(
  cluster: ClusterClient,
  request: OffsetFetchRequest,
  options: CallOptions,
): Promise<OffsetFetchResponse["partitions"]> {
  const { groupId } = request;
  const answer = await callOne(cluster, groupId, QUICK_ATTEMPT_MS, options, (connection, call) =>
    connection.call("OffsetFetch", request, call),
  );
  throwPartition(answer.partitions);
  return answer.partitions;
}

export async function alterGroupOffsets(
  cluster: ClusterClient,
  groupId: string,
  changes: readonly GroupOffsetChange[],
  options: CallOptions,
): Promise<void> {
  if (changes.length === 0) return;
  const offsets = changes.map((change) => ({
    ...named(change),
    offset: change.offset,
    leaderEpoch: change.leaderEpoch ?? NONE,
    metadata: change.metadata ?? "",
    topicId: "",
    replaces: change.replaces,
  }));
  const outside = { generationId: NONE, memberId: "", groupInstanceId: "" };
  await changeOffsets(cluster, groupId, options, (connection, call) =>
    connection.call("OffsetCommit", { groupId, ...outside, offsets }, call),
  ).catch((thrown: unknown) => {
    const error = toOttlaError(thrown);
    // For a commit from outside the group, UNKNOWN_MEMBER_ID means that the group has members.
    if (error.code !== "UNKNOWN_MEMBER_ID") throw error;
    throw new OttlaError("NON_EMPTY_GROUP", error.message, { cause: error, field: "group" });
  });
}

/** Sends a change of offsets, and rejects with the first partition's error. */
export async function changeOffsets(
  cluster: ClusterClient,
  groupId: string,
  options: CallOptions,
  send: (
    connection: Connection,
    options: CallOptions,
  ) => Promise<{ readonly partitions: readonly PartitionResultMessage[] }>,
): Promise<void> {
  const startMs = cluster.nowMs();
  const { partitions } = await callOne(
    cluster,
    groupId,
    COMMIT_ATTEMPT_MS,
    options,
    async (connection, call) => {
      const answer = await send(connection, call);
      const refused = answer.partitions.find(({ error }) => error !== null);
      // The coordinator may not know yet about a topic that was just created.
      const fresh = cluster.nowMs() - startMs < UNKNOWN_TOPIC_MS;
      if (refused?.error?.code !== "UNKNOWN_TOPIC_OR_PARTITION" || !fresh) return answer;
      throw errorFrom(refused.error);
    },
  );
  throwPartition(partitions);
}

export async function deleteGroupOffsets(
  cluster: ClusterClient,
  groupId: string,
  partitions: readonly TopicPartition[],
  options: CallOptions,
): Promise<void> {
  if (partitions.length === 0) return;
  const request = { groupId, partitions: partitions.map(named) };
  const [answer] = await callCoordinators<DeletedOffsets>(
    cluster,
    {
      groupIds: [groupId],
      attemptMs: COMMIT_ATTEMPT_MS,
      send: async (connection, _, call) => {
        const { error, partitions: results } = await connection.call(
          "DeleteOffsets",
          request,
          call,
        );
        return [{ groupId, error, partitions: results }];
      },
      settle: (id, error, earlier) => {
        const gone = goneAlready(id, error, earlier);
        return gone === undefined ? undefined : { ...gone, partitions: [] };
      },
    },
    options,
  );
  throwPartition(answer?.partitions ?? []);
}

interface DeletedOffsets extends GroupResult {
  readonly partitions: readonly PartitionResultMessage[];
}

/**
 * Treats a missing group as success if an earlier attempt may have deleted it and lost its
 * response.
 */
export function goneAlready(
  groupId: string,
  { code }: OttlaError,
  { unknown }: { readonly unknown: boolean },
): GroupResult | undefined {
  return code === "GROUP_ID_NOT_FOUND" && unknown ? { groupId, error: null } : undefined;
}

/** Sends a call about one group that reports its errors as the gRPC status. */
export async function callOne<Answer>(
  cluster: ClusterClient,
  groupId: string,
  attemptMs: number,
  options: CallOptions,
  send: (connection: Connection, options: CallOptions) => Promise<Answer>,
): Promise<Answer> {
  const [result] = await callCoordinators(
    cluster,
    {
      groupIds: [groupId],
      attemptMs,
      send: async (connection, _, call) => [
        { groupId, error: null, answer: await send(connection, call) },
      ],
    },
    options,
  );
  return (result as NonNullable<typeof result>).answer;
}

export function throwPartition(results: readonly PartitionResultMessage[]): void {
  for (const { error, partition, topic } of results) {
    throwIf(error, error?.message.includes(topic) === true ? "" : `${topic}-${partition}: `);
  }
}

function named({ partition, topic }: TopicPartition): TopicPartition {
  return { topic, partition };
}

function describedGroup(group: DescribedGroupMessage, coordinator: BrokerId): GroupDescription {
  const { generationId, groupId, leader, protocolName, protocolType, stateTimestampMs } = group;
  const type = group.type as GroupType;
  const isClassic = type === "classic";
  const isConsumer = !isClassic || protocolType === CONSUMER_PROTOCOL_TYPE;
  return {
    groupId,
    type,
    state: group.state as GroupState,
    protocolType,
    protocol: protocolName,
    generationId,
    ...(!isClassic && { assignmentEpoch: group.assignmentEpoch }),
    leader,
    stateTimestampMs,
    coordinator,
    members: group.members.map((member) => ({
      ...describedMember(member, isConsumer),
      ...(!isClassic && reconciliationOf(member)),
    })),
  };
}

function reconciliationOf(member: DescribedMemberMessage): MemberReconciliation {
  const flat = (topics: readonly AssignedTopicMessage[]) =>
    topics.flatMap(({ partitions, topic }) =>
      partitions.map((partition) => ({ topic, partition })),
    );
  return {
    protocol: member.protocol as GroupType,
    memberEpoch: member.memberEpoch,
    pattern: member.topicRegex || null,
    targetAssignment: flat(member.target),
    revoking: flat(member.revoking),
  };
}

function describedMember(
  member: DescribedMemberMessage,
  isConsumer: boolean,
): GroupMemberDescription {
  const { assignment, clientHost, clientId, groupInstanceId, memberId, metadata, waitsFor } =
    member;
  const { rebalanceTimeoutMs, sessionTimeoutMs } = member;
  return {
    memberId,
    groupInstanceId: groupInstanceId === "" ? null : groupInstanceId,
    clientId,
    host: clientHost,
    sessionTimeoutMs,
    rebalanceTimeoutMs,
    topics: isConsumer ? (subscribedTopics(metadata) ?? []) : [],
    assignment: isConsumer ? assignedPartitions(assignment) : [],
    waitsFor: waitsFor === "join" || waitsFor === "sync" ? waitsFor : null,
  };
}

/** Assignments are opaque to the broker. Bytes in another format count as no partitions. */
function assignedPartitions(assignment: Uint8Array): readonly TopicPartition[] {
  try {
    return decodeAssignment(assignment).partitions.flatMap(({ partitions, topic }) =>
      partitions.map((partition) => ({ topic, partition })),
    );
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "INVALID_REQUEST") throw thrown;
    return [];
  }
}
