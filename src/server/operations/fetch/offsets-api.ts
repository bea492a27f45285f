/** Requests and results of offset lookups. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { LeaderEpoch, Offset, PartitionIndex } from "../../../core/model/ids.ts";
import type { LeaderHint } from "../leader-hint.ts";
import type { IsolationLevel } from "./fetch-api.ts";

export interface ListOffsetOne {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /**
   * ms since 1970; -1 latest, -2 earliest, -3 largest timestamp, -4 earliest local, -5 last tiered,
   * -6 earliest that is not uploaded yet.
   */
  readonly timestamp: number;
  /** Refused if it is not the leader's; -1, the default: not known. */
  readonly currentLeaderEpoch?: LeaderEpoch;
  /** With `read_committed`, the log ends at the last stable offset. Default: `read_uncommitted`. */
  readonly isolationLevel?: IsolationLevel | undefined;
  /**
   * With timestamp -2: the earliest offset at or above this one that is not a marker or an aborted
   * record. A consumer's lag counts from there.
   */
  readonly fromOffset?: Offset | undefined;
}

export interface ListOffsetResult extends Pick<ListOffsetOne, "topic" | "partition" | "timestamp"> {
  readonly error: ItemError | undefined;
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  readonly leader: LeaderHint | undefined;
}

export interface LeaderEpochOne {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** Refused if it is not the leader's; -1: not known. */
  readonly currentLeaderEpoch: LeaderEpoch;
  readonly leaderEpoch: LeaderEpoch;
}

export interface LeaderEpochResult {
  readonly error: ItemError | undefined;
  /** The largest epoch of the log that is <= the one asked for, and where it ends; -1: none. */
  readonly leaderEpoch: LeaderEpoch;
  readonly endOffset: Offset;
}
