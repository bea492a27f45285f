/** Validates and serializes the records that an application sends. */

import { text, utf8 } from "../../core/base/bytes.ts";
import { isDeduplicationHeader } from "../../core/model/deduplication.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { PartitionIndex } from "../../core/model/ids.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import type { FieldValue, RecordHeader } from "../../core/record/records.ts";
import { describeValue, invalidArgument, isObject, isPromiseLike } from "../arguments.ts";
import { checkOptions, type OptionRules } from "../check-options.ts";
import { handled } from "../handled.ts";
import type { AsyncSerializer, Bytes, SerializerContext } from "../serializers.ts";
import { type AppendedRecord, recordBytes } from "./core/producer-core.ts";
import { checkJobOptions } from "./job-options.ts";

/** In an object or a Map, an array of values repeats the header. */
export type HeadersInput =
  | readonly { readonly key: string; readonly value: Bytes }[]
  | Readonly<Record<string, Bytes | readonly Bytes[]>>
  | ReadonlyMap<string, Bytes | readonly Bytes[]>;

/**
 * With one of `delayMs`, `deliverAt` and `cron`, the cluster keeps the record and writes it to its
 * topic when it is due. The topic must exist, and the send resolves with the place in `__scheduled`.
 */
export interface ScheduleFields {
  /** Counts from the arrival at the broker. */
  readonly delayMs?: number | undefined;
  /** A Date, or ms since the Unix epoch. A past time is due at once. */
  readonly deliverAt?: Date | number | undefined;
  /** Delivers a copy at each matching time. Needs a `scheduleId`. */
  readonly cron?: string | undefined;
  /** Of `cron`. Default "UTC". */
  readonly timeZone?: string | undefined;
  /** Replaces the topic's pending record with this id. `Admin.cancelSchedule` takes it too. */
  readonly scheduleId?: string | undefined;
}

export interface Deduplication {
  /** Up to 1,024 bytes. It applies to the whole topic. */
  readonly id: string;
  /** Counts from the arrival of the stored record. A duplicate does not extend it. */
  readonly ttlMs: number;
  /** Up to 32 characters that stand for the content, such as a hash. See `RecordMetadata.conflict`. */
  readonly fingerprint?: string | undefined;
}

/** A record without its topic. */
export interface RecordInput<Key = Bytes, Value = Bytes> extends ScheduleFields {
  readonly key?: Key | null | undefined;
  /** Null is a tombstone in a compacted topic. */
  readonly value: Value;
  readonly headers?: HeadersInput | undefined;
  /** In ms since the Unix epoch. Default: the current time. */
  readonly timestamp?: number | undefined;
  /** Default: the partitioner's choice. */
  readonly partition?: PartitionIndex | undefined;
  /**
   * Stores only the first record with this id within `ttlMs`. The send resolves with `duplicate`, and
   * with the place in `__scheduled`, from where the record reaches its topic a moment later.
   */
  readonly deduplication?: Deduplication | undefined;
}

export interface ProducerRecord<Key = Bytes, Value = Bytes> extends RecordInput<Key, Value> {
  readonly topic: string;
}

export interface SendOptions {
  /** Rejects the send with ABORTED. A record that is already in a batch may still be written. */
  readonly signal?: AbortSignal | undefined;
}

/** A serialized record, with the partition that the caller named. */
export interface PreparedRecord extends AppendedRecord {
  readonly partition: PartitionIndex | undefined;
}

export interface RecordFormat<Key, Value> {
  readonly keySerializer: AsyncSerializer<Key> | undefined;
  readonly valueSerializer: AsyncSerializer<Value> | undefined;
  readonly maxRequestBytes: number;
  /** Supplies the default timestamp. */
  readonly wallMs: () => number;
}

const NO_HEADERS: readonly RecordHeader[] = Object.freeze([]);

const RECORD_RULES: OptionRules<ProducerRecord> = {
  call: "a record",
  scope: "record",
  known: {
    topic: true,
    key: true,
    value: true,
    headers: true,
    timestamp: true,
    partition: true,
    delayMs: true,
    deliverAt: true,
    cron: true,
    timeZone: true,
    scheduleId: true,
    deduplication: true,
  },
};

/** Throws INVALID_ARGUMENT unless `record` is an object that has a value. Returns whether it goes to `__scheduled`. */
export function checkRecord(record: unknown): boolean {
  if (typeof record !== "object" || record === null || !("value" in record)) {
    throw notARecord(record);
  }
  // This runs for every record, and a switch is cheaper than a lookup in RECORD_RULES.
  for (const key in record) {
    switch (key) {
      case "topic":
      case "key":
      case "value":
      case "headers":
      case "timestamp":
      case "partition":
        continue;
      default:
        if ("messages" in record) throw notARecord(record);
        checkJobOptions(record, RECORD_RULES);
        // A consumed message has an offset, and may be forwarded as it is.
        if (!("offset" in record)) checkOptions(record, RECORD_RULES);
        return isScheduled(record);
    }
  }
  // The loop does not see the getters of a class.
  return isScheduled(record);
}

function isScheduled(record: RecordInput<unknown, unknown>): boolean {
  return (
    record.delayMs !== undefined ||
    record.deliverAt !== undefined ||
    record.cron !== undefined ||
    record.timeZone !== undefined ||
    record.scheduleId !== undefined ||
    isDeduplicated(record)
  );
}

export function isDeduplicated({ deduplication }: RecordInput<unknown, unknown>): boolean {
  return deduplication !== undefined && deduplication !== null;
}

function notARecord(record: unknown): OttlaError {
  if (!isObject(record)) {
    const many = Array.isArray(record) ? "; use sendBatch(topic, records) for several" : "";
    return invalidArgument("record", record, `an object with a value${many}`);
  }
  const [field, message] =
    "messages" in record
      ? [
          "messages",
          "a record has no field named messages; use sendBatch(topic, messages) to send several",
        ]
      : ["value", "the record has no value; for a tombstone, set value to null"];
  return new OttlaError("INVALID_ARGUMENT", message, { field });
}

/**
 * Serializes a record that passed `checkRecord`. Returns a promise only if a serializer does; that
 * record owns its bytes. Fails with INVALID_ARGUMENT, INVALID_RECORD or MESSAGE_TOO_LARGE.
 */
export function prepareRecord<Key, Value>(
  topic: string,
  record: RecordInput<Key, Value>,
  format: RecordFormat<Key, Value>,
): PreparedRecord | Promise<PreparedRecord> {
  const { key: keyInput, partition, value: valueInput } = record;
  const { keySerializer, maxRequestBytes, valueSerializer } = format;
  const timestamp = record.timestamp ?? format.wallMs();
  if (partition !== undefined && !isCount(partition)) {
    throw invalidArgument("partition", partition, "an integer of at least 0");
  }
  if (!isCount(timestamp)) {
    throw invalidArgument("timestamp", timestamp, "an integer of ms since the Unix epoch");
  }
  const headers = headersOf(topic, record);
  const key =
    keyInput === undefined || keyInput === null
      ? null
      : keySerializer === undefined
        ? checkedBytes("key", keyInput, ", or set keySerializer")
        : serialized("keySerializer", keySerializer, keyInput, { topic, headers });
  const value =
    valueSerializer === undefined
      ? checkedBytes("value", valueInput, ", or set valueSerializer")
      : serialized("valueSerializer", valueSerializer, valueInput, { topic, headers });
  if (key instanceof Promise || value instanceof Promise) {
    return whenSerialized(topic, { key, value, headers, timestamp, partition }, maxRequestBytes);
  }
  const bytes = checkedSize(topic, recordBytes(key, value, headers), maxRequestBytes);
  return { key, value, headers, timestamp, bytes, partition };
}

function whenSerialized(
  topic: string,
  record: Omit<PreparedRecord, "key" | "value" | "bytes"> & {
    readonly key: Bytes | Promise<Bytes>;
    readonly value: Bytes | Promise<Bytes>;
  },
  maxRequestBytes: number,
): Promise<PreparedRecord> {
  const { partition, timestamp } = record;
  const headers = ownHeaders(record.headers);
  const own = (field: Bytes | Promise<Bytes>) => (field instanceof Promise ? field : copy(field));
  return handled(
    Promise.all([own(record.key), own(record.value)]).then(([key, value]) => {
      const bytes = checkedSize(topic, recordBytes(key, value, headers), maxRequestBytes);
      return { key, value, headers, timestamp, bytes, partition };
    }),
  );
}

function checkedSize(topic: string, bytes: number, maxRequestBytes: number): number {
  if (bytes <= maxRequestBytes) return bytes;
  throw new OttlaError(
    "MESSAGE_TOO_LARGE",
    `a record of ${bytes} bytes for ${topic} exceeds maxRequestSize (${maxRequestBytes})`,
    { field: "maxRequestSize" },
  );
}

export function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/**
 * Rejects anything but bytes early, because a bad value would break a batch that other sends share.
 */
function checkedBytes(field: string, value: unknown, otherwise = ""): Bytes {
  if (value instanceof Uint8Array || typeof value === "string" || value === null) return value;
  const message = `${field} is ${typeof value}; expected a Uint8Array, a string or null${otherwise}`;
  throw new OttlaError("INVALID_ARGUMENT", message, { field });
}

/** The broker would refuse a deduplication header, and with it the other sends of the batch. */
function headersOf(topic: string, record: RecordInput<unknown, unknown>): readonly RecordHeader[] {
  const headers = headerList(record.headers);
  const stray = headers.length === 0 ? undefined : headers.find(isDeduplicationHeader);
  if (stray === undefined || topic === SCHEDULED_TOPIC) return headers;
  if ("offset" in record) return headers.filter((header) => !isDeduplicationHeader(header));
  const message = `the header ${stray.key.slice(0, 100)} has no effect in ${topic}; set deduplication: { id, ttlMs } on the record`;
  throw new OttlaError("INVALID_ARGUMENT", message, { field: "headers" });
}

function headerList(headers: HeadersInput | null | undefined): readonly RecordHeader[] {
  if (headers === undefined || headers === null) return NO_HEADERS;
  const list: RecordHeader[] = [];
  if (typeof headers !== "object" || ArrayBuffer.isView(headers) || isPromiseLike(headers)) {
    throw invalidArgument("headers", headers, "an object, a Map or an array of { key, value }");
  }
  if (!(Symbol.iterator in headers)) {
    for (const key of Object.keys(headers)) addHeader(list, key, headers[key]);
    return list;
  }
  for (const entry of headers as Iterable<unknown>) {
    if (Array.isArray(entry)) addHeader(list, entry[0], entry[1]);
    else if (typeof entry === "object" && entry !== null) {
      const { key, value } = entry as Partial<RecordHeader>;
      addHeader(list, key, value);
    } else throw invalidArgument("headers", entry, "{ key, value } for each header");
  }
  return list;
}

function addHeader(list: RecordHeader[], name: unknown, values: unknown): void {
  const key = name instanceof Uint8Array ? text(name) : name;
  if (typeof key !== "string") {
    const message = `headers.key is ${typeof key}; expected a string`;
    throw new OttlaError("INVALID_ARGUMENT", message, { field: "headers.key" });
  }
  for (const value of Array.isArray(values) ? values : [values]) {
    const checked = checkedBytes(`headers.${key}`, value);
    list.push({ key, value: typeof checked === "string" ? utf8(checked) : checked });
  }
}

/**
 * Wraps an error of the application's serializer or partitioner as INVALID_RECORD, so that it is
 * not mistaken for a broker's. A registry outage keeps its code, because the record is not at fault.
 */
export function applicationError(name: string, topic: string, thrown: unknown): OttlaError {
  const why =
    typeof thrown === "string"
      ? thrown
      : ((thrown as Partial<Error> | undefined)?.message ?? describeValue(thrown));
  const message = `a record for ${topic}: the ${name} threw: ${why}`;
  const isOutage =
    (thrown as Partial<OttlaError> | undefined)?.code === "SCHEMA_REGISTRY_UNAVAILABLE";
  const code = isOutage ? "SCHEMA_REGISTRY_UNAVAILABLE" : "INVALID_RECORD";
  return new OttlaError(code, message, { field: name, cause: thrown });
}

function serialized<Value>(
  name: string,
  serializer: AsyncSerializer<Value>,
  value: Value,
  context: SerializerContext,
): Bytes | Promise<Bytes> {
  let result: Bytes | PromiseLike<Bytes>;
  try {
    result = serializer(value, context);
  } catch (thrown) {
    throw applicationError(name, context.topic, thrown);
  }
  if (result instanceof Uint8Array || typeof result === "string") return result;
  if (!isPromiseLike(result)) return checkedBytes(`${name}'s result`, result);
  return handled(
    Promise.resolve(result).then(
      (bytes) => copy(checkedBytes(`${name}'s result`, bytes)),
      (thrown: unknown) => {
        throw applicationError(name, context.topic, thrown);
      },
    ),
  );
}

/**
 * Copies the bytes of a record that has to wait, because the caller may reuse its buffers. A record
 * that joins a batch at once is copied by the batch.
 */
export function withOwnBytes(record: PreparedRecord): PreparedRecord {
  const headers = ownHeaders(record.headers);
  return { ...record, key: copy(record.key), value: copy(record.value), headers };
}

function ownHeaders(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  return headers.map(({ key, value }) => ({ key, value: copy(value) }));
}

function copy<Field extends FieldValue>(field: Field): Field | Buffer {
  return field instanceof Uint8Array ? Buffer.from(field) : field;
}
