/** Plans and jobs as text. */

import { countMoves, isElection } from "../../api/services/inspect/plan-wording.ts";
import type {
  PartitionMove,
  PlannedBroker,
  ReassignmentJob,
  ReassignmentPlan,
} from "../../client/index.ts";
import { formatDuration } from "../../core/base/quantities.ts";
import { leavingBrokers } from "../../core/model/leaving.ts";
import { count, formatTable, printable } from "../output.ts";
import { formatSize } from "../topic/topic-usage.ts";

const MOVES_LISTED = 20;

export function formatPlan({ brokers, bytes, moves, voters }: ReassignmentPlan): string {
  const change = (before: string | number, after: string | number) =>
    before === after ? before : `${before} -> ${after}`;
  const row = ({ after, before, id, rack }: PlannedBroker) => [
    id,
    rack ?? "-",
    change(before.replicas, after.replicas),
    change(before.leaders, after.leaders),
    change(formatSize(before.bytes), formatSize(after.bytes)),
  ];
  const loads = formatTable(["Broker", "Rack", "Replicas", "Leaders", "Size"], brokers.map(row));
  const votes = voters ? [formatVoters(voters)] : [];
  if (moves.length === 0) return [loads, ...votes].join("\n\n");
  const total = `${countMoves(moves)}, ${formatSize(bytes)} to copy`;
  return [formatMoves(moves), loads, ...votes, total].join("\n\n");
}

export function formatVoters({ from, to }: NonNullable<ReassignmentPlan["voters"]>): string {
  return `Voters: ${from.join()} -> ${to.join()}`;
}

export function formatMoves(moves: readonly PartitionMove[]): string {
  const rows = moves
    .slice(0, MOVES_LISTED)
    .map((each) => [
      each.topic,
      each.partition,
      each.from.join(),
      isElection(each) ? `leader ${each.to[0]}` : each.to.join(),
      formatSize(each.bytes),
    ]);
  const table = formatTable(["Topic", "Partition", "From", "To", "Copy"], rows);
  const more = moves.length - rows.length;
  return more > 0 ? `${table}\nand ${more} more; --json lists all` : table;
}

export function titleOf({ brokerId, kind, leaving }: ReassignmentJob): string {
  if (leaving) return `decommission of machine ${printable(leaving.machine)}`;
  if (kind === "decommission") return `decommission of broker ${brokerId}`;
  return kind === "reassign" ? "reassignment" : kind;
}

/** From 0 to 1. A job that has copied its planned bytes stays below 1 until its moves end. */
export function shareDone(job: ReassignmentJob): number {
  const { bytesLeft, bytesMoved, movesDone, movesSkipped, movesTotal } = job;
  if (movesDone + movesSkipped === movesTotal) return 1;
  const bytes = bytesMoved + bytesLeft;
  return Math.min(0.99, bytes > 0 ? bytesMoved / bytes : (movesDone + movesSkipped) / movesTotal);
}

export function formatProgress(job: ReassignmentJob): string {
  const { state, throttleBytesPerSecond: throttle, timeLeftMs } = job;
  if (state === "cancelling") return `cancelling, ${count(job.moving.length, "move")} to revert`;
  return [
    `${Math.floor(100 * shareDone(job))}%`,
    `${job.movesDone}/${job.movesTotal} moves`,
    `${formatSize(job.bytesMoved)} of ${formatSize(job.bytesTotal)}`,
    timeLeftMs === null ? "time left unknown" : `${formatDuration(timeLeftMs)} left`,
    ...(throttle === null ? [] : [`throttle ${formatSize(throttle)}/s`]),
  ].join(", ");
}

/** The job's state, and below it what the job waits for. */
export function formatJob(job: ReassignmentJob): string {
  const { kind, message, movesDone, movesSkipped, movesTotal, state } = job;
  const skipped = movesSkipped > 0 ? ` (${movesSkipped} skipped)` : "";
  const figures = `${movesDone}/${movesTotal} moves${skipped}, ${formatSize(job.bytesMoved)} in ${formatDuration(job.elapsedMs)}`;
  const lines = [
    `${titleOf(job)}: ${isMoving(job) ? formatProgress(job) : `${state}, ${figures}`}`,
  ];
  if (message !== "") lines.push(message);
  if (kind === "decommission" && state === "completed") {
    const ids = leavingBrokers(job);
    const subject = ids.length === 1 ? `Broker ${ids[0]} is` : `Brokers ${ids.join(", ")} are`;
    lines.push(`${subject} no longer registered.`);
  }
  return lines.join("\n");
}

export function isMoving({ state }: ReassignmentJob): boolean {
  return state === "running" || state === "cancelling";
}
