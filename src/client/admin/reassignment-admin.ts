/** Reads the cluster's layout for the planner, starts jobs, and measures their progress. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type BrokerId, NONE, uuidFrom } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { withRoom } from "../../core/placement/disk-room.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import type { ReassignmentJobMessage, ReassignmentJobResponse } from "../cluster/messages.ts";
import type { CallOptions } from "../cluster/transport.ts";
import { throwIf } from "../errors.ts";
import { describeLogDirs, type LogDirDescription } from "./broker-calls.ts";
import { checkPlan, nameOf, type PlannedAssignment, type PlanRequest } from "./core/check-plan.ts";
import type { Layout } from "./core/layout.ts";
import { planDecommission } from "./core/planner.ts";
import { CONFIG_RESOURCE_TYPE } from "./enums.ts";
import type {
  ExecutablePlan,
  ExecuteReassignmentOptions,
  PlanOptions,
  ReassignmentJob,
  ReassignmentKind,
  ReassignmentPlan,
  ReassignmentState,
} from "./reassignment-types.ts";
import { topicSelection } from "./topic-selection.ts";

/** A broker that does not answer in this time is left out of a job's progress. */
const PROGRESS_WAIT_MS = 1_000;

export async function readLayout(cluster: ClusterClient, call: CallOptions): Promise<Layout> {
  const read = { ...call, hedge: true };
  const everything = { topics: [], noTopics: false, allowAutoTopicCreation: false };
  const [described, { topics }, reassignments] = await Promise.all([
    cluster.find("DescribeCluster", { includeProblems: false }, read),
    cluster.find("Metadata", everything, read),
    cluster.find("ListPartitionReassignments", {}, read),
  ]);
  const sizes = new Map<string, number>();
  const disks = new Map<BrokerId, readonly LogDirDescription[]>();
  const brokers = await Promise.all(
    described.brokers.map(async ({ id, rack, machine, fenced, inControlledShutdown }) => {
      const live = !fenced && !inControlledShutdown;
      const directories = live ? await describeLogDirs(cluster, id, call) : [];
      for (const replica of directories.flatMap(({ replicas }) => replicas)) {
        const name = nameOf(replica);
        sizes.set(name, Math.max(sizes.get(name) ?? 0, replica.sizeBytes));
      }
      disks.set(id, directories);
      return { id, rack: rack || null, machine, live };
    }),
  );
  const moving = new Set(reassignments.partitions.map(nameOf));
  const repairing = moving.size > 0 ? await replicasBeforeRepair(cluster, call) : undefined;
  return {
    brokers: withRoom(brokers, (id) => disks.get(id) ?? []),
    hidingIds: described.brokers.filter((each) => each.hasHiddenReplicas).map(({ id }) => id),
    partitions: [...topics]
      .sort((left, right) => (left.name < right.name ? -1 : 1))
      .flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partition, replicas, leader, isr }) => {
          const name = nameOf({ topic, partition });
          const sizeBytes = sizes.get(name) ?? 0;
          const hasLeader = leader !== NONE;
          const before = moving.has(name) ? repairing?.get(name) : replicas;
          return {
            topic,
            partition,
            replicas: before ?? replicas,
            sizeBytes,
            hasLeader,
            leader,
            isr,
            moving: before === undefined,
          };
        }),
      ),
  };
}

/** An operator's job undoes a repair's moves in progress, so it is planned from their old replicas. */
async function replicasBeforeRepair(
  cluster: ClusterClient,
  call: CallOptions,
): Promise<ReadonlyMap<string, readonly BrokerId[]>> {
  const { job } = await cluster.find("DescribeReassignment", {}, { ...call, hedge: true });
  return new Map(job?.kind === "repair" ? job.moving.map((move) => [nameOf(move), move.from]) : []);
}

/** Plans the decommission of a broker by its id, or of a machine by its name. */
export async function planRemoval(
  cluster: ClusterClient,
  subject: BrokerId | string,
  { allowFewerRacks = false }: PlanOptions,
  call: CallOptions,
): Promise<ReassignmentPlan> {
  const layout = await readLayout(cluster, call);
  const isMachine = typeof subject === "string";
  if (!isMachine && !layout.brokers.some(({ id }) => id === subject)) {
    return planDecommission(layout, subject, allowFewerRacks);
  }
  const request = {
    voterIds: [],
    expectedIds: [],
    leavingIds: isMachine ? [] : [subject],
    leavingMachine: isMachine ? subject : "",
    validateOnly: true,
    confirm: false,
  };
  const votes = await cluster.find("ChangeVoters", request, { ...call, hedge: true });
  const { from, leavingIds: brokerIds, to } = votes;
  const leaving = isMachine ? { machine: subject, brokerIds } : undefined;
  const plan = planDecommission(layout, brokerIds[0] as BrokerId, allowFewerRacks, leaving);
  const isVoter = brokerIds.some((id) => from.includes(id));
  return {
    ...plan,
    ...(from.join() !== to.join() && { voters: { from, to } }),
    warnings: [...(isVoter ? votes.warnings : []), ...plan.warnings],
  };
}

export async function checkAssignments(
  cluster: ClusterClient,
  request: PlanRequest,
  assignments: readonly PlannedAssignment[],
  call: CallOptions,
): Promise<ReassignmentPlan> {
  const layout = await readLayout(cluster, call);
  const plan = checkPlan(layout, request, assignments);
  const shrinking = plan.moves.filter(({ from, to }) => to.length < from.length);
  const topics = [...new Set(shrinking.map(({ topic }) => topic))];
  if (topics.length === 0) return plan;
  const minIsr = new Map<string, number>();
  while (topics.length > 0) {
    const resources = topics
      .splice(0, LIMITS.topicsPerRequestCount)
      .map((name) => ({ type: CONFIG_RESOURCE_TYPE.topic, name }));
    const reply = await cluster.find("DescribeConfigs", { resources }, { ...call, hedge: true });
    for (const { entries, error, resource } of reply.resources) {
      throwIf(error);
      const value = entries.find(({ key }) => key === "min.insync.replicas")?.value;
      minIsr.set(resource?.name ?? "", Number(value ?? 1));
    }
  }
  return checkPlan(layout, { ...request, minIsr }, assignments);
}

export async function execute(
  cluster: ClusterClient,
  { kind, brokerId = null, leaving, allowFewerRacks = false, moves, refusals = [] }: ExecutablePlan,
  { throttleBytesPerSecond = 0, maxMovesPerBroker = 0 }: ExecuteReassignmentOptions,
  call: CallOptions,
): Promise<ReassignmentJob> {
  if ((kind === "decommission") !== (brokerId !== null)) {
    const message = `plan.brokerId is ${brokerId}; a decommission needs one, and other plans take none`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "plan.brokerId" });
  }
  if (refusals.length > 0) throw refused(refusals);
  const { job: current } = await cluster.find("DescribeReassignment", {}, { ...call, hedge: true });
  const assignments = moves.map(({ to, ...move }) => ({ ...move, replicas: to }));
  const asked = { kind, brokerId, leaving, allowFewerRacks };
  const plan = await checkAssignments(cluster, asked, assignments, call);
  if (plan.refusals.length > 0) {
    // An active job is the likely cause of the refusals, and the more useful error.
    if (
      current?.kind !== "repair" &&
      (current?.state === "running" || current?.state === "cancelling")
    ) {
      const message = `a ${current.kind} job is ${current.state}; wait for it, or cancel the job`;
      throw new OttlaError("REASSIGNMENT_IN_PROGRESS", message);
    }
    throw refused(plan.refusals);
  }
  const request = {
    id: uuidFrom(cluster.environment.random.bytes(16)),
    kind,
    brokerId: brokerId ?? 0,
    machine: leaving?.machine ?? "",
    throttleBytesPerSecond,
    maxMovesPerBroker,
    allowFewerRacks,
    moves: plan.moves,
  };
  const reply = await cluster.find("StartReassignment", request, { ...call, hedge: false });
  return await changedJob(cluster, reply, call);
}

function refused(refusals: readonly string[]): OttlaError {
  const message = `the plan is refused: ${refusals.join(" ")}`;
  return new OttlaError("INVALID_REPLICA_ASSIGNMENT", message, { field: "plan" });
}

/** The job in the response to a change, which always has one. */
export async function changedJob(
  cluster: ClusterClient,
  { job }: ReassignmentJobResponse,
  call: CallOptions,
): Promise<ReassignmentJob> {
  if (job === null) throw new OttlaError("UNKNOWN_SERVER_ERROR", "the response has no job");
  return await withProgress(cluster, job, call);
}

export async function withProgress(
  cluster: ClusterClient,
  job: ReassignmentJobMessage,
  call: CallOptions,
): Promise<ReassignmentJob> {
  const { copied, grown } = await movingBytes(cluster, job, call);
  const bytesMoved = job.bytesDone + copied;
  const bytesLeft = job.bytesLeft + grown - copied;
  const movesLeft = job.movesTotal - job.movesDone - job.movesSkipped;
  const [done, left] = bytesLeft > 0 ? [bytesMoved, bytesLeft] : [job.movesDone, movesLeft];
  return {
    id: job.id,
    kind: job.kind as ReassignmentKind,
    brokerId: job.kind === "decommission" ? job.brokerId : null,
    ...(job.machine ? { leaving: { machine: job.machine, brokerIds: job.brokerIds } } : {}),
    state: job.state as ReassignmentState,
    message: job.message,
    throttleBytesPerSecond: job.throttleBytesPerSecond || null,
    maxMovesPerBroker: job.maxMovesPerBroker,
    startedMs: job.startedMs,
    elapsedMs: job.elapsedMs,
    movesTotal: job.movesTotal,
    movesDone: job.movesDone,
    movesSkipped: job.movesSkipped,
    moving: job.moving.map(({ topic, partition, from, to, bytes }) => {
      return { topic, partition, from, to, bytes };
    }),
    bytesTotal: job.bytesTotal + grown,
    bytesMoved,
    bytesLeft,
    timeLeftMs: left === 0 ? 0 : done === 0 ? null : Math.round((job.elapsedMs * left) / done),
  };
}

/** What the moves in progress have copied, and how much their partitions have grown since the plan. */
async function movingBytes(
  cluster: ClusterClient,
  { moving }: ReassignmentJobMessage,
  call: CallOptions,
): Promise<{ readonly copied: number; readonly grown: number }> {
  const brief = { ...call, timeoutMs: Math.min(call.timeoutMs, PROGRESS_WAIT_MS) };
  const { only } = topicSelection(moving.map(({ topic }) => topic));
  const sizes = new Map<string, number>();
  await Promise.all(
    [...new Set(moving.flatMap(({ to }) => to))].map(async (id) => {
      const directories = await describeLogDirs(cluster, id, brief, { only }).catch(
        (thrown: unknown) => {
          const { code } = toOttlaError(thrown);
          if (code === "ABORTED" || code === "CLOSED") throw thrown;
          return [];
        },
      );
      for (const replica of directories.flatMap(({ replicas }) => replicas))
        sizes.set(`${id} ${nameOf(replica)}`, replica.sizeBytes);
    }),
  );
  let [copied, grown] = [0, 0];
  for (const move of moving) {
    const sizeOn = (id: BrokerId): number => sizes.get(`${id} ${nameOf(move)}`) ?? 0;
    const added = move.to.filter((id) => !move.from.includes(id));
    for (const id of added) copied += sizeOn(id);
    grown += Math.max(0, added.length * Math.max(...move.to.map(sizeOn)) - move.bytes);
  }
  return { copied, grown };
}
