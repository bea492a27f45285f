/**
 * How a shard holds several kinds of group in one namespace of ids. Classic groups and all committed
 * offsets are in the shard's own table. Every other kind keeps its groups itself, and the shard passes
 * it the records, the time and the calls that apply to any group.
 */
import type { ProposalQueue, ProposedRecord } from "../coordinator/proposal-queue.ts";
import type { TopicId } from "../model/ids.ts";
import type { AnyGroupState, GroupError, GroupType, Now, Token } from "./calls.ts";
import type { MeasuredGroup } from "./classic/describe.ts";

export interface KnownTopic {
  readonly id: TopicId;
  readonly name: string;
  readonly partitionsCount: number;
  /** A restore or a recovery may have made it, with old records. */
  readonly isRestored?: boolean;
}

/** The broker's current metadata. */
export interface TopicCatalog {
  byName(name: string): KnownTopic | undefined;
  byId(id: TopicId): KnownTopic | undefined;
  names(): Iterable<string>;
}

/** What the shard provides to a kind of group. */
export interface KindContext {
  /** A kind sets `nowMs` at the start of each of its own calls. */
  readonly proposals: Pick<
    ProposalQueue<unknown>,
    "propose" | "nowMs" | "lastSequence" | "committedSequence" | "waitingBytes"
  >;
  /** Sends `result` once that proposal is committed, or `refuse(error)` if that takes too long. */
  answer<Result>(
    afterSequence: number,
    token: Token,
    result: Result,
    refuse: (error: GroupError) => Result,
  ): void;
  /** The type of the group that has this id. An id that only has offsets is a classic group. */
  typeOf(groupId: string): GroupType | undefined;
  /** Calls the group's watchers, so that members heartbeat at once. */
  notify(groupId: string): void;
  /** Counts a new target assignment as a completed rebalance. */
  rebalanced(groupId: string, wallMs: number): void;
}

export interface GroupSummary {
  readonly protocolType: string;
  readonly state: AnyGroupState;
  readonly epoch: number;
  readonly membersCount: number;
  /** The positions that lag is measured from. Default: the committed offsets. */
  readonly offsets?: MeasuredGroup["offsets"];
}

export interface GroupKind {
  readonly type: Exclude<GroupType, "classic">;
  readonly size: number;
  has(groupId: string): boolean;
  ids(): Iterable<string>;
  /** For ListGroups and metrics. Called only for a group that the kind has. */
  summary(groupId: string): GroupSummary;
  /** Whether the group has a position in the topic or subscribes to it. Default: the shard's `reads`. */
  reads?(groupId: string, topic: string): boolean;
  /**
   * Forgets an empty group and returns the tombstones that the shard then proposes, in order. Returns
   * an error, such as NON_EMPTY_GROUP, if the group stays. Called only for a group that the kind has.
   */
  remove(groupId: string): readonly ProposedRecord[] | GroupError;
  /** Applies a committed record. Returns false if the key's version belongs to another kind. */
  replay(key: Uint8Array, value: Uint8Array | null): boolean;
  /** Called once after the last `replay`. It may propose records. */
  loaded(now: Now): void;
  readonly nextDeadlineMs: number;
  tick(now: Now): void;
  /** A topic was created or deleted, or got more partitions. */
  onTopicsChanged(now: Now): void;
  /** Whether `work` has something to do. */
  readonly hasWork?: boolean;
  /** Does about a millisecond of background work. It is not called while writes are refused. */
  work?(now: Now): void;
}
