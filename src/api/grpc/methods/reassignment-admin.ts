/** The Admin service's methods that move partitions between brokers. */

import type { JobReply } from "../../../core/metadata/reassignment-commands.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import {
  OPERATIONS_METADATA_VERSION,
  requireMetadataVersion,
} from "../../../core/model/metadata-version.ts";
import { REASSIGNMENT_LIMITS } from "../../../core/model/reassignment-limits.ts";
import { ottla } from "../../../gen/ottla.js";
import { checkCount, checkName } from "../calls/checks.ts";
import { type AdminCall, method } from "../calls/method.ts";
import { errorMessage, invalid } from "../calls/status.ts";

const v1 = ottla.v1;
type JobResponse = ottla.v1.ReassignmentJobResponse.$Properties;

export const REASSIGNMENT_METHODS = {
  AlterPartitionReassignments: method(
    v1.AlterPartitionReassignmentsRequest,
    v1.AlterPartitionReassignmentsResponse,
    alterPartitionReassignments,
  ),
  ListPartitionReassignments: method(
    v1.ListPartitionReassignmentsRequest,
    v1.ListPartitionReassignmentsResponse,
    listPartitionReassignments,
  ),
  StartReassignment: method(v1.StartReassignmentRequest, v1.ReassignmentJobResponse, start),
  DescribeReassignment: method(
    v1.DescribeReassignmentRequest,
    v1.ReassignmentJobResponse,
    describe,
  ),
  ThrottleReassignment: method(
    v1.ThrottleReassignmentRequest,
    v1.ReassignmentJobResponse,
    throttle,
  ),
  CancelReassignment: method(v1.CancelReassignmentRequest, v1.ReassignmentJobResponse, cancel),
} as const;

async function alterPartitionReassignments(
  request: ottla.v1.AlterPartitionReassignmentsRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<ottla.v1.AlterPartitionReassignmentsResponse.$Properties> {
  const items = checkCount("partitions", request.partitions, LIMITS.partitionsPerTopicCount);
  const partitions = items.map((item) => ({
    topic: checkName("partitions.topic", item.topic),
    partition: item.partition ?? 0,
    replicas: item.cancel ? null : (item.replicas ?? []),
  }));
  const asked = { partitions, allowReplicationFactorChange: true };
  const reply = await broker.controller("reassign-partitions", asked, timeoutMs);
  return {
    partitions: reply.partitions.map((each) => ({ ...each, error: errorMessage(each.error) })),
  };
}

async function listPartitionReassignments(
  _request: ottla.v1.ListPartitionReassignmentsRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.ListPartitionReassignmentsResponse.$Properties> {
  const refusal = broker.refusal("ListPartitionReassignments", "describe", "cluster");
  if (refusal !== undefined) throw new OttlaError(refusal.code, refusal.message);
  const partitions: ottla.v1.PartitionReassignment.$Properties[] = [];
  for (const topic of broker.image().topics.values()) {
    for (const [partition, { adding, removing, replicas }] of topic.partitions.entries()) {
      if (adding.length + removing.length === 0) continue;
      partitions.push({
        topic: topic.name,
        partition,
        replicas: [...replicas],
        addingReplicas: adding.filter((id) => !removing.includes(id)),
        removingReplicas: [...removing],
      });
    }
  }
  return { partitions };
}

async function start(
  request: ottla.v1.StartReassignmentRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<JobResponse> {
  const { id, kind } = request;
  if (!id || id.length > 64) throw invalid("id", id ?? "", "it must have 1 to 64 characters");
  if (kind !== "reassign" && kind !== "rebalance" && kind !== "decommission") {
    throw invalid("kind", kind ?? "", "it must be reassign, rebalance or decommission");
  }
  const moves = checkCount("moves", request.moves, REASSIGNMENT_LIMITS.movesCount).map((move) => ({
    topic: checkName("moves.topic", move.topic),
    partition: move.partition ?? 0,
    from: move.from ?? [],
    to: move.to ?? [],
    bytes: move.bytes ?? 0,
  }));
  const asked = {
    id,
    kind,
    brokerId: kind === "decommission" ? (request.brokerId ?? 0) : null,
    ...(kind === "decommission" && request.machine ? { machine: request.machine } : {}),
    throttleBytesPerSecond: request.throttleBytesPerSecond || null,
    maxMovesPerBroker: request.maxMovesPerBroker || REASSIGNMENT_LIMITS.defaultMovesPerBroker,
    allowFewerRacks: request.allowFewerRacks ?? false,
    moves,
  } as const;
  requireJobs(broker);
  return responseOf(await broker.controller("start-reassignment", asked, timeoutMs));
}

async function describe(_request: object, { broker, timeoutMs }: AdminCall): Promise<JobResponse> {
  if (hasOlderBroker(broker)) return {};
  return responseOf(await broker.controller("describe-reassignment", {}, timeoutMs));
}

async function throttle(
  request: ottla.v1.ThrottleReassignmentRequest.$Properties,
  { broker, timeoutMs }: AdminCall,
): Promise<JobResponse> {
  requireJobs(broker);
  const asked = { throttleBytesPerSecond: request.throttleBytesPerSecond || null };
  return responseOf(await broker.controller("throttle-reassignment", asked, timeoutMs));
}

async function cancel(_request: object, { broker, timeoutMs }: AdminCall): Promise<JobResponse> {
  requireJobs(broker);
  return responseOf(await broker.controller("cancel-reassignment", {}, timeoutMs));
}

/** Whether the controller may run a release that does not know the job's requests. */
function hasOlderBroker(broker: AdminCall["broker"]): boolean {
  const { brokers, metadataVersion } = broker.image();
  return (
    metadataVersion < OPERATIONS_METADATA_VERSION &&
    [...brokers.values()].some(({ features }) => features[1] < OPERATIONS_METADATA_VERSION)
  );
}

/** Otherwise the controller checks the level, because this broker's image may lag an upgrade. */
function requireJobs(broker: AdminCall["broker"]): void {
  if (!hasOlderBroker(broker)) return;
  const { metadataVersion } = broker.image();
  requireMetadataVersion(metadataVersion, OPERATIONS_METADATA_VERSION, "a reassignment job");
}

function responseOf({ job }: JobReply): JobResponse {
  if (job === null) return {};
  const moving = job.moving.map((move) => ({ ...move, from: [...move.from], to: [...move.to] }));
  const { leaving, ...rest } = job;
  const machine = leaving && { machine: leaving.machine, brokerIds: [...leaving.brokerIds] };
  return { job: { ...rest, ...machine, moving } };
}
