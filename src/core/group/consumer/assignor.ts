/** The interface of the assignors that run in the broker (KIP-848). */
import type { PartitionIndex, TopicId } from "../../model/ids.ts";

/** Partitions by topic. A topic without partitions has no entry. */
export type Assignment = ReadonlyMap<TopicId, ReadonlySet<PartitionIndex>>;

export interface AssignorMember {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  /** Keys of `partitionCounts`. Members with equal subscriptions usually share one set. */
  readonly topics: ReadonlySet<TopicId>;
  /**
   * The member's previous target. It may hold topics that were deleted, or that the member no longer
   * subscribes to. No partition is in the targets of two members.
   */
  readonly current: Assignment;
}

export interface AssignorInput {
  /** At least one. */
  readonly members: readonly AssignorMember[];
  /** The existing topics that at least one member subscribes to. */
  readonly partitionCounts: ReadonlyMap<TopicId, number>;
}

export interface ServerAssignor {
  readonly name: string;
  /**
   * Gives each partition to one of its subscribers, and returns the assignments by member id. A member
   * without partitions may be left out. The generator must yield after about a millisecond of work (a
   * few thousand steps), so that the coordinator can return to the event loop. The input does not
   * change meanwhile.
   */
  assign(input: AssignorInput): Generator<void, ReadonlyMap<string, Assignment>, void>;
}
