/**
 * The header `Idempotency-Key`, which gives each record of a request a deduplication id. HTTP clients
 * and gateways add it by themselves, so the header alone never makes a request fail.
 */
import { createHash } from "node:crypto";
import type { z } from "zod";
import { effectiveTopicConfig } from "../../../../core/config/values.ts";
import { topicSources } from "../../../../core/metadata/image-configs.ts";
import {
  DEFAULT_REQUEST_TTL_MS,
  idInRequest,
  requestKeyProblem,
} from "../../../../core/model/deduplication.ts";
import { JOBS_METADATA_VERSION } from "../../../../core/model/metadata-version.ts";
import { SCHEDULE_LIMITS } from "../../../../core/model/schedules.ts";
import { invalid } from "../../errors.ts";
import type { ApiContext, Exchange } from "../../exchange.ts";
import type { ProduceQuery } from "../contract.ts";
import { countsAsInternal } from "../internal.ts";
import type { InputRecord } from "./record-input.ts";

interface Write {
  readonly topic: string;
  readonly query: z.output<typeof ProduceQuery>;
  readonly records: readonly InputRecord[];
}

export const IDEMPOTENCY_KEY = "Idempotency-Key";

/** At least what a batch and the scheduler's headers add to a record, apart from its id. */
const OVERHEAD_BYTES = 192;
const HEADER_OVERHEAD_BYTES = 8;
const WARN_EVERY_MS = 60_000;
const warnedMs = new WeakMap<ApiContext, number>();

/** Returns the records as they are if the request has no such header, or cannot be deduplicated. */
export function withIdempotencyKey(exchange: Exchange, write: Write): readonly InputRecord[] {
  const { query, records, topic } = write;
  const key = keyOf(exchange);
  const obstacle =
    key === ""
      ? `the header ${IDEMPOTENCY_KEY} is missing or empty`
      : obstacleOf(exchange, write, key);
  if (obstacle === undefined) {
    const ttlMs = query.deduplicationTtlMs ?? DEFAULT_REQUEST_TTL_MS;
    return records.map((record, index) => ({
      ...record,
      deduplication: record.deduplication ?? { id: idInRequest(key, index), ttlMs },
    }));
  }
  // This parameter shows that the application itself relies on deduplication.
  if (query.deduplicationTtlMs !== undefined)
    throw invalid("deduplicationTtlMs", query.deduplicationTtlMs, obstacle);
  ignoreIdempotencyKey(exchange, topic, obstacle);
  return records;
}

/** Tells the client and the operator, if the request has the header. */
export function ignoreIdempotencyKey(
  { context, request, response }: Exchange,
  topic: string,
  reason: string,
): void {
  if (request.headers["idempotency-key"] === undefined) return;
  response.setHeader("idempotency-key-ignored", reason);
  const { clock, logger } = context.ports;
  if (clock.monotonicMs() < (warnedMs.get(context) ?? -Infinity) + WARN_EVERY_MS) return;
  warnedMs.set(context, clock.monotonicMs());
  logger.warn("a request's Idempotency-Key was ignored, so a retry stores its records again", {
    topic,
    reason,
  });
}

/** A key that cannot be an id, such as a very long one, is replaced by its hash. */
function keyOf({ request }: Exchange): string {
  // Node reads a header as Latin-1. Some clients put the key in quotes.
  const bytes = Buffer.from(String(request.headers["idempotency-key"] ?? ""), "latin1");
  const key = bytes.toString().replace(/^"(.*)"$/, "$1");
  if (key === "" || requestKeyProblem(key) === undefined) return key;
  return createHash("sha256").update(bytes).digest("hex");
}

function obstacleOf(
  { broker, context }: Exchange,
  { query, records, topic }: Write,
  key: string,
): string | undefined {
  const image = broker.image();
  if (image.metadataVersion < JOBS_METADATA_VERSION)
    return `deduplication needs metadata.version ${JOBS_METADATA_VERSION}`;
  const conflict = (what: string): string => `deduplication is not available with ${what}`;
  if (countsAsInternal(topic, image.metadataVersion)) return conflict("an internal topic");
  if (query.acks === "0") return conflict("acks=0");
  if (query.scheduleId !== undefined) return conflict("scheduleId");
  const { maxMessageBytes } = effectiveTopicConfig(
    topicSources(image, topic, context.config.properties),
  );
  const mostBytes =
    Math.min(maxMessageBytes, SCHEDULE_LIMITS.recordBytes) - OVERHEAD_BYTES - sizeOf(key);
  for (const { headers = [], key: recordKey, timestamp, value } of records) {
    if (timestamp !== undefined) return conflict("a record's timestamp");
    let sizeBytes = sizeOf(recordKey) + sizeOf(value);
    for (const header of headers) {
      if (header.key.startsWith("ottla.schedule.")) return conflict("ottla.schedule headers");
      sizeBytes += HEADER_OVERHEAD_BYTES + sizeOf(header.key) + sizeOf(header.value);
    }
    if (sizeBytes > mostBytes) return conflict("a record near max.message.bytes or over 4 MiB");
  }
  return undefined;
}

function sizeOf(field: InputRecord["value"]): number {
  return Buffer.byteLength(field ?? "");
}
