/** Reads the headers of a record that a client wrote to `__scheduled`. Throws INVALID_RECORD. */
import type { TopicConfig } from "../../../../config/topic-config.ts";
import { text } from "../../../../core/base/bytes.ts";
import { isoTime } from "../../../../core/base/iso-time.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import {
  DELIVERY_HEADERS,
  SCHEDULE_HEADERS as HEADERS,
  SCHEDULE_LIMITS,
  scheduleIdProblem,
} from "../../../../core/model/schedules.ts";
import { BATCH_HEADER_BYTES } from "../../../../core/record/batch.ts";
import type { RecordHeader } from "../../../../core/record/records.ts";

type Name = keyof typeof HEADERS;

export type When =
  | { readonly type: "cancel" }
  | { readonly type: "at"; readonly dueMs: number }
  | { readonly type: "cron"; readonly cron: string; readonly timeZone: string };

export interface ScheduleRequest {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly id: string | undefined;
  readonly when: When;
  /** The record's own. */
  readonly headers: readonly RecordHeader[];
}

const PREFIX = "ottla.schedule.";
const NAMES = new Map<string, Name>(
  Object.entries(HEADERS).map(([name, key]) => [key, name as Name]),
);
const WHENS = ["delayMs", "at", "cron", "cancel"] as const;
const VALUE_BYTES = 1_024;

/** `nowMs` is the time from which a delay counts. */
export function readRequest(all: readonly RecordHeader[], nowMs: number): ScheduleRequest {
  const given: Partial<Record<Name, string>> = {};
  const headers: RecordHeader[] = [];
  for (const header of all) {
    const { key, value } = header;
    const name = NAMES.get(key);
    if (name !== undefined) {
      if (given[name] !== undefined) throw refusal(`the header ${key} is given twice`);
      if (value === null || value.length > VALUE_BYTES) {
        throw refusal(`the header ${key} must be text of at most ${VALUE_BYTES} bytes`);
      }
      given[name] = text(value);
    } else if (key.startsWith(PREFIX)) {
      const known = Object.values(HEADERS).join(", ");
      throw refusal(`the header ${key.slice(0, 100)} is not known; expected one of ${known}`);
    } else if (key !== DELIVERY_HEADERS.at && key !== DELIVERY_HEADERS.id) headers.push(header);
  }
  const { id, topic } = given;
  if (topic === undefined) throw refusal(`the header ${HEADERS.topic} is missing`);
  const when = whenOf(given, nowMs);
  if (id === undefined && when.type !== "at") {
    throw refusal(`${HEADERS[when.type]} needs the header ${HEADERS.id}`);
  }
  const problem = id === undefined ? undefined : scheduleIdProblem(id, when.type === "cancel");
  if (problem !== undefined) throw invalid("id", id ?? "", problem);
  if (given.partition !== undefined && !/^\d{1,9}$/.test(given.partition)) {
    throw invalid("partition", given.partition, "an integer of at least 0");
  }
  const partition = given.partition === undefined ? undefined : Number(given.partition);
  return { topic, partition, id, when, headers };
}

function whenOf(given: Partial<Record<Name, string>>, nowMs: number): When {
  const { at, cancel, cron, delayMs, timeZone } = given;
  const { aheadMs, cronCharacters, earliestAtMs } = SCHEDULE_LIMITS;
  if (WHENS.filter((name) => given[name] !== undefined).length !== 1) {
    throw refusal(
      `expected exactly one of the headers ${WHENS.map((name) => HEADERS[name]).join(", ")}`,
    );
  }
  if (timeZone !== undefined && cron === undefined) {
    throw refusal(`${HEADERS.timeZone} needs the header ${HEADERS.cron}`);
  }
  if (cancel !== undefined) {
    if (cancel !== "true") throw invalid("cancel", cancel, "true");
    return { type: "cancel" };
  }
  if (cron !== undefined) {
    if (cron.length > cronCharacters)
      throw invalid("cron", cron, `at most ${cronCharacters} characters`);
    if (timeZone === "") throw invalid("timeZone", "", "a name such as Europe/Berlin");
    return { type: "cron", cron: cron.trim(), timeZone: timeZone ?? "UTC" };
  }
  if (delayMs !== undefined) {
    if (!/^\d{1,16}$/.test(delayMs) || Number(delayMs) > aheadMs) {
      throw invalid("delayMs", delayMs, `an integer of 0 to ${aheadMs}`);
    }
    // The clock reads whole milliseconds, so up to one more may have passed.
    return { type: "at", dueMs: Math.floor(nowMs) + 1 + Number(delayMs) };
  }
  const time = at ?? "";
  const isIso = /^\d{4}-\d{2}-\d{2}T.+(?:Z|[+-]\d{2}:?\d{2})$/i.test(time);
  const dueMs = /^\d{1,16}$/.test(time) ? Number(time) : isIso ? isoTime(time) : Number.NaN;
  if (dueMs >= earliestAtMs && dueMs <= nowMs + aheadMs) return { type: "at", dueMs };
  const allowed =
    "milliseconds since 1970 or an ISO 8601 time with a zone, after 2001 and at most ten years ahead";
  throw invalid("at", time, allowed);
}

/** The reason why the target would refuse a record that adds `sizeBytes` to a batch. */
export function targetRefusal(
  topic: string,
  config: Pick<TopicConfig, "cleanupPolicy" | "maxMessageBytes">,
  record: { readonly hasKey: boolean; readonly sizeBytes: number },
): OttlaError | undefined {
  if (!record.hasKey && config.cleanupPolicy.includes("compact")) {
    return refusal(
      `the record has no key, which topic ${topic} requires with cleanup.policy=compact`,
    );
  }
  const batchBytes = BATCH_HEADER_BYTES + record.sizeBytes;
  const { recordBytes } = SCHEDULE_LIMITS;
  if (batchBytes <= Math.min(config.maxMessageBytes, recordBytes)) return undefined;
  const limit =
    config.maxMessageBytes < recordBytes
      ? `max.message.bytes of topic ${topic} allows ${config.maxMessageBytes}`
      : `the limit for a scheduled record is ${recordBytes}`;
  return new OttlaError(
    "MESSAGE_TOO_LARGE",
    `the record needs ${batchBytes} bytes uncompressed; ${limit}`,
  );
}

export function refusal(message: string): OttlaError {
  return new OttlaError("INVALID_RECORD", message);
}

function invalid(name: Name, value: string, allowed: string): OttlaError {
  return refusal(`${HEADERS[name]} is ${JSON.stringify(value.slice(0, 100))}; expected ${allowed}`);
}
