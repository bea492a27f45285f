/** The types of `Admin`'s methods that move partitions between brokers. */
import type { BrokerId } from "../../core/model/ids.ts";
import type { LeavingMachine } from "../../core/model/leaving.ts";
import type { TopicPartition } from "../consumer/types.ts";
import type { CallOptions } from "./types.ts";

export type { LeavingMachine };

export interface PartitionAssignment extends TopicPartition {
  /** The first replica is the preferred leader. */
  readonly replicas: readonly BrokerId[];
}

export interface NewPartitionReassignment extends TopicPartition {
  /** Null cancels the partition's reassignment. */
  readonly replicas: readonly BrokerId[] | null;
}

/** A reassignment in progress. `replicas` includes those that are being added and removed. */
export interface PartitionReassignment extends PartitionAssignment {
  readonly addingReplicas: readonly BrokerId[];
  readonly removingReplicas: readonly BrokerId[];
}

/** Only the controller starts a `repair`, and only if `auto.repair.after.ms` is set. */
export type ReassignmentKind = "reassign" | "rebalance" | "decommission" | "repair";

/** If `from` equals `to`, the move only elects the preferred leader. */
export interface PartitionMove extends TopicPartition {
  readonly from: readonly BrokerId[];
  readonly to: readonly BrokerId[];
  /** The partition's size times the number of new replicas. 0 if only the order changes. */
  readonly bytes: number;
}

export interface BrokerLoad {
  readonly replicas: number;
  /** The partitions that the broker leads. */
  readonly leaders: number;
  readonly bytes: number;
}

export interface PlannedBroker {
  readonly id: BrokerId;
  readonly rack: string | null;
  readonly before: BrokerLoad;
  readonly after: BrokerLoad;
}

/** Plain data, so it can be saved as JSON and executed later. */
export interface ReassignmentPlan {
  readonly kind: ReassignmentKind;
  /** The broker to decommission, or the first of `leaving`. Null for the other kinds. */
  readonly brokerId: BrokerId | null;
  readonly leaving?: LeavingMachine | undefined;
  /** Set if a decommission changes the voters. */
  readonly voters?:
    | { readonly from: readonly BrokerId[]; readonly to: readonly BrokerId[] }
    | undefined;
  readonly allowFewerRacks: boolean;
  readonly moves: readonly PartitionMove[];
  /** The bytes to copy. */
  readonly bytes: number;
  readonly brokers: readonly PlannedBroker[];
  /** Set if the moves and figures leave out topics that the caller may not describe. */
  readonly topicsHidden?: true | undefined;
  /** Why the plan cannot be executed, in sentences. Empty if it can. */
  readonly refusals: readonly string[];
  /** What else the operator must know or do, in sentences. */
  readonly warnings: readonly string[];
}

export interface PlanOptions extends CallOptions {
  /** Accepts moves that leave a partition on fewer racks. Default false. */
  readonly allowFewerRacks?: boolean | undefined;
}

/** The part of a plan that `executeReassignment` reads. */
export interface ExecutablePlan {
  readonly kind: ReassignmentKind;
  readonly brokerId?: BrokerId | null | undefined;
  readonly leaving?: LeavingMachine | undefined;
  readonly allowFewerRacks?: boolean | undefined;
  readonly moves: readonly Omit<PartitionMove, "bytes">[];
  readonly refusals?: readonly string[] | undefined;
}

export interface ExecuteReassignmentOptions extends CallOptions {
  /** The most that each broker sends, and receives, for the job. Default: no limit. */
  readonly throttleBytesPerSecond?: number | undefined;
  /** How many replicas each broker copies at once. Default 5. */
  readonly maxMovesPerBroker?: number | undefined;
}

/**
 * `running`, `cancelling` and `drained` are active. In `drained`, a decommissioned broker is empty
 * but still running; the controller unregisters it when it stops.
 */
export type ReassignmentState =
  "running" | "cancelling" | "drained" | "completed" | "cancelled" | "failed";

export interface ReassignmentJob {
  readonly id: string;
  readonly kind: ReassignmentKind;
  readonly brokerId: BrokerId | null;
  readonly leaving?: LeavingMachine | undefined;
  readonly state: ReassignmentState;
  /** What the job waits for, or why it failed. Otherwise empty. */
  readonly message: string;
  readonly throttleBytesPerSecond: number | null;
  readonly maxMovesPerBroker: number;
  readonly startedMs: number;
  /** Until now, or until the last move ended. */
  readonly elapsedMs: number;
  readonly movesTotal: number;
  readonly movesDone: number;
  /** Moves that were cancelled, or whose partition was deleted or reassigned by another request. */
  readonly movesSkipped: number;
  /** The moves in progress. */
  readonly moving: readonly PartitionMove[];
  /** Byte counts use the partitions' sizes at the start of the job, plus the growth of the moving ones. */
  readonly bytesTotal: number;
  readonly bytesMoved: number;
  readonly bytesLeft: number;
  /** Estimated from the average rate so far. Null until there is one. */
  readonly timeLeftMs: number | null;
}
