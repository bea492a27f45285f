/**
 * Advances the reassignment job. A step depends only on the image, so a new controller continues
 * where the old one stopped. A step either ends moves or starts moves, so it never changes one
 * partition twice.
 */
import { type BrokerId, NONE } from "../../../model/ids.ts";
import { leavingBrokers } from "../../../model/leaving.ts";
import { REASSIGNMENT_LIMITS } from "../../../model/reassignment-limits.ts";
import type { MetadataImage } from "../../image.ts";
import { holdsPartitions } from "../../node-roles.ts";
import {
  addedBy,
  isActive,
  type JobMove,
  type JobState,
  type ReassignmentJob,
} from "../../reassignment-job.ts";
import type { MetadataRecord, PartitionState } from "../../records.ts";
import { wideOutage } from "../repair/outage.ts";
import { decideElectLeaders } from "./elect-leaders.ts";
import { decideReassignPartitions, endHalfway } from "./reassign-partitions.ts";

const CHANGE = "reassignment-job-change";

/** Returns no records if the job must wait. */
export function decideReassignmentStep(
  image: MetadataImage,
  wallMs: number,
): readonly MetadataRecord[] {
  const job = image.reassignmentJob;
  if (job === undefined || !isActive(job)) return [];
  if (job.moving.length + job.waiting.length === 0) return endJob(image, job, wallMs);
  const ended = endMoves(image, job);
  if (job.kind === "repair" && wideOutage(image).length > 0) return ended;
  return ended.length > 0 ? ended : startMoves(image, job);
}

/** Cancels a job that is being replaced. A move that cannot be undone safely goes on by itself. */
export function endAtOnce(image: MetadataImage, job: ReassignmentJob): readonly MetadataRecord[] {
  return [
    ...endMoves(image, { ...job, state: "cancelling" }),
    { type: CHANGE, state: "cancelled" },
  ];
}

function endMoves(image: MetadataImage, job: ReassignmentJob): readonly MetadataRecord[] {
  const records: MetadataRecord[] = [];
  const done: number[] = [];
  const abandoned: number[] = [];
  for (const [position, move] of job.moving.entries()) {
    const found = find(image, move);
    if (found === undefined || !sameReplicas(targetOf(found.state), move.to)) {
      abandoned.push(position);
    } else if (!isMoving(found.state)) {
      const partitions = [{ topic: found.topic, partition: move.partition }];
      const election = decideElectLeaders(image, { type: "preferred", partitions });
      // A move that keeps the replicas has only the election to do.
      const isLed = election.reply.partitions[0]?.leader === move.to[0];
      (isLed || !sameReplicas(move.from, move.to) ? done : abandoned).push(position);
      records.push(...election.records);
    } else if (job.state === "cancelling") {
      const ended = cancelMove(image, found.topic, move);
      if (ended.length > 0) abandoned.push(position);
      records.push(...ended);
    }
  }
  if (done.length + abandoned.length === 0) return [];
  return [...records, { type: CHANGE, done, abandoned }];
}

/**
 * A move cannot be undone while acknowledged records depend on a new replica. It then goes on, unless
 * it needs a broker that is down, which would block every later job.
 */
function cancelMove(image: MetadataImage, topic: string, move: JobMove): readonly MetadataRecord[] {
  const undone = reassign(image, topic, move, null);
  if (undone.length > 0) return undone.map((record) => inOrder(record, move.from));
  const isStuck = move.to.some((id) => isDown(image, id));
  return isStuck ? endHalfway(image, { topic, partition: move.partition }) : [];
}

/** Restores the preferred leader, because a reassignment puts the replicas in its target's order. */
function inOrder(record: MetadataRecord, order: readonly BrokerId[]): MetadataRecord {
  if (record.type !== "partition-change") return record;
  const { replicas: reverted = [], directories = [] } = record;
  const replicas = [...reverted].sort((left, right) => order.indexOf(left) - order.indexOf(right));
  return {
    ...record,
    replicas,
    directories: replicas.map((id) => directories[reverted.indexOf(id)] ?? ""),
  };
}

function startMoves(image: MetadataImage, job: ReassignmentJob): readonly MetadataRecord[] {
  const copies = new Map<BrokerId, number>();
  const count = (move: JobMove): void => {
    for (const id of addedBy(move)) copies.set(id, (copies.get(id) ?? 0) + 1);
  };
  job.moving.forEach(count);
  const records: MetadataRecord[] = [];
  const started: number[] = [];
  const dropped: number[] = [];
  for (const [position, move] of job.waiting.entries()) {
    if (job.moving.length + started.length >= REASSIGNMENT_LIMITS.movingCount) break;
    const isFull = (id: BrokerId): boolean =>
      (copies.get(id) ?? 0) >= job.maxMovesPerBroker && !move.from.includes(id);
    if (move.to.some(isFull)) continue;
    const found = find(image, move);
    if (
      found === undefined ||
      isMoving(found.state) ||
      !sameReplicas(found.state.replicas, move.from) ||
      move.to.some((id) => !holdsPartitions(image, id))
    ) {
      dropped.push(position);
    } else if (found.state.leader !== NONE && !move.to.some((id) => isDown(image, id))) {
      started.push(position);
      count(move);
      records.push(...reassign(image, found.topic, move, move.to));
    }
  }
  if (started.length + dropped.length === 0) return [];
  // The job's record comes first, so that no partition moves without the throttle.
  return [{ type: CHANGE, started, dropped }, ...records];
}

function endJob(
  image: MetadataImage,
  job: ReassignmentJob,
  wallMs: number,
): readonly MetadataRecord[] {
  const end = (state: JobState): MetadataRecord => {
    return { type: CHANGE, state, endedMs: job.endedMs ?? wallMs };
  };
  if (job.state === "cancelling") return [end("cancelled")];
  const leaving = leavingBrokers(job);
  const isRunning = leaving.some((id) => !isDown(image, id));
  if (job.state === "drained" && isRunning) return [];
  if (leaving.some((id) => replicasCountOn(image, id) > 0)) return [end("failed")];
  // A running broker would register again at once.
  if (isRunning) return [end("drained")];
  const registered = leaving.filter((id) => image.brokers.has(id));
  return [
    ...registered.map((brokerId) => ({ type: "unregister-broker", brokerId }) as const),
    end("completed"),
  ];
}

function reassign(
  image: MetadataImage,
  topic: string,
  { partition }: JobMove,
  replicas: readonly BrokerId[] | null,
): readonly MetadataRecord[] {
  const partitions = [{ topic, partition, replicas }];
  return decideReassignPartitions(image, { partitions, allowReplicationFactorChange: true })
    .records;
}

function find(
  image: MetadataImage,
  { topicId, partition }: JobMove,
): { readonly topic: string; readonly state: PartitionState } | undefined {
  const topic = image.topics.get(topicId);
  const state = topic?.partitions[partition];
  return topic === undefined || state === undefined ? undefined : { topic: topic.name, state };
}

export function isDown(image: MetadataImage, id: BrokerId): boolean {
  return image.brokers.get(id)?.fenced !== false;
}

function targetOf({ replicas, removing }: PartitionState): readonly BrokerId[] {
  return replicas.filter((id) => !removing.includes(id));
}

export function isMoving({ adding, removing }: PartitionState): boolean {
  return adding.length > 0 || removing.length > 0;
}

export function sameReplicas(left: readonly BrokerId[], right: readonly BrokerId[]): boolean {
  return left.length === right.length && left.every((id, index) => id === right[index]);
}

export function replicasCountOn(image: MetadataImage, brokerId: BrokerId): number {
  let count = 0;
  for (const { partitions } of image.topics.values()) {
    for (const { replicas } of partitions) if (replicas.includes(brokerId)) count++;
  }
  return count;
}
