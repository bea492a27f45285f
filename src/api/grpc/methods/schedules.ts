/** The methods of the Admin service for scheduled records. */
import { OttlaError } from "../../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
import {
  JOBS_METADATA_VERSION,
  requireMetadataVersion,
  SCHEDULES_METADATA_VERSION,
} from "../../../core/model/metadata-version.ts";
import { SCHEDULE_LIMITS, scheduleIdProblem } from "../../../core/model/schedules.ts";
import { ottla } from "../../../gen/ottla.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { checkName, checkNumber } from "../calls/checks.ts";
import { type AdminCall, method } from "../calls/method.ts";
import { invalid } from "../calls/status.ts";

const { v1 } = ottla;

export const SCHEDULE_METHODS = {
  FindSchedules: method(v1.FindSchedulesRequest, v1.FindSchedulesResponse, find),
  ListSchedules: method(v1.ListSchedulesRequest, v1.ListSchedulesResponse, list),
  CancelSchedule: method(v1.CancelScheduleRequest, v1.CancelScheduleResponse, cancel),
} as const;

function requireLevel(broker: CallerApi): void {
  const { clusterId, metadataVersion } = broker.image();
  if (clusterId === undefined) {
    throw new OttlaError(
      "BROKER_NOT_AVAILABLE",
      `broker ${broker.brokerId} has no cluster metadata yet`,
    );
  }
  requireMetadataVersion(metadataVersion, SCHEDULES_METADATA_VERSION, "a scheduled record");
}

async function find(
  request: ottla.v1.FindSchedulesRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.FindSchedulesResponse.$Properties> {
  const create = request.create ?? false;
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
  request: ottla.v1.ListSchedulesRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.ListSchedulesResponse.$Properties> {
  const { listedCount } = SCHEDULE_LIMITS;
  const limit = request.limit || listedCount;
  if (limit > listedCount) throw invalid("limit", limit, `it must be 1 to ${listedCount}`);
  requireLevel(broker);
  const { pendingCount, schedules, stopped } = await broker.listSchedules({
    partition: request.partition ?? 0,
    topic: request.topic ? checkName("topic", request.topic) : undefined,
    from: {
      dueMs: checkNumber("from_due_ms", request.fromDueMs, 0),
      offset: checkNumber("from_offset", request.fromOffset, 0),
    },
    limit,
  });
  return { schedules: [...schedules], pendingCount, stopped: [...stopped] };
}

async function cancel(
  request: ottla.v1.CancelScheduleRequest.$Properties,
  { broker }: AdminCall,
): Promise<ottla.v1.CancelScheduleResponse.$Properties> {
  const id = request.id ?? "";
  const problem = scheduleIdProblem(id, true);
  if (problem !== undefined) throw invalid("id", id, `expected ${problem}`);
  requireLevel(broker);
  return {
    cancelled: await broker.cancelSchedule({ topic: checkName("topic", request.topic), id }),
  };
}
