/** What clients and brokers agree on about scheduled records: headers, limits, routing and listings. */
import { partitionOfKey } from "../base/murmur2.ts";
import type { Offset, PartitionIndex } from "./ids.ts";

/** The headers of a record that is written to `__scheduled`. Their values are text. */
export const SCHEDULE_HEADERS = {
  topic: "ottla.schedule.topic",
  partition: "ottla.schedule.partition",
  delayMs: "ottla.schedule.delay.ms",
  at: "ottla.schedule.at",
  id: "ottla.schedule.id",
  cron: "ottla.schedule.cron",
  timeZone: "ottla.schedule.timezone",
  cancel: "ottla.schedule.cancel",
} as const;

/** The headers that a delivered record gets. */
export const DELIVERY_HEADERS = { at: "ottla.scheduled.at", id: "ottla.scheduled.id" } as const;

export const SCHEDULE_LIMITS = {
  idCharacters: 255,
  cronCharacters: 255,
  /** Ten years. A later time is more likely in the wrong unit. */
  aheadMs: 3_653 * 86_400_000,
  /** 2001. An earlier time is more likely in seconds. */
  earliestAtMs: 1_000_000_000_000,
  /** A claim holds the record and its next occurrence, and must fit one batch. */
  recordBytes: 4 * 1024 * 1024,
  /** How long the id and `deliverAt` of a delivered record are kept, and how long after a repeat. */
  rememberedMs: 30 * 86_400_000,
  rememberedAgainMs: 366 * 86_400_000,
  listedCount: 1_000,
} as const;

/** A record without an id gets `@<partition>.<unique text>`. */
export function isGeneratedId(id: string): boolean {
  return id.startsWith("@");
}

/** The partition of `__scheduled` that holds the id. Kafka's default partitioner agrees. */
export function partitionOfSchedule(id: string, partitionsCount: number): PartitionIndex {
  const named = /^@(\d{1,9})\./.exec(id)?.[1];
  return named === undefined
    ? partitionOfKey(id, partitionsCount)
    : Number(named) % partitionsCount;
}

/** Returns what an id must be, if this one is not. */
export function scheduleIdProblem(id: string, allowsGenerated: boolean): string | undefined {
  if (
    id === "" ||
    id.length > SCHEDULE_LIMITS.idCharacters ||
    /[\p{Cs}\p{Cc}\uFFFD\uFEFF]/u.test(id)
  ) {
    return `text of 1 to ${SCHEDULE_LIMITS.idCharacters} characters, without control characters`;
  }
  if (allowsGenerated || !isGeneratedId(id)) return undefined;
  return "an id that does not start with @, which marks the ids that brokers generate";
}

/** The order of delivery within a partition of `__scheduled`. */
export interface DuePlace {
  readonly dueMs: number;
  readonly offset: Offset;
}

export function compareDue(left: DuePlace, right: DuePlace): number {
  return left.dueMs - right.dueMs || left.offset - right.offset;
}

export interface PendingSchedule extends DuePlace {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly id: string;
  /** Both are "" unless the record recurs. */
  readonly cron: string;
  readonly timeZone: string;
  readonly sizeBytes: number;
  /** "" if it was stored without one. */
  readonly owner: string;
  readonly stopped: ScheduleStop | null;
  /** "" while a broker may not know revisions. */
  readonly revision: string;
}

export const STOP_REASONS = [
  "unauthorized",
  "throttled",
  "unavailable",
  "refused",
  "transaction",
  "standby",
] as const;

/** Why a scheduled record cannot be delivered. */
export interface ScheduleStop {
  readonly reason: (typeof STOP_REASONS)[number];
  readonly message: string;
}

/** The records for a topic that wait for one reason. The message is that of one of them. */
export interface StoppedSchedules extends ScheduleStop {
  readonly topic: string;
  readonly count: number;
}

/** Returns one sum for each topic and reason. */
export function mergeStops(stops: readonly StoppedSchedules[]): StoppedSchedules[] {
  const sums = new Map<string, StoppedSchedules>();
  for (const { count, message, reason, topic } of stops) {
    const name = `${topic} ${reason}`;
    sums.set(name, { topic, reason, message, count: count + (sums.get(name)?.count ?? 0) });
  }
  return [...sums.values()];
}
