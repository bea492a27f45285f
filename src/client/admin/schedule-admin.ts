/** Lists and cancels scheduled records, by asking the leaders of `__scheduled`. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import {
  mergeStops,
  partitionOfSchedule,
  SCHEDULE_LIMITS,
  type ScheduleStop,
  type StoppedSchedules,
  scheduleIdProblem,
} from "../../core/model/schedules.ts";
import { invalidArgument } from "../arguments.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { callLeaders } from "../cluster/leader-calls.ts";
import type { UnaryCalls } from "../cluster/messages.ts";
import type { CallOptions as Call } from "../cluster/transport.ts";
import type { ProducerRecord } from "../producer/records.ts";
import { integer, object, optional, string } from "../shapes.ts";
import { CALL, options } from "./arguments.ts";
import type { CallOptions } from "./types.ts";

/** A record with `delayMs`, `deliverAt` or `cron`, and with an id. */
export interface NewSchedule extends ProducerRecord {
  readonly scheduleId: string;
}

export interface ScheduleName {
  readonly topic: string;
  readonly scheduleId: string;
}

/** A record that has not been delivered yet. */
export interface ScheduleListing extends ScheduleName {
  /** Of the target topic. */
  readonly partition: number;
  /** When it is due next, in ms since the Unix epoch. */
  readonly deliverAt: number;
  /** Both are null unless it recurs. */
  readonly cron: string | null;
  readonly timeZone: string | null;
  /** Of its key, value and headers. */
  readonly sizeBytes: number;
  /** The principal whose rights and quota apply. Null if a release before 0.4.0 stored it. */
  readonly owner: string | null;
  /** What prevents its delivery, or would if it were due now. */
  readonly stopped: ScheduleStop | null;
  /** For `cancelSchedule`. Null below metadata.version 14. */
  readonly revision: string | null;
}

export interface CancelScheduleOptions extends CallOptions {
  /** From `listSchedules`. If the record has been replaced since, the call rejects with PREVIEW_OUTDATED. */
  readonly revision?: string | undefined;
}

export interface ListSchedulesOptions extends CallOptions {
  /** Default: every topic that the caller may describe. */
  readonly topic?: string | undefined;
  /** 1 to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page. */
  readonly cursor?: string | undefined;
}

export interface SchedulePage {
  /** The earliest first. */
  readonly schedules: readonly ScheduleListing[];
  /** On all pages. */
  readonly total: number;
  /** The deliveries that are blocked, on all pages. */
  readonly stopped: readonly StoppedSchedules[];
  /** Null on the last page. */
  readonly cursor: string | null;
}

/** A leader waits up to five seconds for its index. */
const ATTEMPT_MS = 8_000;

export const listSchedulesOptions = options<ListSchedulesOptions>("listSchedules()", {
  ...CALL,
  topic: optional(string),
  limit: optional(integer(1, SCHEDULE_LIMITS.listedCount)),
  cursor: optional((value, field) => {
    if (typeof value === "string" && /^\d{1,15}\.\d{1,9}\.\d{1,15}$/.test(value)) return value;
    throw invalidArgument(field, value, "the cursor of the previous page");
  }),
});

export const cancelScheduleOptions = options<CancelScheduleOptions>("cancelSchedule()", {
  ...CALL,
  revision: optional(string),
});

export const scheduleName = object<ScheduleName>({
  topic: string,
  scheduleId: (value, field) => {
    const problem = scheduleIdProblem(typeof value === "string" ? value : "", true);
    if (problem !== undefined) throw invalidArgument(field, value, problem);
    return value as string;
  },
});

export async function listSchedules(
  cluster: ClusterClient,
  { cursor = "0.0.0", limit = 100, topic = "" }: ListSchedulesOptions,
  call: Call,
): Promise<SchedulePage> {
  // The order is by due time, then by partition of `__scheduled`, then by offset.
  const [dueMs = 0, cursorPartition = 0, offset = 0] = cursor.split(".").map(Number);
  const lists = await Promise.all(
    Array.from({ length: await partitionsCount(cluster, call) }, (_, partition) => {
      const fromDueMs = partition < cursorPartition ? dueMs + 1 : dueMs;
      const fromOffset = partition === cursorPartition ? offset : 0;
      return askLeader(
        cluster,
        partition,
        "ListSchedules",
        { partition, topic, fromDueMs, fromOffset, limit },
        call,
      );
    }),
  );
  const page = lists
    .flatMap(({ schedules }, home) => schedules.map((each) => ({ home, each })))
    .sort(
      (left, right) =>
        left.each.dueMs - right.each.dueMs ||
        left.home - right.home ||
        left.each.offset - right.each.offset,
    )
    .slice(0, limit);
  const total = lists.reduce((sum, { pendingCount }) => sum + pendingCount, 0);
  const last = total > limit ? page[limit - 1] : undefined;
  return {
    schedules: page.map(({ each }) => ({
      topic: each.topic,
      scheduleId: each.id,
      partition: each.partition,
      deliverAt: each.dueMs,
      cron: each.cron || null,
      timeZone: each.timeZone || null,
      sizeBytes: each.sizeBytes,
      owner: each.owner || null,
      revision: each.revision || null,
      stopped:
        each.stopped &&
        ({ reason: each.stopped.reason, message: each.stopped.message } as ScheduleStop),
    })),
    total,
    stopped: mergeStops(lists.flatMap(({ stopped }) => stopped as readonly StoppedSchedules[])),
    cursor: last === undefined ? null : `${last.each.dueMs}.${last.home}.${last.each.offset + 1}`,
  };
}

export async function cancelSchedule(
  cluster: ClusterClient,
  { scheduleId: id, topic }: ScheduleName,
  revision: string | undefined,
  call: Call,
): Promise<{ readonly cancelled: boolean }> {
  // A broker that has not heard of `__scheduled` yet must not make this report that nothing is pending.
  const { partitions } = await cluster.find(
    "FindSchedules",
    { create: true },
    { ...call, hedge: true },
  );
  const { cancelled } = await askLeader(
    cluster,
    partitionOfSchedule(id, partitions),
    "CancelSchedule",
    { topic, id, revision },
    call,
  );
  return { cancelled };
}

export function within<Result>(
  cluster: ClusterClient,
  sent: Promise<Result>,
  timeoutMs: number,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const message = `no acknowledgement within ${timeoutMs} ms; the record may still be scheduled`;
    const timer = cluster.environment.timers.after(Math.max(0, timeoutMs), () =>
      reject(new OttlaError("REQUEST_TIMED_OUT", message)),
    );
    sent.finally(() => timer.cancel()).then(resolve, reject);
  });
}

/** 0 if nothing was ever scheduled. */
async function partitionsCount(cluster: ClusterClient, call: Call): Promise<number> {
  return (await cluster.find("FindSchedules", { create: false }, { ...call, hedge: true }))
    .partitions;
}

async function askLeader<Name extends "ListSchedules" | "CancelSchedule">(
  cluster: ClusterClient,
  partition: number,
  name: Name,
  request: UnaryCalls[Name]["request"],
  whole: Call,
): Promise<UnaryCalls[Name]["response"]> {
  const item = { topic: SCHEDULED_TOPIC, partition };
  const [result] = await callLeaders(
    cluster,
    {
      items: [item],
      attemptMs: ATTEMPT_MS,
      send: async (connection, _items, call) => {
        return [
          {
            ...item,
            error: null,
            leader: null,
            response: await connection.call(name, request, call),
          },
        ];
      },
    },
    whole,
  ).catch((thrown: unknown) => {
    const { code, retriable } = toOttlaError(thrown);
    // A cancellation whose connection broke may have been applied, so it keeps its own error.
    const isOutage = name === "ListSchedules" ? retriable : code === "LEADER_NOT_AVAILABLE";
    if (!isOutage) throw thrown;
    const message =
      "some scheduled records are unavailable, because the broker that keeps them is down or not ready";
    throw new OttlaError(code, message, { cause: thrown });
  });
  return result?.response as UnaryCalls[Name]["response"];
}
