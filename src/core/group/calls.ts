/**
 * The group coordinator's requests and results, shared by all listeners. Each call has a token. Its
 * answer carries the same token and may come much later. Errors are returned in `error`, never
 * thrown.
 */

import type { ProposingProducer } from "../coordinator/proposal-queue.ts";
import type { CoordinatorError, Now, Token } from "../coordinator/state-machine.ts";
import type { LeaderEpoch, Offset, PartitionIndex, TopicId } from "../model/ids.ts";
import type { Marker } from "../record/markers.ts";
import type { WideOffset } from "./offsets/wide-offset.ts";

export type { Now, Token };
export type GroupState = "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Stable" | "Dead";
/** Adds the states that only consumer groups (KIP-848) have. */
export type AnyGroupState = GroupState | "Assigning" | "Reconciling";
export const GROUP_STATES = [
  "Empty",
  "PreparingRebalance",
  "CompletingRebalance",
  "Assigning",
  "Reconciling",
  "Stable",
  "Dead",
] as const satisfies readonly AnyGroupState[];
export type GroupType = "classic" | "consumer" | "share";

export type GroupError = CoordinatorError;

export interface JoinGroup {
  readonly groupId: string;
  /** "" if the member has none yet. */
  readonly memberId: string;
  /** Static membership (KIP-345); null none. */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocolType: string;
  /** In order of preference; the metadata is the members' own. */
  readonly protocols: readonly JoinProtocol[];
  /** KIP-394: a dynamic member gets its id first and joins again. False for old API versions. */
  readonly requireKnownMemberId: boolean;
  /** KIP-814: the client can be leader without assigning. False for old API versions. */
  readonly canSkipAssignment: boolean;
  /** A random suffix for a new member's id. The state machine has no source of randomness. */
  readonly unique: string;
}

export interface JoinProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

export interface JoinedMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly metadata: Uint8Array;
}

export interface JoinGroupResult {
  /** MEMBER_ID_REQUIRED comes with the `memberId` to rejoin with. */
  readonly error: GroupError | undefined;
  readonly memberId: string;
  /** -1 with an error. */
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leader: string;
  /** Only for the leader: it assigns. */
  readonly members: readonly JoinedMember[];
  /** The leader keeps the assignment that stands (KIP-814). */
  readonly skipAssignment: boolean;
}

export interface SyncGroup {
  readonly groupId: string;
  readonly generationId: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  /** Checked against the group's if given. */
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  /** From the leader. */
  readonly assignments: readonly MemberAssignment[];
}

export interface MemberAssignment {
  readonly memberId: string;
  readonly assignment: Uint8Array;
}

export interface SyncGroupResult {
  readonly error: GroupError | undefined;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly assignment: Uint8Array;
}

export interface Heartbeat {
  readonly groupId: string;
  readonly generationId: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
}

export interface HeartbeatResult {
  readonly error: GroupError | undefined;
}

export interface LeaveGroup {
  readonly groupId: string;
  readonly members: readonly LeavingMember[];
}

export interface LeavingMember {
  /** "" with an instance id: an administrator removes the static member. */
  readonly memberId: string;
  readonly groupInstanceId: string | null;
}

export interface LeaveGroupResult {
  readonly error: GroupError | undefined;
  readonly members: readonly (LeavingMember & { readonly error: GroupError | undefined })[];
}

export interface OffsetCommit {
  readonly groupId: string;
  /** The member epoch in a consumer group. -1 with an empty `memberId`: from outside the group's protocol. */
  readonly generationId: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly offsets: readonly CommitOffset[];
  /**
   * Set by the Kafka listener: any offset, leader epoch, retention and group id is stored, as in Kafka.
   * kafkajs, for one, commits -1 or -2 after OFFSET_OUT_OF_RANGE.
   */
  readonly acceptsAnyValue?: boolean;
  /**
   * An unknown group is GROUP_ID_NOT_FOUND, and a producer's old member epoch is STALE_MEMBER_EPOCH
   * (KIP-848 and KIP-1319). Otherwise both are ILLEGAL_GENERATION.
   */
  readonly knowsGroupErrors?: boolean;
  /** The request's version predates member epochs, so only classic members may use it. */
  readonly isClassicOnly?: boolean;
  /** Makes this a TxnOffsetCommit: the offsets take effect only if that transaction commits. */
  readonly transaction?: OffsetsTransaction | undefined;
}

export interface OffsetsTransaction extends ProposingProducer {
  readonly transactionalId: string;
  /**
   * With 1, the client has added the group to the transaction (AddOffsetsToTxn). With 2, the commit
   * adds it (KIP-890).
   */
  readonly version: 1 | 2;
}

/** The transaction coordinator's confirmation that it will send a marker to this partition. */
export interface OffsetsPermission {
  readonly coordinatorEpoch: LeaderEpoch;
  /** The producer's last marker before the question was sent. A later one voids the permission. */
  readonly markerSequence: number;
}

export interface OffsetsMarker extends Marker {
  readonly transactionVersion: 1 | 2;
}

export interface CommitOffset extends WideOffset {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** -1 not known. */
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
  /** The minimum retention in ms, sent by old API versions. -1 uses `offsets.retention.minutes`. */
  readonly retentionMs: number;
  /** The topic's id, if known. */
  readonly topicId?: TopicId | undefined;
  /** The commit is refused unless the group has this. The offset -1 stands for none. */
  readonly replaces?: { readonly offset: number; readonly metadata: string } | undefined;
}

export interface PartitionResult {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly error: GroupError | undefined;
}

export interface PartitionsResult {
  readonly error: GroupError | undefined;
  /** In the order of the request. Empty if the whole request failed. */
  readonly partitions: readonly PartitionResult[];
}

export interface OffsetFetch {
  /** Also report when each offset last changed, and the group's topics. */
  readonly withProgress?: boolean;
  readonly groupId: string;
  /** Null: all that the group has committed. */
  readonly partitions:
    | readonly { readonly topic: string; readonly partition: PartitionIndex }[]
    | null;
  /**
   * Return UNSTABLE_OFFSET_COMMIT for an offset that an in-flight commit or an open transaction may
   * replace (KIP-447).
   */
  readonly requireStable: boolean;
  /** With `requireStable`: wait for in-flight commits, and refuse only for open transactions. */
  readonly waitsUntilStable?: boolean;
  /** Checked if the group is a consumer group (KIP-848). Administrators name no member. */
  readonly member?: { readonly memberId: string; readonly memberEpoch: number } | undefined;
  /**
   * Set if a consumer may be asking. With "offsets", a partition that was added after the group began
   * has its log start offset until the first commit. With "times", the consumer decides that itself.
   */
  readonly starts?: "offsets" | "times";
}

export interface FetchedOffset extends PartitionResult, WideOffset {
  /** With "times": the partition's creation time, and the group's beginning. 0 if not stored. */
  readonly createdMs?: number;
  readonly groupBeganMs?: number;
  readonly lastCreatedMs?: number;
  /** Negative: nothing to resume from. It is -1 unless a client has committed another value. */
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
  /** Milliseconds since 1970; -1 without an offset. */
  readonly commitTimestampMs: number;
  /** The id of the topic that the offset was committed for, if known. */
  readonly topicId?: TopicId | undefined;
  /** Set if the offset was committed here while the topic was a mirror: its mark's `sinceMs`. */
  readonly mirrorSinceMs?: number | undefined;
  /** The partition's `lossEpoch` at the commit. */
  readonly lossEpoch?: LeaderEpoch;
  readonly isMovedBack?: boolean;
  /** With `withProgress`, as in `OffsetEntry`. */
  readonly unchangedSinceMs?: number | undefined;
  readonly hasAdvanced?: boolean | undefined;
}

export interface OffsetFetchResult {
  readonly error: GroupError | undefined;
  readonly partitions: readonly FetchedOffset[];
  /** With `withProgress`: the topics that the group subscribes to, or did when its last member left. */
  readonly topics?: readonly string[] | undefined;
  /** Set if topics are left out, because the caller may not describe them. */
  readonly hasHiddenTopics?: boolean;
}

export const GROUP_TYPES: readonly GroupType[] = ["consumer", "share", "classic"];

export interface ListedGroup {
  readonly groupId: string;
  readonly type: GroupType;
  readonly protocolType: string;
  readonly state: AnyGroupState;
  readonly membersCount: number;
}

export interface DescribedGroup {
  /** GROUP_ID_NOT_FOUND with state Dead. */
  readonly error: GroupError | undefined;
  readonly groupId: string;
  readonly state: GroupState;
  readonly generationId: number;
  readonly protocolType: string;
  /** "" while none is chosen. */
  readonly protocolName: string;
  /** Member id; "" none. */
  readonly leader: string;
  /**
   * When the group came into its state, ms since 1970; -1 not known. A new coordinator goes on from
   * the last recorded state.
   */
  readonly stateTimestampMs: number;
  readonly members: readonly DescribedMember[];
}

export interface DescribedMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** For the group's protocol; empty while none is chosen. */
  readonly metadata: Uint8Array;
  /** Empty unless the group is Stable. */
  readonly assignment: Uint8Array;
  /** Whether it waits for the others to join, or for its assignment. */
  readonly waitsFor: "join" | "sync" | undefined;
}

export interface DeleteOffsets {
  readonly groupId: string;
  readonly partitions: readonly { readonly topic: string; readonly partition: PartitionIndex }[];
}

export interface DeleteGroupResult {
  readonly error: GroupError | undefined;
}

/** The calls that are answered with a token. */
export interface GroupResults {
  readonly join: JoinGroupResult;
  readonly sync: SyncGroupResult;
  readonly heartbeat: HeartbeatResult;
  readonly leave: LeaveGroupResult;
  readonly commit: PartitionsResult;
  readonly "delete-offsets": PartitionsResult;
  readonly "delete-group": DeleteGroupResult;
  readonly describe: DescribedGroup;
  readonly flush: { readonly error: GroupError | undefined };
  readonly marker: { readonly error: GroupError | undefined };
}
export type GroupCall = keyof GroupResults;

/** What a call gets instead of an answer when it is refused as a whole. */
export const REFUSED: {
  readonly [Call in GroupCall]: (error: GroupError, about?: string) => GroupResults[Call];
} = {
  join: (error, memberId = "") => ({
    error,
    memberId,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: "",
    members: [],
    skipAssignment: false,
  }),
  sync: (error) => ({
    error,
    protocolType: null,
    protocolName: null,
    assignment: new Uint8Array(0),
  }),
  heartbeat: (error) => ({ error }),
  flush: (error) => ({ error }),
  marker: (error) => ({ error }),
  leave: (error) => ({ error, members: [] }),
  commit: (error) => ({ error, partitions: [] }),
  "delete-offsets": (error) => ({ error, partitions: [] }),
  "delete-group": (error) => ({ error }),
  describe: (error, groupId = "") => ({
    error,
    groupId,
    state: "Dead",
    generationId: -1,
    protocolType: "",
    protocolName: "",
    leader: "",
    stateTimestampMs: -1,
    members: [],
  }),
};

/** The answer to a call of another kind of group (`kind.ts`). */
export interface KindAnswer {
  readonly token: Token;
  readonly call: "kind";
  readonly result: unknown;
  readonly refuse: (error: GroupError) => unknown;
}

export type Answer =
  | KindAnswer
  | {
      readonly [Call in GroupCall]: {
        readonly token: Token;
        readonly call: Call;
        readonly result: GroupResults[Call];
      };
    }[GroupCall];
