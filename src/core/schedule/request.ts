/** Reads the headers of a record that a client wrote to `__scheduled`. Throws INVALID_RECORD. */

import { text } from "../base/bytes.ts";
import { isoTime } from "../base/iso-time.ts";
import type { TopicConfig } from "../config/topic-config.ts";
import {
  DEDUPLICATED_HEADER,
  DEDUPLICATION_HEADERS,
  DEDUPLICATION_LIMITS,
  deduplicationIdProblem,
  isDeduplicationHeader,
} from "../model/deduplication.ts";
import { OttlaError } from "../model/errors.ts";
import {
  DELIVERY_HEADERS,
  SCHEDULE_HEADERS,
  SCHEDULE_LIMITS,
  scheduleIdProblem,
} from "../model/schedules.ts";
import { BATCH_HEADER_BYTES } from "../record/batch.ts";
import type { RecordHeader } from "../record/records.ts";
import { encode } from "./slab.ts";

const HEADERS = { ...SCHEDULE_HEADERS, ...DEDUPLICATION_HEADERS };
type Name = keyof typeof HEADERS;

export type When =
  | { readonly type: "cancel" }
  /** A record without a delay, which is acknowledged once it is in its topic. */
  | { readonly type: "now" }
  /** `isFixed`: the client gave the time, not a delay. */
  | { readonly type: "at"; readonly dueMs: number; readonly isFixed?: true }
  | { readonly type: "cron"; readonly cron: string; readonly timeZone: string };

export interface DeduplicationRequest {
  readonly id: string;
  readonly ttlMs: number;
  readonly token: string | undefined;
}

export interface ScheduleRequest {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly id: string | undefined;
  readonly when: When;
  readonly deduplication?: DeduplicationRequest;
  /** Those to deliver. */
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
    } else if (key.startsWith(PREFIX) || isDeduplicationHeader(header)) {
      const known = Object.values(HEADERS).join(", ");
      throw refusal(`the header ${key.slice(0, 100)} is not known; expected one of ${known}`);
    } else if (key !== DELIVERY_HEADERS.at && key !== DELIVERY_HEADERS.id) headers.push(header);
  }
  const { id, topic } = given;
  if (topic === undefined) throw refusal(`the header ${HEADERS.topic} is missing`);
  const deduplication = deduplicationOf(given);
  const when = whenOf(given, nowMs);
  if (id === undefined && when.type !== "at" && when.type !== "now") {
    throw refusal(`${HEADERS[when.type]} needs the header ${HEADERS.id}`);
  }
  const problem = id === undefined ? undefined : scheduleIdProblem(id, when.type === "cancel");
  if (problem !== undefined) throw invalid("id", id ?? "", problem);
  if (given.partition !== undefined && !/^\d{1,9}$/.test(given.partition)) {
    throw invalid("partition", given.partition, "an integer of at least 0");
  }
  const partition = given.partition === undefined ? undefined : Number(given.partition);
  if (deduplication === undefined) return { topic, partition, id, when, headers };
  const own = headers.filter(({ key }) => key !== DEDUPLICATED_HEADER);
  own.push({ key: DEDUPLICATED_HEADER, value: encode(deduplication.id) });
  return { topic, partition, id, when, deduplication, headers: own };
}

function deduplicationOf(given: Partial<Record<Name, string>>): DeduplicationRequest | undefined {
  const { deduplicationId: id, token, ttlMs } = given;
  if ((id ?? ttlMs ?? token) === undefined) return undefined;
  if (id === undefined || ttlMs === undefined) {
    throw refusal(
      `deduplication needs the headers ${HEADERS.deduplicationId} and ${HEADERS.ttlMs}`,
    );
  }
  const other = (["id", "cron", "cancel"] as const).find((name) => given[name] !== undefined);
  if (other !== undefined) {
    throw refusal(`${HEADERS.deduplicationId} cannot be combined with ${HEADERS[other]}`);
  }
  const problem = deduplicationIdProblem(id);
  if (problem !== undefined) throw invalid("deduplicationId", id, problem);
  const { tokenCharacters, ttlMs: mostMs } = DEDUPLICATION_LIMITS;
  if (!/^\d{1,16}$/.test(ttlMs) || Number(ttlMs) < 1 || Number(ttlMs) > mostMs) {
    throw invalid("ttlMs", ttlMs, `an integer of 1 to ${mostMs}`);
  }
  if (token !== undefined && token.length > tokenCharacters) {
    throw invalid("token", token, `at most ${tokenCharacters} characters`);
  }
  return { id, ttlMs: Number(ttlMs), token };
}

function whenOf(given: Partial<Record<Name, string>>, nowMs: number): When {
  const { at, cancel, cron, delayMs, timeZone } = given;
  const { aheadMs, cronCharacters, earliestAtMs } = SCHEDULE_LIMITS;
  const { length: count } = WHENS.filter((name) => given[name] !== undefined);
  if (count > 1 || (count === 0 && given.deduplicationId === undefined)) {
    throw refusal(
      `expected exactly one of the headers ${WHENS.map((name) => HEADERS[name]).join(", ")}`,
    );
  }
  if (timeZone !== undefined && cron === undefined) {
    throw refusal(`${HEADERS.timeZone} needs the header ${HEADERS.cron}`);
  }
  if (count === 0 || (delayMs === "0" && given.id === undefined)) return { type: "now" };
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
  if (dueMs >= earliestAtMs && dueMs <= nowMs + aheadMs)
    return { type: "at", dueMs, isFixed: true };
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
