/** The requests and results of the consumer group protocol (KIP-848), shared by all listeners. */
import { NONE, type PartitionIndex, type TopicId } from "../../model/ids.ts";
import type { GroupError } from "../calls.ts";

export type ConsumerGroupState = "Empty" | "Assigning" | "Reconciling" | "Stable" | "Dead";

/** The member epoch of a heartbeat that joins the group. */
export const JOIN_EPOCH = 0;
/** The member epoch of a heartbeat that leaves the group. */
export const LEAVE_EPOCH = -1;
/** The member epoch of a static member that leaves and keeps its partitions for its return. */
export const STATIC_LEAVE_EPOCH = -2;

export interface TopicIdPartitions {
  readonly topicId: TopicId;
  readonly partitions: readonly PartitionIndex[];
}

export interface NamedTopicPartitions extends TopicIdPartitions {
  readonly topic: string;
}

/** A field that is null, or -1, has not changed since the member's last heartbeat. */
export interface ConsumerGroupHeartbeat {
  readonly groupId: string;
  /** Chosen by the client. A join with "" gets an id from the coordinator. */
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly subscribedTopicNames: readonly string[] | null;
  /** An RE2 pattern that must match a topic's whole name. "" removes the pattern. */
  readonly subscribedTopicRegex: string | null;
  readonly serverAssignor: string | null;
  /** The partitions that the member owns. A join must send an empty list. */
  readonly ownedPartitions: readonly TopicIdPartitions[] | null;
  /** The member gets the group's heartbeat interval even during a handover. */
  readonly hasFixedInterval?: boolean;
  /** Set by the ACL check: a pattern matches only topics that the caller may describe. */
  readonly mayDescribe?: ((topic: string) => boolean) | undefined;
}

export interface ConsumerGroupHeartbeatResult {
  readonly error: GroupError | undefined;
  /** Null with an error. */
  readonly memberId: string | null;
  readonly memberEpoch: number;
  /** When to send the next heartbeat. It is shorter while the member waits for partitions. */
  readonly heartbeatIntervalMs: number;
  /**
   * All partitions that the member may own, or null if they have not changed. A full request, which
   * has the rebalance timeout, a subscription and the owned partitions, always gets them. Deleted
   * topics are left out.
   */
  readonly assignment: readonly NamedTopicPartitions[] | null;
  /** The member does not have its whole target yet, or the target is out of date. */
  readonly isPending?: boolean;
}

export interface DescribedConsumerGroup {
  /** When the target assignment was computed, in ms since 1970. */
  readonly assignedAtMs?: number;
  /** GROUP_ID_NOT_FOUND also for a group of another type. */
  readonly error: GroupError | undefined;
  readonly groupId: string;
  readonly state: ConsumerGroupState;
  readonly groupEpoch: number;
  readonly assignmentEpoch: number;
  readonly assignorName: string;
  readonly members: readonly DescribedConsumerMember[];
}

export interface DescribedConsumerMember {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  /** `STATIC_LEAVE_EPOCH` while a static member is away. */
  readonly memberEpoch: number;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly subscribedTopicNames: readonly string[];
  readonly subscribedTopicRegex: string | null;
  readonly assignment: readonly NamedTopicPartitions[];
  readonly targetAssignment: readonly NamedTopicPartitions[];
  /** Partitions that the member was told to give up and still owns. */
  readonly revoking: readonly NamedTopicPartitions[];
  /** The protocol that the member speaks. A group has both during a migration. */
  readonly memberType: "classic" | "consumer";
}

export function refusedHeartbeat(error: GroupError): ConsumerGroupHeartbeatResult {
  return { error, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null };
}

export function refusedDescription(error: GroupError, groupId: string): DescribedConsumerGroup {
  const epochs = { groupEpoch: NONE, assignmentEpoch: NONE };
  return { error, groupId, state: "Dead", ...epochs, assignorName: "", members: [] };
}
