/** Applies a topic's rules to a record that has not joined a batch yet. */

import type { Bytes } from "../../../client/index.ts";
import { varintSize } from "../../../core/base/varint.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { BATCH_HEADER_BYTES } from "../../../core/record/batch.ts";
import {
  NO_KEY,
  outOfRange,
  RECORD_HEADERS_COUNT,
  sizeLimitOf,
  type TopicRules,
  tooManyHeaders,
} from "../../../core/record/record-rules.ts";

export interface UnbatchedRecord {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly headers?: readonly { readonly key: string; readonly value: Bytes }[] | undefined;
  /** Default: now. */
  readonly timestamp?: number | undefined;
}

export function recordRefusal(
  rules: TopicRules,
  record: UnbatchedRecord,
  index: number,
): OttlaError | undefined {
  const { headers = [], key, timestamp } = record;
  if (key === null && rules.keysRequired)
    return new OttlaError("INVALID_RECORD", `record ${index}: ${NO_KEY}`);
  if (headers.length > RECORD_HEADERS_COUNT) return tooManyHeaders(index, headers.length);
  const sizeBytes = mayExceed(record, rules.maxMessageBytes) ? sizeAlone(record) : 0;
  if (sizeBytes > rules.maxMessageBytes) {
    const field = "max.message.bytes";
    const message = `record ${index} needs a batch of ${sizeBytes} bytes; ${sizeLimitOf(rules)}`;
    return new OttlaError("MESSAGE_TOO_LARGE", message, { field });
  }
  if (timestamp === undefined) return undefined;
  if (timestamp >= rules.minTimestamp && timestamp <= rules.maxTimestamp) return undefined;
  const { field, message } = outOfRange(rules, timestamp);
  return new OttlaError("INVALID_TIMESTAMP", `record ${index}: ${message}`, { field });
}

/** Calls the record of a refusal by `name`, in place of its index. The only record of a request needs none. */
export function naming(refusal: OttlaError, name: string): OttlaError {
  const { code, field, message } = refusal;
  const named = message.replace(/^record \d+(: )?/, (_, colon = "") => name && name + colon);
  return new OttlaError(code, named.replace(/^ /, "the record "), field ? { field } : {});
}

/** The size of an uncompressed batch with only this record. */
export function sizeAlone({ headers = [], key, value }: UnbatchedRecord): number {
  // The attributes and the two deltas have one byte each.
  let size = 3 + fieldSize(key) + fieldSize(value) + varintSize(headers.length);
  for (const header of headers) size += fieldSize(header.key) + fieldSize(header.value);
  return BATCH_HEADER_BYTES + varintSize(size) + size;
}

/** Measuring text takes a pass over it. In UTF-8, a code unit has at most three bytes. */
function mayExceed({ headers, key, value }: UnbatchedRecord, limitBytes: number): boolean {
  const length = (key?.length ?? 0) + (value?.length ?? 0);
  return headers !== undefined || 2 * BATCH_HEADER_BYTES + 3 * length > limitBytes;
}

function fieldSize(field: Bytes): number {
  const size = Buffer.byteLength(field ?? "");
  return varintSize(size) + size;
}
