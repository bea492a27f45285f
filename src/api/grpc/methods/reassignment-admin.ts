/** The Admin service's methods that move partitions between brokers. */

import type { JobReply } from "../../../core/metadata/reassignment-commands.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { REASSIGNMENT_LIMITS } from "../../../core/model/reassignment-limits.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import { checkCount, checkName } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";
import { errorMessage, invalid } from "../calls/status.ts";

export const REASSIGNMENT_HANDLERS = {
  AlterPartitionReassignments: alterPartitionReassignments,
  ListPartitionReassignments: listPartitionReassignments,
  StartReassignment: start,
  DescribeReassignment: describe,
  ThrottleReassignment: throttle,
  CancelReassignment: cancel,
} as const;

async function alterPartitionReassignments(
  request: In.AlterPartitionReassignmentsRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.AlterPartitionReassignmentsResponse> {
  const items = checkCount("partitions", request.partitions, LIMITS.partitionsPerTopicCount);
  const partitions = items.map((item) => ({
    topic: checkName("partitions.topic", item.topic),
    partition: item.partition,
    replicas: item.cancel ? null : item.replicas,
  }));
  const asked = { partitions, allowReplicationFactorChange: true };
  const reply = await broker.controller("reassign-partitions", asked, timeoutMs);
  return {
    partitions: reply.partitions.map((each) => ({ ...each, error: errorMessage(each.error) })),
  };
}

async function listPartitionReassignments(
  _request: In.ListPartitionReassignmentsRequest,
  { broker }: AdminCall,
): Promise<Out.ListPartitionReassignmentsResponse> {
  const refusal = broker.refusal("ListPartitionReassignments", "describe", "cluster");
  if (refusal !== undefined) throw new OttlaError(refusal.code, refusal.message);
  const partitions: Out.PartitionReassignment[] = [];
  for (const topic of broker.image().topics.values()) {
    for (const [partition, { adding, removing, replicas }] of topic.partitions.entries()) {
      if (adding.length + removing.length === 0) continue;
      partitions.push({
        topic: topic.name,
        partition,
        replicas,
        addingReplicas: adding.filter((id) => !removing.includes(id)),
        removingReplicas: removing,
      });
    }
  }
  return { partitions };
}

async function start(
  request: In.StartReassignmentRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.ReassignmentJobResponse> {
  const { id, kind } = request;
  if (!id || id.length > 64) throw invalid("id", id, "it must have 1 to 64 characters");
  if (kind !== "reassign" && kind !== "rebalance" && kind !== "decommission") {
    throw invalid("kind", kind, "it must be reassign, rebalance or decommission");
  }
  const moves = checkCount("moves", request.moves, REASSIGNMENT_LIMITS.movesCount).map((move) => ({
    ...move,
    topic: checkName("moves.topic", move.topic),
  }));
  const asked = {
    id,
    kind,
    brokerId: kind === "decommission" ? request.brokerId : null,
    ...(kind === "decommission" && request.machine ? { machine: request.machine } : {}),
    throttleBytesPerSecond: request.throttleBytesPerSecond || null,
    maxMovesPerBroker: request.maxMovesPerBroker || REASSIGNMENT_LIMITS.defaultMovesPerBroker,
    allowFewerRacks: request.allowFewerRacks,
    moves,
  } as const;
  return responseOf(await broker.controller("start-reassignment", asked, timeoutMs));
}

async function describe(
  _request: object,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.ReassignmentJobResponse> {
  return responseOf(await broker.controller("describe-reassignment", {}, timeoutMs));
}

async function throttle(
  request: In.ThrottleReassignmentRequest,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.ReassignmentJobResponse> {
  const asked = { throttleBytesPerSecond: request.throttleBytesPerSecond || null };
  return responseOf(await broker.controller("throttle-reassignment", asked, timeoutMs));
}

async function cancel(
  _request: object,
  { broker, timeoutMs }: AdminCall,
): Promise<Out.ReassignmentJobResponse> {
  return responseOf(await broker.controller("cancel-reassignment", {}, timeoutMs));
}

function responseOf({ job }: JobReply): Out.ReassignmentJobResponse {
  if (job === null) return {};
  return { job: { machine: job.leaving?.machine, brokerIds: job.leaving?.brokerIds, ...job } };
}
