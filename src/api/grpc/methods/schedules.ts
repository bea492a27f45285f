/** The methods of the Admin service for scheduled records. */
import { OttlaError } from "../../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
import {
  JOBS_METADATA_VERSION,
  requireMetadataVersion,
  SCHEDULES_METADATA_VERSION,
} from "../../../core/model/metadata-version.ts";
import { SCHEDULE_LIMITS, scheduleIdProblem } from "../../../core/model/schedules.ts";
import type { In, Out } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { checkName, checkNumber } from "../calls/checks.ts";
import type { AdminCall } from "../calls/method.ts";
import { invalid } from "../calls/status.ts";

export const SCHEDULE_HANDLERS = {
  FindSchedules: find,
  ListSchedules: list,
  CancelSchedule: cancel,
} as const;

function requireLevel(broker: CallerApi): void {
  const { clusterId, metadataVersion } = broker.image();
  if (clusterId === undefined) {
    throw new OttlaError(
      "BROKER_NOT_AVAILABLE",
      `broker ${broker.brokerId} has no cluster metadata yet`,
    );
  }
  requireMetadataVersion(
    metadataVersion,
    SCHEDULES_METADATA_VERSION,
    "a scheduled or deduplicated record",
  );
}

async function find(
  { create }: In.FindSchedulesRequest,
  { broker }: AdminCall,
): Promise<Out.FindSchedulesResponse> {
  requireLevel(broker);
  const [found] = await broker.topics([SCHEDULED_TOPIC], create);
  if (found !== undefined && !("code" in found)) {
    const deduplicates = broker.image().metadataVersion >= JOBS_METADATA_VERSION;
    return { partitions: found.partitions.length, deduplicates };
  }
  if (found === undefined || (!create && found.code === "UNKNOWN_TOPIC_OR_PARTITION"))
    return { partitions: 0 };
  const hint =
    found.code === "TOPIC_AUTHORIZATION_FAILED"
      ? ", which any right on a target topic includes"
      : "";
  throw new OttlaError(found.code, found.message + hint);
}

async function list(
  request: In.ListSchedulesRequest,
  { broker }: AdminCall,
): Promise<Out.ListSchedulesResponse> {
  const { listedCount } = SCHEDULE_LIMITS;
  const limit = request.limit || listedCount;
  if (limit > listedCount) throw invalid("limit", limit, `it must be 1 to ${listedCount}`);
  requireLevel(broker);
  return await broker.listSchedules({
    partition: request.partition,
    topic: request.topic ? checkName("topic", request.topic) : undefined,
    from: {
      dueMs: checkNumber("from_due_ms", request.fromDueMs, 0),
      offset: checkNumber("from_offset", request.fromOffset, 0),
    },
    limit,
  });
}

async function cancel(
  { id, revision, topic }: In.CancelScheduleRequest,
  { broker }: AdminCall,
): Promise<Out.CancelScheduleResponse> {
  const problem = scheduleIdProblem(id, true);
  if (problem !== undefined) throw invalid("id", id, `expected ${problem}`);
  requireLevel(broker);
  return {
    cancelled: await broker.cancelSchedule({ topic: checkName("topic", topic), id, revision }),
  };
}
