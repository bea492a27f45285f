/**
 * The group API that listeners call. Only a group's coordinator answers for it. Other brokers
 * return NOT_COORDINATOR, and `findCoordinator` works on any broker. Errors are returned in the
 * result, never thrown.
 */
import type {
  DeleteGroupResult,
  DeleteOffsets,
  DescribedGroup,
  GroupError,
  Heartbeat,
  HeartbeatResult,
  JoinGroup,
  JoinGroupResult,
  LeaveGroup,
  LeaveGroupResult,
  OffsetCommit,
  OffsetFetch,
  OffsetFetchResult,
  PartitionsResult,
  SyncGroup,
  SyncGroupResult,
} from "../../../core/group/calls.ts";
import type {
  ConsumerGroupHeartbeat,
  ConsumerGroupHeartbeatResult,
  DescribedConsumerGroup,
} from "../../../core/group/consumer/calls.ts";
import type { CoordinatorAddress } from "../runtime.ts";
import type { GroupSearch, SearchedGroups } from "./group-search.ts";

export interface FoundCoordinator {
  readonly error: GroupError | undefined;
  /** The leader of the partition that stores the group. */
  readonly coordinator: CoordinatorAddress | undefined;
}

export type ListGroups = GroupSearch;

/** Of the groups that this broker coordinates. */
export interface ListedGroups extends SearchedGroups {
  /** COORDINATOR_LOAD_IN_PROGRESS: there may be more. */
  readonly error: GroupError | undefined;
  /** Set if some groups have no coordinator, so that no broker lists them. */
  readonly lacksCoordinator?: boolean;
}

export interface DeletedGroup extends DeleteGroupResult {
  readonly groupId: string;
}

export type Unwatch = (hasClientClosed?: boolean) => void;

export interface GroupApi {
  /** Creates `__consumer_offsets` on first use. */
  findCoordinator(groupId: string): Promise<FoundCoordinator>;
  /** Settles when all members have joined, at the latest after the rebalance timeout. */
  joinGroup(request: Omit<JoinGroup, "unique">): Promise<JoinGroupResult>;
  /** Settles when the leader has assigned. */
  syncGroup(request: SyncGroup): Promise<SyncGroupResult>;
  heartbeat(request: Heartbeat): Promise<HeartbeatResult>;
  leaveGroup(request: LeaveGroup): Promise<LeaveGroupResult>;
  /** KIP-848. Fails with UNSUPPORTED_VERSION below `metadata.version` 5. */
  consumerGroupHeartbeat(request: ConsumerGroupHeartbeat): Promise<ConsumerGroupHeartbeatResult>;
  consumerGroupDescribe(groupIds: readonly string[]): Promise<readonly DescribedConsumerGroup[]>;
  /**
   * Settles when the in-sync replicas have it. With `transaction`, it may also fail with the
   * transaction coordinator's errors, such as INVALID_PRODUCER_EPOCH and TRANSACTION_ABORTABLE.
   */
  offsetCommit(request: OffsetCommit): Promise<PartitionsResult>;
  offsetFetch(request: OffsetFetch): Promise<OffsetFetchResult>;
  listGroups(request: ListGroups): ListedGroups;
  describeGroups(groupIds: readonly string[]): Promise<readonly DescribedGroup[]>;
  deleteGroups(groupIds: readonly string[]): Promise<readonly DeletedGroup[]>;
  deleteOffsets(request: DeleteOffsets): Promise<PartitionsResult>;
  /**
   * Calls `listener` when the group begins to rebalance, so that members can rejoin before their
   * next heartbeat. In a consumer group, that is at a new target and when partitions are released.
   * This is only a hint: it may come late, twice or not at all. Returns a function
   * that unsubscribes. With `memberId`, the watch stands for that member's connection, and the member
   * must soon watch again if its client has closed the last one.
   */
  watchGroup(groupId: string, listener: () => void, memberId?: string): Unwatch;
}
