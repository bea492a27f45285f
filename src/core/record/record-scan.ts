/**
 * Validation of the records of a produced batch (Kafka: LogValidator). A record that cannot be
 * decoded would block every consumer that reaches it, so each one is checked before the append.
 */

import { Reader, varintSize, writeVarint } from "../base/varint.ts";
import { DEDUPLICATION_PREFIX } from "../model/deduplication.ts";
import { OttlaError } from "../model/errors.ts";
import { LIMITS } from "../model/limits.ts";
import { type Batch, compressionOf } from "./batch.ts";
import {
  NO_KEY,
  outOfRange,
  RECORD_HEADERS_COUNT,
  type TopicRules,
  tooManyHeaders,
} from "./record-rules.ts";
import { encodedRefusal, type SchemaRule, skipField } from "./schema-rule.ts";

/** The timestamp of a record that has none. No limit applies to it. */
export const NO_TIMESTAMP = -1;
/** Errors after this many share one message, so that a large batch of bad records costs little. */
const DETAILED_ERRORS_COUNT = 100;
const STRAY_HEADER = `the headers ${DEDUPLICATION_PREFIX}* have no effect in this topic; write the record to __scheduled, with the header ottla.schedule.topic`;
const BASE_TIMESTAMP_AT = 27;

/** A missing rule allows everything. */
export interface RecordRules extends Partial<TopicRules> {
  /** The topic would store a record that asks for deduplication without checking its id. */
  readonly refusesDeduplication?: boolean;
  /** Of one record, if the batch is compressed. */
  readonly maxDecompressedBytes?: number | undefined;
  readonly schemas?: SchemaRule;
}

export interface RecordError {
  readonly batchIndex: number;
  readonly message: string;
}

/** The batch is well formed, but some of its records break a rule of the topic (KIP-467). */
export class RecordsRefused extends OttlaError {
  recordErrors: readonly RecordError[] = [];
  /** The records that lack the schema which the topic demands. */
  schemaErrorsCount = 0;
}

/** Scans an uncompressed records section in steps, so that the caller can yield between them. */
export class RecordScan {
  /** Whether every offset delta so far equals the record's index. */
  hasDenseOffsets = true;
  readonly #batch: Batch;
  readonly #reader: Reader;
  readonly #rules: RecordRules;
  readonly #errors: RecordError[] = [];
  #errorsCount = 0;
  #schemaErrorsCount = 0;
  /** The first record with a timestamp out of range, and the setting that it breaks. */
  #badTimestamp: (RecordError & { readonly field: string }) | undefined;
  #index = 0;
  #maxDelta = Number.NEGATIVE_INFINITY;
  #maxDeltaAt = 0;

  constructor(batch: Batch, section: Uint8Array, rules: RecordRules) {
    this.#batch = batch;
    this.#reader = new Reader(section);
    this.#rules = rules;
  }

  /**
   * Scans about `count` records and headers, and returns whether any are left. Throws INVALID_RECORD for a
   * malformed section, and `RecordsRefused` after the last record if any broke a rule.
   */
  step(count: number): boolean {
    const reader = this.#reader;
    const { baseTimestamp, recordsCount } = this.#batch.header;
    const { keysRequired, minTimestamp = -Infinity, maxTimestamp = Infinity } = this.#rules;
    const { schemas } = this.#rules;
    const maxBytes =
      compressionOf(this.#batch.header) === "none"
        ? Infinity
        : (this.#rules.maxDecompressedBytes ?? Infinity);
    let leftCount = count;
    let index = this.#index;
    try {
      for (; index < recordsCount && leftCount > 0; index++) {
        const size = reader.varint();
        if (size > maxBytes) throw tooLarge(index, size, maxBytes);
        const end = reader.position + size;
        reader.skip(1);
        const deltaAt = reader.position;
        const delta = reader.varlong();
        if (delta > this.#maxDelta) {
          this.#maxDelta = delta;
          this.#maxDeltaAt = deltaAt;
        }
        if (reader.varint() !== index) this.hasDenseOffsets = false;
        const timestamp = baseTimestamp + delta;
        const keyAt = reader.position;
        const errorsCount = this.#errorsCount;
        if (!skipField(reader) && keysRequired === true) this.#refuse(index, NO_KEY);
        else if (timestamp < minTimestamp || timestamp > maxTimestamp) {
          if (timestamp !== NO_TIMESTAMP) this.#refuseTimestamp(index, timestamp);
        }
        skipField(reader);
        const headersCount = reader.varint();
        if (headersCount > RECORD_HEADERS_COUNT) throw tooManyHeaders(index, headersCount);
        leftCount -= 1 + headersCount;
        if (
          headersCount > 0 &&
          skipHeaders(reader, headersCount) &&
          this.#rules.refusesDeduplication === true
        ) {
          this.#refuse(index, STRAY_HEADER);
        }
        if (headersCount < 0 || reader.position !== end) throw new RangeError("record length");
        if (schemas !== undefined && this.#errorsCount === errorsCount) {
          const refusal = encodedRefusal(schemas, reader.bytes, keyAt);
          if (refusal !== undefined) this.#refuseSchema(index, refusal);
        }
      }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      const message = `record ${index} of a batch of ${recordsCount} is malformed or missing`;
      throw new OttlaError("INVALID_RECORD", message);
    }
    this.#index = index;
    if (index < recordsCount) return true;
    this.#finish();
    return false;
  }

  /** The largest timestamp, at least -1 as on Kafka. A bigint where a number would round it. */
  get maxTimestamp(): number | bigint {
    const { bytes, header } = this.#batch;
    const sum = header.baseTimestamp + this.#maxDelta;
    const isExact =
      Number.isSafeInteger(sum) &&
      Number.isSafeInteger(header.baseTimestamp) &&
      Number.isSafeInteger(this.#maxDelta);
    if (isExact) return Math.max(NO_TIMESTAMP, sum);
    const base = new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(BASE_TIMESTAMP_AT);
    const exact = BigInt.asIntN(64, base + bigVarlong(this.#reader.bytes, this.#maxDeltaAt));
    return exact < 0n ? NO_TIMESTAMP : exact;
  }

  #refuse(batchIndex: number, message: string): void {
    if (this.#errorsCount++ >= LIMITS.recordErrorsPerBatchCount) return;
    this.#errors.push({ batchIndex, message });
  }

  #refuseSchema(batchIndex: number, message: string): void {
    const isDetailed = this.#schemaErrorsCount++ < DETAILED_ERRORS_COUNT;
    this.#refuse(batchIndex, isDetailed ? message : "the record lacks the topic's schema");
  }

  #refuseTimestamp(batchIndex: number, timestamp: number): void {
    if (this.#badTimestamp !== undefined && this.#errorsCount >= DETAILED_ERRORS_COUNT) {
      this.#refuse(batchIndex, "the record's timestamp is out of range");
      return;
    }
    const { field, message } = outOfRange(this.#rules, timestamp);
    this.#badTimestamp ??= { batchIndex, message, field };
    this.#refuse(batchIndex, message);
  }

  #finish(): void {
    const { remaining } = this.#reader;
    if (remaining !== 0) {
      throw new OttlaError("INVALID_RECORD", `${remaining} bytes follow the batch's last record`);
    }
    const bad = this.#badTimestamp;
    const first = bad ?? this.#errors[0];
    if (first === undefined) return;
    const message = `record ${first.batchIndex}: ${first.message} (invalid records in the batch: ${this.#errorsCount} of ${this.#index})`;
    // As on Kafka, one invalid timestamp decides the error code of the batch.
    const refused =
      bad === undefined
        ? new RecordsRefused("INVALID_RECORD", message)
        : new RecordsRefused("INVALID_TIMESTAMP", message, { field: bad.field });
    refused.recordErrors = this.#errors;
    refused.schemaErrorsCount = this.#schemaErrorsCount;
    throw refused;
  }
}

/** Clients read the limit from the message with `sizeRefusalIn`. */
function tooLarge(index: number, size: number, maxBytes: number): OttlaError {
  const field = "max.decompressed.message.bytes";
  const message = `record ${index} has ${size} bytes after decompression; ${field} allows ${maxBytes}`;
  return new OttlaError("INVALID_RECORD", message, { field });
}

/** Returns whether one of them asks for deduplication. */
function skipHeaders(reader: Reader, count: number): boolean {
  const { length } = DEDUPLICATION_PREFIX;
  let isFound = false;
  for (let left = count; left > 0; left--) {
    const size = reader.varint();
    if (size >= length) {
      const { bytes, position } = reader;
      let at = 0;
      while (at < length && bytes[position + at] === DEDUPLICATION_PREFIX.charCodeAt(at)) at++;
      isFound ||= at === length;
    }
    reader.skip(size);
    skipField(reader);
  }
  return isFound;
}

function bigVarlong(bytes: Uint8Array, from: number): bigint {
  let zigZag = 0n;
  for (let at = from, more = true; more; at++) {
    const byte = bytes[at] as number;
    zigZag |= BigInt(byte & 0x7f) << BigInt(7 * (at - from));
    more = byte >= 0x80;
  }
  zigZag = BigInt.asUintN(64, zigZag);
  return (zigZag >> 1n) ^ -(zigZag & 1n);
}

/**
 * Copies a scanned section with each offset delta set to the record's index. Some clients write
 * wrong deltas, and Kafka corrects them. Pauses after every `stepCount` records.
 */
export function* renumberRecords(
  section: Uint8Array,
  recordsCount: number,
  stepCount: number,
): Generator<undefined, Uint8Array> {
  // A record grows by the bytes of its new delta, less one, and by at most one byte of length.
  const out = new Uint8Array(section.length + recordsCount * varintSize(recordsCount));
  const reader = new Reader(section);
  let at = 0;
  for (let index = 0; index < recordsCount; index++) {
    if (index % stepCount === stepCount - 1) yield;
    const size = reader.varint();
    const start = reader.position;
    reader.skip(1);
    reader.varlong();
    const head = section.subarray(start, reader.position);
    reader.varint();
    const tail = reader.take(start + size - reader.position);
    at = writeVarint(out, at, head.length + varintSize(index) + tail.length);
    out.set(head, at);
    at = writeVarint(out, at + head.length, index);
    out.set(tail, at);
    at += tail.length;
  }
  return out.subarray(0, at);
}
