/**
 * The header `Idempotency-Key`, which gives each record of a request a deduplication id, and the request's
 * fingerprint. A request that cannot be deduplicated is refused, because its client would retry it.
 */
import { createHash } from "node:crypto";
import type { z } from "zod";
import {
  DEFAULT_REQUEST_TTL_MS,
  idInRequest,
  requestKeyProblem,
} from "../../../../core/model/deduplication.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { invalid } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import { countsAsInternal } from "../internal.ts";
import type { ProduceQuery } from "../produce-contract.ts";
import type { InputRecord } from "./record-input.ts";

interface Write {
  readonly topic: string;
  readonly query: z.output<typeof ProduceQuery>;
  readonly records: readonly InputRecord[];
}

export const IDEMPOTENCY_KEY = "Idempotency-Key";

/** Call it before a schema encodes the records, because the subject may have a new version at the retry. */
export function withIdempotencyKey(exchange: Exchange, write: Write): readonly InputRecord[] {
  const { query, records } = write;
  const key = keyOf(exchange);
  if (key === "") {
    if (query.deduplicationTtlMs === undefined) return records;
    const reason = `the header ${IDEMPOTENCY_KEY} is missing or empty`;
    throw invalid("deduplicationTtlMs", query.deduplicationTtlMs, reason);
  }
  refuseIdempotencyKey(exchange, obstacleOf(write));
  const ttlMs = query.deduplicationTtlMs ?? DEFAULT_REQUEST_TTL_MS;
  const fingerprint = fingerprintOf(write);
  return records.map((record, index) => ({
    ...record,
    deduplication: record.deduplication ?? { id: idInRequest(key, index), ttlMs, fingerprint },
  }));
}

/** Throws if there is an obstacle and the request has a key. */
export function refuseIdempotencyKey(exchange: Exchange, obstacle: string | undefined): void {
  if (obstacle === undefined || keyOf(exchange) === "") return;
  const message = `the header ${IDEMPOTENCY_KEY} cannot be used with ${obstacle}; leave one of them out`;
  throw new OttlaError("INVALID_REQUEST", message, { field: IDEMPOTENCY_KEY });
}

/** A key that cannot be an id, such as a very long one, is replaced by its hash. */
function keyOf({ request }: Exchange): string {
  // Node reads a header as Latin-1. Some clients put the key in quotes.
  const bytes = Buffer.from(String(request.headers["idempotency-key"] ?? ""), "latin1");
  const key = bytes.toString().replace(/^"(.*)"$/, "$1");
  if (key === "" || requestKeyProblem(key) === undefined) return key;
  return createHash("sha256").update(bytes).digest("hex");
}

function obstacleOf({ query, records, topic }: Write): string | undefined {
  if (countsAsInternal(topic)) return "an internal topic";
  if (query.acks === "0") return "acks=0";
  if (query.scheduleId !== undefined) return "scheduleId";
  for (const { headers = [], timestamp } of records) {
    if (timestamp !== undefined) return "a record's timestamp";
    if (headers.some(({ key }) => key.startsWith("ottla.schedule.")))
      return "ottla.schedule headers";
  }
  return undefined;
}

function fingerprintOf({ query: { delayMs, deliverAt }, records }: Write): string {
  const hash = createHash("sha256").update(JSON.stringify([delayMs, deliverAt]));
  for (const { headers = [], key, partition, value } of records) {
    const fields = [key, value, ...headers.flatMap((header) => [header.key, header.value])];
    const sizes = fields.map((field) => (field === null ? null : Buffer.byteLength(field)));
    hash.update(JSON.stringify([partition, sizes]));
    for (const field of fields) hash.update(field ?? "");
  }
  return hash.digest().toString("base64url", 0, 12);
}
