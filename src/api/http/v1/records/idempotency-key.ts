/** The header `Idempotency-Key`, which gives each record of a request a deduplication id. */
import {
  DEFAULT_REQUEST_TTL_MS,
  idInRequest,
  requestKeyProblem,
} from "../../../../core/model/deduplication.ts";
import { invalid } from "../../errors.ts";
import type { Exchange } from "../../exchange.ts";
import type { InputRecord } from "./record-input.ts";

export const IDEMPOTENCY_KEY = "Idempotency-Key";

/** Returns the records as they are if the request has no such header. */
export function withIdempotencyKey(
  { request }: Exchange,
  records: readonly InputRecord[],
  ttlMs: number | undefined,
): readonly InputRecord[] {
  if (request.headers["idempotency-key"] === undefined) {
    if (ttlMs === undefined) return records;
    throw invalid("deduplicationTtlMs", ttlMs, `it needs the header ${IDEMPOTENCY_KEY}`);
  }
  const [given = "", second] = request.headersDistinct["idempotency-key"] ?? [];
  if (second !== undefined) throw invalid(IDEMPOTENCY_KEY, second, "the header is given twice");
  // Node reads a header as Latin-1. Some clients put the key in quotes.
  const key = Buffer.from(given, "latin1")
    .toString()
    .replace(/^"(.*)"$/, "$1");
  const problem = requestKeyProblem(key);
  if (problem !== undefined) throw invalid(IDEMPOTENCY_KEY, key, `expected ${problem}`);
  return records.map((record, index) => {
    if (record.deduplication !== undefined) {
      throw invalid(IDEMPOTENCY_KEY, key, "a record has its own deduplication; give only one");
    }
    return {
      ...record,
      deduplication: { id: idInRequest(key, index), ttlMs: ttlMs ?? DEFAULT_REQUEST_TTL_MS },
    };
  });
}
