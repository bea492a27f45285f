/** The methods of the Admin service for scheduled records. */
import { OttlaError } from "../../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../../core/model/internal-topics.ts";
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

function requireMetadata(broker: CallerApi): void {
  const { clusterId } = broker.image();
  if (clusterId === undefined) {
    throw new OttlaError(
      "BROKER_NOT_AVAILABLE",
      `broker ${broker.brokerId} has no cluster metadata yet`,
    );
  }
}

async function find(
  { create }: In.FindSchedulesRequest,
  { broker }: AdminCall,
): Promise<Out.FindSchedulesResponse> {
  requireMetadata(broker);
  const [found] = await broker.topics([SCHEDULED_TOPIC], create);
  if (found !== undefined && !("code" in found)) {
    return { partitions: found.partitions.length, deduplicates: true };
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
  requireMetadata(broker);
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
  requireMetadata(broker);
  return {
    cancelled: await broker.cancelSchedule({ topic: checkName("topic", topic), id, revision }),
  };
}
