/**
 * The records inside a batch: each a varint length, an attribute byte, deltas of timestamp and
 * offset, key, value and headers. Decoding makes views, no copies.
 */
import { Reader, varintSize, varlongSize, writeVarint, writeVarlong } from "../base/varint.ts";
import { type Compression, compressionId } from "../model/compression.ts";
import { OttlaError } from "../model/errors.ts";
import type { Offset } from "../model/ids.ts";
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  isLogAppendTime,
  writeBatchHeader,
} from "./batch.ts";

export interface RecordHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** One record as stored: key and value are views of the batch's bytes. */
export interface StoredRecord {
  readonly offset: Offset;
  /** Milliseconds since 1970: the producer's, or the broker's with LogAppendTime. */
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

const NO_HEADERS: readonly RecordHeader[] = [];
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();

function field(reader: Reader): Uint8Array | null {
  const size = reader.varint();
  return size < 0 ? null : reader.take(size);
}

/** Called with each record of a batch in order; key and value are views of the section. */
export type RecordVisitor = (
  offset: Offset,
  timestamp: number,
  key: Uint8Array | null,
  value: Uint8Array | null,
  headers: readonly RecordHeader[],
) => void;

/** Decodes an uncompressed records section record by record. Throws CORRUPT_MESSAGE. */
export function visitRecords(header: BatchHeader, section: Uint8Array, visit: RecordVisitor): void {
  const reader = new Reader(section);
  const appendTime = isLogAppendTime(header);
  let index = 0;
  try {
    for (; index < header.recordsCount; index++) {
      const size = reader.varint();
      const end = reader.position + size;
      reader.byte();
      const timestamp = header.baseTimestamp + reader.varlong();
      const offset = header.baseOffset + reader.varint();
      const key = field(reader);
      const value = field(reader);
      const headersCount = reader.varint();
      const headers = headersCount > 0 ? recordHeaders(reader, headersCount) : NO_HEADERS;
      if (size < 0 || headersCount < 0 || reader.position !== end)
        throw new RangeError("record length");
      visit(offset, appendTime ? header.maxTimestamp : timestamp, key, value, headers);
    }
  } catch (error) {
    if (error instanceof RangeError) {
      throw new OttlaError("CORRUPT_MESSAGE", `record ${index} of the batch is malformed`);
    }
    throw error;
  }
  if (reader.remaining !== 0) {
    throw new OttlaError(
      "CORRUPT_MESSAGE",
      `${reader.remaining} bytes follow the batch's last record`,
    );
  }
}

/** Most records have the same header keys as the one before, and comparing costs less than decoding. */
const lastHeaderKeys: string[] = [];
const REMEMBERED_KEYS_COUNT = 16;

function headerKey(bytes: Uint8Array, index: number): string {
  const last = lastHeaderKeys[index] ?? "";
  let same = 0;
  while (same < bytes.length && bytes[same]! < 0x80 && bytes[same] === last.charCodeAt(same))
    same++;
  if (same === bytes.length && same === last.length) return last;
  const key = decoder.decode(bytes);
  if (index < REMEMBERED_KEYS_COUNT) lastHeaderKeys[index] = key;
  return key;
}

function recordHeaders(reader: Reader, count: number): RecordHeader[] {
  const list: RecordHeader[] = [];
  for (let at = 0; at < count; at++) {
    list.push({ key: headerKey(reader.take(reader.varint()), at), value: field(reader) });
  }
  return list;
}

/** Decodes an uncompressed records section. Throws CORRUPT_MESSAGE. */
export function decodeRecords(header: BatchHeader, section: Uint8Array): StoredRecord[] {
  const out: StoredRecord[] = [];
  visitRecords(header, section, (offset, timestamp, key, value, headers) => {
    out.push({ offset, timestamp, key, value, headers });
  });
  return out;
}

/** A record to be added to a batch. */
export interface NewRecord {
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** A key or value to be added to a batch. A string is written as UTF-8. */
export type FieldValue = Uint8Array | string | null;

interface NewHeader {
  readonly key: FieldValue;
  readonly value: Uint8Array | null;
}

/** Up to this length a plain loop beats the call into the engine's copy or encoder. */
const SHORT_LENGTH = 24;
const NOT_ASCII = -1;

function encoded(value: FieldValue): FieldValue {
  return typeof value === "string" ? encoder.encode(value) : value;
}

/** A string counts as ASCII. */
function fieldSize(value: FieldValue): number {
  return value === null ? 1 : varintSize(value.length) + value.length;
}

/** Returns the position after the field. NOT_ASCII passes through, so a caller checks only once. */
function writeField(bytes: Uint8Array, at: number, value: FieldValue): number {
  if (at === NOT_ASCII) return at;
  if (value === null) return writeVarint(bytes, at, -1);
  const { length } = value;
  const position = writeVarint(bytes, at, length);
  if (typeof value === "string") return writeAscii(bytes, position, value);
  if (length > SHORT_LENGTH) bytes.set(value, position);
  else for (let index = 0; index < length; index++) bytes[position + index] = value[index]!;
  return position + length;
}

function writeAscii(bytes: Uint8Array, at: number, text: string): number {
  const { length } = text;
  if (length > SHORT_LENGTH) {
    const { read } = encoder.encodeInto(
      text,
      new Uint8Array(bytes.buffer, bytes.byteOffset + at, length),
    );
    return read === length ? at + length : NOT_ASCII;
  }
  for (let index = 0; index < length; index++) {
    const code = text.charCodeAt(index);
    if (code > 0x7f) return NOT_ASCII;
    bytes[at + index] = code;
  }
  return at + length;
}

/**
 * Collects a producer's records and seals them as one batch. The buffer grows by doubling. Sealing
 * an uncompressed batch copies nothing.
 */
export class BatchBuilder {
  #bytes: Uint8Array;
  #position = BATCH_HEADER_BYTES;
  #count = 0;
  #baseTimestamp = 0;
  #maxTimestamp = 0;

  /** `buffer` is the initial memory. The builder and its batch own it from then on. */
  constructor(capacityBytes: number, buffer?: Uint8Array) {
    this.#bytes = buffer ?? new Uint8Array(Math.max(capacityBytes, BATCH_HEADER_BYTES + 64));
  }

  get recordsCount(): number {
    return this.#count;
  }

  /** Size of the batch if it were sealed uncompressed now. */
  get sizeBytes(): number {
    return this.#position;
  }

  /** Timestamp of the first record, which the section's deltas count from. */
  get baseTimestamp(): number {
    return this.#baseTimestamp;
  }

  append(record: NewRecord): void {
    this.appendFields(record.timestamp, record.key, record.value, record.headers);
  }

  /** Like `append`, but without an object for each record. */
  appendFields(
    timestamp: number,
    key: FieldValue,
    value: FieldValue,
    headers: readonly RecordHeader[],
  ): void {
    if (this.#count === 0) {
      this.#baseTimestamp = timestamp;
      this.#maxTimestamp = timestamp;
    } else if (timestamp > this.#maxTimestamp) this.#maxTimestamp = timestamp;
    const delta = timestamp - this.#baseTimestamp;
    // Most text is ASCII, whose size is known without a pass over it.
    let end = this.#write(delta, key, value, headers);
    if (end === NOT_ASCII) {
      const named = headers.map((header) => ({ key: encoded(header.key), value: header.value }));
      end = this.#write(delta, encoded(key), encoded(value), named);
    }
    this.#position = end;
    this.#count++;
  }

  /** The uncompressed records section so far, which is the input for a codec. */
  section(): Uint8Array {
    return this.#bytes.subarray(BATCH_HEADER_BYTES, this.#position);
  }

  /**
   * Returns the finished batch. `compressed` is the compressed records section, if there is a
   * codec. The builder must not be used again.
   */
  seal(options: SealOptions): Uint8Array {
    let bytes: Uint8Array;
    if (options.compressed === undefined) {
      bytes = this.#bytes.subarray(0, this.#position);
    } else {
      bytes = new Uint8Array(BATCH_HEADER_BYTES + options.compressed.length);
      bytes.set(options.compressed, BATCH_HEADER_BYTES);
    }
    const codecId = options.compressed === undefined ? 0 : compressionId(options.codec);
    writeBatchHeader(
      bytes,
      {
        baseOffset: 0,
        leaderEpoch: -1,
        attributes: codecId | (options.transactional === true ? ATTRIBUTE_TRANSACTIONAL : 0),
        lastOffsetDelta: this.#count - 1,
        baseTimestamp: this.#baseTimestamp,
        maxTimestamp: this.#maxTimestamp,
        producerId: options.producerId,
        producerEpoch: options.producerEpoch,
        baseSequence: options.baseSequence,
        recordsCount: this.#count,
      },
      options.crc32c,
    );
    return bytes;
  }

  /** The memory that holds the batch. It may be reused once the batch is no longer needed. */
  get buffer(): Uint8Array {
    return this.#bytes;
  }

  /** Returns the position after the record, or NOT_ASCII. */
  #write(
    timestampDelta: number,
    key: FieldValue,
    value: FieldValue,
    headers: readonly NewHeader[],
  ): number {
    let size =
      1 +
      varlongSize(timestampDelta) +
      varintSize(this.#count) +
      fieldSize(key) +
      fieldSize(value) +
      varintSize(headers.length);
    // V8 does not optimize `for...of` on a frozen array, which a producer's empty list is.
    for (let index = 0; index < headers.length; index++)
      size += fieldSize(headers[index]!.key) + fieldSize(headers[index]!.value);
    this.#reserve(varintSize(size) + size);
    const bytes = this.#bytes;
    let at = writeVarint(bytes, this.#position, size);
    bytes[at++] = 0;
    at = writeVarlong(bytes, at, timestampDelta);
    at = writeVarint(bytes, at, this.#count);
    at = writeField(bytes, writeField(bytes, at, key), value);
    if (at === NOT_ASCII) return at;
    at = writeVarint(bytes, at, headers.length);
    for (let index = 0; index < headers.length; index++)
      at = writeField(bytes, writeField(bytes, at, headers[index]!.key), headers[index]!.value);
    return at;
  }

  #reserve(size: number): void {
    const needed = this.#position + size;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#position));
    this.#bytes = grown;
  }
}

/** Bit 4 of a batch's attributes. */
const ATTRIBUTE_TRANSACTIONAL = 0x10;

export interface SealOptions {
  readonly codec: Compression;
  readonly compressed?: Uint8Array | undefined;
  /** -1 without idempotence; then epoch and sequence are -1 too. */
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  /** Default false. */
  readonly transactional?: boolean;
  readonly crc32c: (bytes: Uint8Array) => number;
}
