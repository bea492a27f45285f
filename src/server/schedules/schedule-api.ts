/** The operations on scheduled records, other than writing them. */
import type { PartitionIndex } from "../../core/model/ids.ts";
import type { DuePlace, PendingSchedule, StoppedSchedules } from "../../core/model/schedules.ts";

export interface ListSchedules {
  /** Of `__scheduled`. */
  readonly partition: PartitionIndex;
  /** Default: every target. */
  readonly topic: string | undefined;
  /** The first place to list. */
  readonly from: DuePlace;
  readonly limit: number;
  /** Set by the guard. */
  readonly isVisible?: (topic: string) => boolean;
}

export interface ScheduleList {
  /** In the order of their due times. */
  readonly schedules: readonly PendingSchedule[];
  /** On all pages. */
  readonly pendingCount: number;
  readonly stopped: readonly StoppedSchedules[];
}

export interface CancelSchedule {
  readonly topic: string;
  readonly id: string;
  /** From a list. Another pending record with the id is PREVIEW_OUTDATED. */
  readonly revision?: string | undefined;
}

/** Only the leader of the partition of `__scheduled` answers. Other brokers reject with a retriable error. */
export interface ScheduleApi {
  listSchedules(request: ListSchedules): Promise<ScheduleList>;
  /** Resolves true if a record was pending. It will not be delivered. */
  cancelSchedule(request: CancelSchedule): Promise<boolean>;
}
