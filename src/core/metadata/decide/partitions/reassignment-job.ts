/** Starts, describes, throttles and cancels the reassignment job. A new job replaces a repair. */
import { named } from "../../../base/text.ts";
import { OttlaError } from "../../../model/errors.ts";
import { type BrokerId, NONE, partitionKey } from "../../../model/ids.ts";
import { leavingBrokers } from "../../../model/leaving.ts";
import { redundancyRefusal } from "../../../model/replica-rules.ts";
import { type MetadataImage, topicByName } from "../../image.ts";
import { configuredMinIsr } from "../../image-configs.ts";
import { chosenNodes } from "../../machines.ts";
import { holdsPartitions } from "../../node-roles.ts";
import type {
  JobReply,
  NamedMove,
  StartReassignment,
  THROTTLE_REASSIGNMENT,
} from "../../reassignment-commands.ts";
import {
  changeJob,
  isActive,
  type JobMove,
  type ReassignmentJob,
  type ReassignmentJobChangeRecord,
} from "../../reassignment-job.ts";
import type * as is from "../../shapes.ts";
import { type DecideContext, type Decision, imageAfter } from "../decision.ts";
import { LimitCheck } from "../topics/limit-check.ts";
import { decideHandOverVotes } from "../voters/change-voters.ts";
import { endAtOnce, isMoving, replicasCountOn, sameReplicas } from "./reassignment-step.ts";

export function decideStartReassignment(
  image: MetadataImage,
  { moves, ...request }: StartReassignment,
  context: Pick<DecideContext, "forElections" | "wallMs"> & Partial<Pick<DecideContext, "quorum">>,
): Decision<JobReply> {
  const current = image.reassignmentJob;
  if (current?.id === request.id) return { records: [], reply: replyOf(image, current, context) };
  if (current?.kind === "repair" && isActive(current)) {
    const ended = endAtOnce(context.forElections?.(image) ?? image, current);
    const next = decideStartReassignment(imageAfter(image, ended), { moves, ...request }, context);
    return { ...next, records: [...ended, ...next.records] };
  }
  if (current !== undefined && isActive(current)) {
    const next = current.state === "drained" ? `stop ${subjectOf(current)}` : "wait for it";
    throw new OttlaError(
      "REASSIGNMENT_IN_PROGRESS",
      `a ${current.kind} job is ${current.state}; ${next}, or cancel the job`,
    );
  }
  if ((request.kind === "decommission") !== (request.brokerId !== null)) {
    throw new OttlaError(
      "INVALID_REQUEST",
      `brokerId is ${request.brokerId}; a decommission needs one, and other jobs take none`,
      { field: "brokerId" },
    );
  }
  const seen = new Set<string>();
  const waiting = moves.map((move) => checkedMove(image, move, seen));
  const { brokerId, machine } = request;
  const brokerIds = brokerId === null ? [] : leavingNodes(image, brokerId, machine);
  for (const id of brokerIds) checkDrains(image, id, waiting);
  checkRedundancy(image, moves, request.allowFewerRacks ?? false);
  const job: ReassignmentJob = {
    id: request.id,
    kind: request.kind,
    brokerId,
    ...(machine !== undefined && brokerId !== null && { leaving: { machine, brokerIds } }),
    state: "running",
    throttleBytesPerSecond: request.throttleBytesPerSecond,
    maxMovesPerBroker: request.maxMovesPerBroker,
    startedMs: context.wallMs ?? 0,
    endedMs: null,
    movesTotal: waiting.length,
    movesDone: 0,
    bytesTotal: bytesOf(waiting),
    bytesDone: 0,
    waiting,
    moving: [],
  };
  const quorum = brokerIds.length > 0 ? context.quorum?.() : undefined;
  const votes = quorum ? decideHandOverVotes(image, quorum, brokerIds) : [];
  return {
    records: [...votes, { type: "reassignment-job", ...job }],
    reply: replyOf(image, job, context),
  };
}

export function decideDescribeReassignment(
  image: MetadataImage,
  _request: Record<string, never>,
  context: DecideContext,
): Decision<JobReply> {
  const job = image.reassignmentJob;
  return { records: [], reply: job === undefined ? { job: null } : replyOf(image, job, context) };
}

export function decideThrottleReassignment(
  image: MetadataImage,
  { throttleBytesPerSecond }: is.Of<typeof THROTTLE_REASSIGNMENT>,
  context: DecideContext,
): Decision<JobReply> {
  return change(image, { type: "reassignment-job-change", throttleBytesPerSecond }, context);
}

/** Cancelling a cancelled job changes nothing, so that the request can be retried. */
export function decideCancelReassignment(
  image: MetadataImage,
  request: Record<string, never>,
  context: DecideContext,
): Decision<JobReply> {
  const state = image.reassignmentJob?.state;
  return state === "cancelling" || state === "cancelled"
    ? decideDescribeReassignment(image, request, context)
    : change(image, { type: "reassignment-job-change", state: "cancelling" }, context);
}

function change(
  image: MetadataImage,
  record: ReassignmentJobChangeRecord,
  context: DecideContext,
): Decision<JobReply> {
  const job = image.reassignmentJob;
  if (!isActive(job)) {
    throw new OttlaError("NO_REASSIGNMENT_IN_PROGRESS", "no reassignment job is in progress");
  }
  return { records: [record], reply: replyOf(image, changeJob(job, record), context) };
}

function checkedMove(image: MetadataImage, move: NamedMove, seen: Set<string>): JobMove {
  const { partition, from, to, bytes } = move;
  const topic = topicByName(image, move.topic);
  const state = topic?.partitions[partition];
  const name = `${move.topic}-${partition}`;
  if (topic === undefined || state === undefined) refuse(`${name} does not exist`);
  const key = partitionKey(topic.id, partition);
  if (seen.has(key)) refuse(`${name} is listed more than once`);
  seen.add(key);
  if (isMoving(state)) refuse(`${name} is already being reassigned`);
  if (!sameReplicas(state.replicas, from)) {
    refuse(`${name} is on brokers ${state.replicas}, but the plan expects ${from}; plan again`);
  }
  if (to.length === 0 || new Set(to).size !== to.length) {
    refuse(`${name} cannot move to [${to}]: it needs one or more different brokers`);
  }
  const unknown = to.find((id) => !holdsPartitions(image, id));
  if (unknown !== undefined) refuse(`${name} cannot move to broker ${unknown}: not registered`);
  new LimitCheck(image).reassign(topic.name, state, to.length);
  return { topicId: topic.id, partition, from, to, bytes };
}

function checkRedundancy(
  image: MetadataImage,
  moves: readonly NamedMove[],
  allowFewerRacks: boolean,
): void {
  // As in the planner, an empty rack is no rack.
  const rackOf = (id: BrokerId) =>
    holdsPartitions(image, id) ? image.brokers.get(id)?.rack || null : undefined;
  for (const { topic, partition, from, to } of moves) {
    const minIsr = to.length < from.length ? configuredMinIsr(image, topic) : 1;
    const refusal = redundancyRefusal(from, to, { minIsr, allowFewerRacks, rackOf });
    if (refusal !== undefined) refuse(`${topic}-${partition} ${refusal}`);
  }
}

function leavingNodes(
  image: MetadataImage,
  brokerId: BrokerId,
  machine: string | undefined,
): readonly BrokerId[] {
  const ids = chosenNodes(image, machine === undefined ? { brokerIds: [brokerId] } : { machine });
  if (!ids.includes(brokerId))
    refuse(`broker ${brokerId} is not on machine ${machine}; plan again`);
  return ids;
}

function checkDrains(image: MetadataImage, brokerId: BrokerId, moves: readonly JobMove[]): void {
  let left = replicasCountOn(image, brokerId);
  for (const { from, to } of moves) {
    left += Number(to.includes(brokerId)) - Number(from.includes(brokerId));
  }
  if (left === 0) return;
  refuse(
    `the plan leaves ${left} replicas on broker ${brokerId}; plan again, as a user who may describe every topic`,
  );
}

function refuse(message: string): never {
  throw new OttlaError("INVALID_REPLICA_ASSIGNMENT", message, { field: "moves" });
}

function bytesOf(moves: readonly JobMove[]): number {
  return moves.reduce((sum, { bytes }) => sum + bytes, 0);
}

function replyOf(
  image: MetadataImage,
  job: ReassignmentJob,
  context: Pick<DecideContext, "wallMs">,
): JobReply {
  const { waiting, moving, endedMs, ...shown } = job;
  return {
    job: {
      ...shown,
      message: [messageOf(image, job), lostVotes(image, job)].filter(Boolean).join(" "),
      // Two controllers' clocks may differ.
      elapsedMs: Math.max(0, (endedMs ?? context.wallMs ?? 0) - job.startedMs),
      movesSkipped: job.movesTotal - job.movesDone - waiting.length - moving.length,
      bytesLeft: bytesOf(waiting) + bytesOf(moving),
      moving: moving.flatMap(({ topicId, ...move }) => {
        const topic = image.topics.get(topicId);
        return topic === undefined ? [] : [{ topic: topic.name, ...move }];
      }),
    },
  };
}

function subjectOf({ brokerId, leaving }: ReassignmentJob): string {
  return leaving ? `machine ${leaving.machine}` : `broker ${brokerId}`;
}

/** A decommission hands votes over at its start, and nothing hands them back. */
function lostVotes({ voters }: MetadataImage, job: ReassignmentJob): string {
  if (voters === undefined || !["cancelling", "cancelled", "failed"].includes(job.state)) return "";
  const former = voters.outdatedLists.flatMap((list) => list.split(",").map(Number));
  const ids = leavingBrokers(job).filter((id) => former.includes(id) && !voters.ids.includes(id));
  if (ids.length === 0) return "";
  return `The voters stay ${voters.ids.join(", ")}, without ${named("node", ids)}. To change that, run "ottla cluster voters".`;
}

function messageOf(image: MetadataImage, job: ReassignmentJob): string {
  if (job.state === "drained") {
    return job.leaving
      ? `Machine ${job.leaving.machine} holds no replicas. Stop it, and the controller unregisters ${named("node", leavingBrokers(job))}.`
      : `Broker ${job.brokerId} holds no replicas. Stop it, unless its supervisor does, and the controller unregisters it.`;
  }
  if (job.state === "failed") {
    const subject = job.leaving ? `Machine ${job.leaving.machine}` : `Broker ${job.brokerId}`;
    return `${subject} still held replicas after the last move, because some moves were skipped. Decommission it again.`;
  }
  const down = new Set<BrokerId>();
  let offlineCount = 0;
  for (const { topicId, partition, from, to } of [...job.moving, ...job.waiting]) {
    for (const id of job.state === "cancelling" ? from : to) {
      if (image.brokers.get(id)?.fenced !== false) down.add(id);
    }
    if (image.topics.get(topicId)?.partitions[partition]?.leader === NONE) offlineCount++;
  }
  if (down.size > 0) {
    return `Some moves wait for brokers that are down: ${[...down].sort((a, b) => a - b).join(", ")}.`;
  }
  return offlineCount > 0 ? `Moves that wait for their partition's leader: ${offlineCount}.` : "";
}
