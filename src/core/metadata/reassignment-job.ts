/**
 * The reassignment job: a list of moves that the active controller carries out a few at a time. The
 * image holds the current job, or the last one after it has ended.
 */
import { assert } from "../base/assert.ts";
import type { BrokerId, PartitionIndex, TopicId } from "../model/ids.ts";
import { type LeavingMachine, leavingBrokers } from "../model/leaving.ts";

export type JobKind = "reassign" | "rebalance" | "decommission" | "repair";
export type JobState = "running" | "cancelling" | "drained" | "completed" | "cancelled" | "failed";

export interface JobMove {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly from: readonly BrokerId[];
  readonly to: readonly BrokerId[];
  /** The bytes to copy, as the client measured them. Used only to report progress. */
  readonly bytes: number;
}

export interface ReassignmentJob {
  readonly id: string;
  readonly kind: JobKind;
  /** The broker to decommission, or the first of `leaving`. Null for other jobs. */
  readonly brokerId: BrokerId | null;
  /** The machine to decommission, with its nodes at the start of the job. */
  readonly leaving?: LeavingMachine | undefined;
  readonly state: JobState;
  readonly throttleBytesPerSecond: number | null;
  readonly maxMovesPerBroker: number;
  readonly startedMs: number;
  /** When the last move ended, or null. */
  readonly endedMs: number | null;
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly bytesTotal: number;
  readonly bytesDone: number;
  readonly waiting: readonly JobMove[];
  readonly moving: readonly JobMove[];
}

/** Replaces the job. */
export interface ReassignmentJobRecord extends ReassignmentJob {
  readonly type: "reassignment-job";
}

/** The lists hold positions in the job's `waiting` and `moving` before this record. */
export interface ReassignmentJobChangeRecord {
  readonly type: "reassignment-job-change";
  /** Waiting moves that begin. */
  readonly started?: readonly number[];
  /** Waiting moves that no longer apply. */
  readonly dropped?: readonly number[];
  /** Moves that reached their target. */
  readonly done?: readonly number[];
  /** Moves that ended elsewhere. */
  readonly abandoned?: readonly number[];
  /** Any state but `running` also drops all waiting moves. */
  readonly state?: JobState;
  readonly endedMs?: number;
  readonly throttleBytesPerSecond?: number | null;
}

export function isActive(job: ReassignmentJob | undefined): boolean {
  return job?.state === "running" || job?.state === "cancelling" || job?.state === "drained";
}

/** The nodes that may get no new replicas and no vote, because they are being decommissioned. */
export function drainingBrokers(job: ReassignmentJob | undefined): readonly BrokerId[] {
  return job?.state === "running" || job?.state === "drained" ? leavingBrokers(job) : [];
}

export function addedBy({ from, to }: Pick<JobMove, "from" | "to">): readonly BrokerId[] {
  return to.filter((id) => !from.includes(id));
}

export function changeJob(
  job: ReassignmentJob | undefined,
  record: ReassignmentJobChangeRecord,
): ReassignmentJob {
  assert(job !== undefined, "a reassignment job changes before it has started");
  const { started = [], dropped = [], done = [], abandoned = [], state = job.state } = record;
  const { throttleBytesPerSecond = job.throttleBytesPerSecond, endedMs = job.endedMs } = record;
  return {
    ...job,
    state,
    throttleBytesPerSecond,
    endedMs,
    movesDone: job.movesDone + done.length,
    bytesDone: pick(job.moving, done).reduce((sum, { bytes }) => sum + bytes, job.bytesDone),
    waiting: state === "running" ? without(job.waiting, [...started, ...dropped]) : [],
    moving: [...without(job.moving, [...done, ...abandoned]), ...pick(job.waiting, started)],
  };
}

function pick(moves: readonly JobMove[], positions: readonly number[]): readonly JobMove[] {
  return positions.map((position) => {
    const move = moves[position];
    assert(move !== undefined, `the reassignment job has no move at position ${position}`);
    return move;
  });
}

function without(moves: readonly JobMove[], positions: readonly number[]): readonly JobMove[] {
  if (positions.length === 0) return moves;
  const gone = new Set(positions);
  return moves.filter((_move, position) => !gone.has(position));
}
