/** Turns a record with a delay, a time, a cron expression or a deduplication id into a record for `__scheduled`. */

import { utf8 } from "../../core/base/bytes.ts";
import { partitionOfKey } from "../../core/base/murmur2.ts";
import { partitionOfDeduplication } from "../../core/model/deduplication.ts";
import { OttlaError } from "../../core/model/errors.ts";
import {
  partitionOfSchedule,
  SCHEDULE_HEADERS,
  SCHEDULE_LIMITS,
  scheduleIdProblem,
} from "../../core/model/schedules.ts";
import type { RecordHeader } from "../../core/record/records.ts";
import { invalidArgument } from "../arguments.ts";
import { warnOnce } from "../check-options.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { checkTopicName } from "../topic-name.ts";
import { recordBytes } from "./core/producer-core.ts";
import { isDeduplicated, type PreparedRecord, type RecordInput, withOwnBytes } from "./records.ts";

export interface ScheduledSendsOptions {
  readonly cluster: ClusterClient;
  readonly maxBlockMs: number;
  /** The application's partitioner, if it has one. Without it, the broker picks the target partition. */
  readonly partitioner:
    | ((topic: string, record: PreparedRecord, partitionsCount: number) => number)
    | undefined;
}

export interface Wrapping {
  readonly headers: readonly RecordHeader[];
  readonly id: string | undefined;
  readonly deduplicates: boolean;
}

/** Records with neither id, key nor partition go to one partition this many at a time. */
const STICKY_COUNT = 256;
const COUNT_MAX_AGE_MS = 60_000;
const PAST_WARNING =
  "a record with a scheduleId has a deliverAt over 30 days ago, and the brokers may have forgotten its delivery; to deliver it once, stop sending it, or use deduplication with a long ttlMs";

/** Throws INVALID_ARGUMENT. The broker checks the rest, such as the cron expression. */
export function scheduleHeaders(
  topic: string,
  fields: RecordInput<unknown, unknown>,
  nowMs: number,
): RecordHeader[] {
  const { cron, delayMs, deliverAt, scheduleId, timeZone } = fields;
  const { aheadMs, earliestAtMs, rememberedMs } = SCHEDULE_LIMITS;
  checkTopicName(topic);
  const { length: count } = [delayMs, deliverAt, cron].filter((each) => each !== undefined);
  if (count > 1 || (count === 0 && !isDeduplicated(fields))) {
    throw misuse("delayMs", "a scheduled record needs exactly one of delayMs, deliverAt and cron");
  }
  const headers = [header("topic", topic)];
  if (delayMs !== undefined) {
    if (typeof delayMs !== "number" || !(delayMs >= 0 && delayMs <= aheadMs)) {
      throw invalidArgument("delayMs", delayMs, `a number of 0 to ${aheadMs}`);
    }
    headers.push(header("delayMs", Math.ceil(delayMs)));
  }
  if (deliverAt !== undefined) {
    // `instanceof` fails for a Date of another realm, as under Jest.
    const atMs = typeof deliverAt === "number" ? deliverAt : deliverAt?.getTime?.();
    if (!(atMs >= earliestAtMs && atMs <= nowMs + aheadMs)) {
      throw invalidArgument(
        "deliverAt",
        deliverAt,
        "a Date or ms since the Unix epoch, after 2001 and at most ten years ahead",
      );
    }
    if (scheduleId !== undefined && atMs < nowMs - rememberedMs) warnOnce(PAST_WARNING);
    headers.push(header("at", Math.ceil(atMs)));
  }
  if (cron !== undefined) {
    if (typeof cron !== "string")
      throw invalidArgument("cron", cron, 'a string such as "0 9 * * 1-5"');
    if (scheduleId === undefined)
      throw misuse("scheduleId", "cron needs a scheduleId, by which it is replaced or cancelled");
    headers.push(header("cron", cron));
  }
  if (timeZone !== undefined) {
    if (typeof timeZone !== "string")
      throw invalidArgument("timeZone", timeZone, 'a string such as "Europe/Berlin"');
    if (cron === undefined) throw misuse("timeZone", "timeZone applies only to cron");
    headers.push(header("timeZone", timeZone));
  }
  if (scheduleId !== undefined) {
    const problem = scheduleIdProblem(typeof scheduleId === "string" ? scheduleId : "", false);
    if (problem !== undefined) throw invalidArgument("scheduleId", scheduleId, problem);
    headers.push(header("id", scheduleId));
  }
  return headers;
}

export class ScheduledSends {
  readonly #options: ScheduledSendsOptions;
  /** Of `__scheduled`, which never gains partitions. A promise while the brokers are asked. */
  #partitionsCount: number | Promise<number> | undefined;
  readonly #targets = new Map<
    string,
    { readonly count: Promise<number>; readonly askedMs: number }
  >();
  #unkeyedCount: number;

  constructor(options: ScheduledSendsOptions) {
    this.#options = options;
    this.#unkeyedCount = options.cluster.environment.random.below(1_024) * STICKY_COUNT;
  }

  /** A record that has to wait owns its bytes. */
  wrap(
    topic: string,
    { deduplicates, headers, id }: Wrapping,
    prepared: PreparedRecord | Promise<PreparedRecord>,
  ): PreparedRecord | Promise<PreparedRecord> {
    const count = this.#count();
    const { partitioner } = this.#options;
    const finish = (
      record: PreparedRecord,
      partitionsCount: number,
      target = record.partition,
    ): PreparedRecord => {
      const { key, timestamp, value } = record;
      const all = [...record.headers, ...headers];
      if (target !== undefined) all.push(header("partition", target));
      const partition = deduplicates
        ? partitionOfDeduplication(topic, partitionsCount)
        : this.#partitionOf(id, key ?? target?.toString(), partitionsCount);
      return {
        key,
        value,
        timestamp,
        partition,
        headers: all,
        bytes: recordBytes(key, value, all),
      };
    };
    if (typeof count === "number" && !(prepared instanceof Promise) && partitioner === undefined) {
      return finish(prepared, count);
    }
    const kept = prepared instanceof Promise ? prepared : withOwnBytes(prepared);
    const wrapped = Promise.all([kept, count]).then(async ([record, partitionsCount]) => {
      if (partitioner === undefined || record.partition !== undefined)
        return finish(record, partitionsCount);
      return finish(
        record,
        partitionsCount,
        partitioner(topic, record, await this.#targetCount(topic)),
      );
    });
    // If another record of a batch fails first, this promise is dropped.
    wrapped.catch(() => undefined);
    return wrapped;
  }

  /** Records of one key take one path, so they keep their order. */
  #partitionOf(
    id: string | undefined,
    key: Uint8Array | string | undefined,
    count: number,
  ): number {
    if (id !== undefined) return partitionOfSchedule(id, count);
    if (key !== undefined) return partitionOfKey(key, count);
    return Math.floor(this.#unkeyedCount++ / STICKY_COUNT) % count;
  }

  #count(): number | Promise<number> {
    const { cluster, maxBlockMs } = this.#options;
    this.#partitionsCount ??= cluster
      .find("FindSchedules", { create: true }, { timeoutMs: maxBlockMs, hedge: true })
      .then(
        ({ partitions }) => {
          this.#partitionsCount = partitions;
          return partitions;
        },
        (thrown: unknown) => {
          this.#partitionsCount = undefined;
          throw thrown;
        },
      );
    return this.#partitionsCount;
  }

  #targetCount(topic: string): Promise<number> {
    const { cluster, maxBlockMs } = this.#options;
    const askedMs = cluster.nowMs();
    for (const [name, oldest] of this.#targets) {
      if (askedMs - oldest.askedMs < COUNT_MAX_AGE_MS) break;
      this.#targets.delete(name);
    }
    const known = this.#targets.get(topic);
    if (known !== undefined) return known.count;
    const count = cluster
      .refresh([topic], { timeoutMs: maxBlockMs, allowAutoTopicCreation: false })
      .then(({ topics: [found] }) => {
        if (found?.error === null) return found.partitions.length;
        const code =
          found?.error?.code === "TOPIC_AUTHORIZATION_FAILED" ? found.error.code : "INVALID_RECORD";
        throw new OttlaError(
          code,
          `the target topic ${topic} is not available: ${found?.error?.message}`,
        );
      });
    count.catch(() => this.#targets.delete(topic));
    this.#targets.set(topic, { count, askedMs });
    return count;
  }
}

function header(name: keyof typeof SCHEDULE_HEADERS, value: string | number): RecordHeader {
  return { key: SCHEDULE_HEADERS[name], value: utf8(String(value)) };
}

function misuse(field: string, message: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", message, { field });
}
