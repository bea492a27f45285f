/** Checks a record's `deduplication`, and turns it into headers for `__scheduled`. */
import { base64Url, utf8 } from "../../core/base/bytes.ts";
import {
  DEDUPLICATION_HEADERS,
  DEDUPLICATION_LIMITS,
  deduplicationIdProblem,
} from "../../core/model/deduplication.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { RecordHeader } from "../../core/record/records.ts";
import { invalidArgument, isObject } from "../arguments.ts";
import type { Deduplication, RecordInput } from "./records.ts";

export interface DeduplicatedSendsOptions {
  readonly isAcknowledged: boolean;
  readonly isTransactional: boolean;
  readonly randomBytes: (count: number) => Uint8Array;
}

export class DeduplicatedSends {
  readonly #options: DeduplicatedSendsOptions;
  #tokenPrefix: string | undefined;
  #count = 0;

  constructor(options: DeduplicatedSendsOptions) {
    this.#options = options;
  }

  /** Throws INVALID_ARGUMENT. */
  headers(record: RecordInput<unknown, unknown>): RecordHeader[] {
    const { fingerprint, id, ttlMs } = checked(record.deduplication);
    const conflict = this.#conflictOf(record);
    if (conflict !== undefined) {
      const message = `deduplication cannot be combined with ${conflict}`;
      throw new OttlaError("INVALID_ARGUMENT", message, { field: "deduplication" });
    }
    this.#tokenPrefix ??= base64Url(this.#options.randomBytes(9));
    const token = this.#tokenPrefix + (this.#count++).toString(36);
    return [
      { key: DEDUPLICATION_HEADERS.deduplicationId, value: utf8(id) },
      { key: DEDUPLICATION_HEADERS.ttlMs, value: utf8(String(Math.ceil(ttlMs))) },
      {
        key: DEDUPLICATION_HEADERS.token,
        value: utf8(fingerprint === undefined ? token : `${token}\n${fingerprint}`),
      },
    ];
  }

  #conflictOf(record: RecordInput<unknown, unknown>): string | undefined {
    if (this.#options.isTransactional)
      return "a transaction; use a producer without a transactionalId";
    if (!this.#options.isAcknowledged) return "acks 0, which returns no result";
    if (record.cron !== undefined)
      return "cron; a recurring record can be created again without it";
    if (record.scheduleId !== undefined)
      return "scheduleId, which keeps the last record of an id instead of the first";
    // A consumed message that is forwarded always has a timestamp.
    if (typeof record.timestamp !== "number" || "offset" in record) return undefined;
    return "timestamp, because the record gets the time of its delivery; put yours into a header";
  }
}

function checked(given: unknown): Deduplication {
  if (!isObject(given)) throw invalidArgument("deduplication", given, "{ id, ttlMs }");
  for (const [key, value] of Object.entries(given)) {
    if (["id", "ttlMs", "fingerprint"].includes(key) || value === undefined || value === false)
      continue;
    const field = `deduplication.${key.slice(0, 100)}`;
    const advice = /^(?:extend|replace)$/.test(key)
      ? "to keep the last record of an id, use scheduleId with delayMs"
      : "use id and ttlMs";
    throw new OttlaError("INVALID_ARGUMENT", `${field} is not an option; ${advice}`, { field });
  }
  const { fingerprint, id, ttlMs } = given as unknown as Deduplication;
  const problem = deduplicationIdProblem(typeof id === "string" ? id : "");
  if (problem !== undefined) throw invalidArgument("deduplication.id", id, problem);
  const { fingerprintCharacters: most, ttlMs: mostMs } = DEDUPLICATION_LIMITS;
  if (fingerprint !== undefined && (typeof fingerprint !== "string" || fingerprint.length > most))
    throw invalidArgument("deduplication.fingerprint", fingerprint, `at most ${most} characters`);
  if (typeof ttlMs === "number" && ttlMs >= 1 && ttlMs <= mostMs) return { id, ttlMs, fingerprint };
  throw invalidArgument("deduplication.ttlMs", ttlMs, `a number of 1 to ${mostMs}`);
}
