/**
 * The formats of LevelDB's write-ahead log and manifest (`doc/log_format.md` and `db/version_edit.cc`
 * in its source). Both are a sequence of records, split into fragments at each 32 KiB block.
 *
 *   fragment:  masked CRC-32C u32 · length u16 · type u8 · data        (little-endian)
 */
import { concatBytes } from "../../core/base/bytes.ts";
import type { WriteOperation } from "../../ports/key-value-store.ts";
import { crc32c } from "../codecs/codec-packages.ts";
import { bufferOf } from "../system/buffer-of.ts";

export const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const [FULL, FIRST, MIDDLE, LAST] = [1, 2, 3, 4];
/** A record of a write-ahead log begins with its sequence number u64 and its count of changes u32. */
const WRITE_HEADER_BYTES = 12;
const CHANGE_TAGS = { delete: 0, put: 1 } as const;
/** Far above any real sequence number, and far below almost any eight other bytes. */
const SEQUENCE_MAX = 2 ** 40;

/** The fields of a manifest's record. */
export const TAGS = {
  comparator: 1,
  logNumber: 2,
  nextFileNumber: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLogNumber: 9,
} as const;

export interface WriteAheadLog {
  /** The sequence number of the last change before the first bad byte, or 0. */
  readonly lastSequence: number;
  /** `torn`: it ends in bad bytes. `damaged`: a later write follows them. */
  readonly state: "whole" | "torn" | "damaged";
}

export function decodeWriteAheadLog(bytes: Uint8Array): WriteAheadLog {
  const file = bufferOf(bytes);
  const { records, intactBytes } = recordsOf(file);
  const last = bufferOf(concatBytes(records.at(-1)?.slice(0, 3) ?? []));
  const lastSequence =
    last.length < WRITE_HEADER_BYTES ? 0 : sequenceAt(last, 0) + last.readUInt32LE(8) - 1;
  if (intactBytes === file.length) return { lastSequence, state: "whole" };
  // The pages of one torn write reach the disk in any order, so only the start of another counts.
  for (let at = intactBytes + 1; at + HEADER_BYTES + WRITE_HEADER_BYTES <= file.length; at++) {
    if (file[at + 6] !== FULL && file[at + 6] !== FIRST) continue;
    const sequence = sequenceAt(file, at + HEADER_BYTES);
    if (sequence <= lastSequence || sequence > SEQUENCE_MAX) continue;
    if (fragmentAt(file, at) !== undefined) return { lastSequence, state: "damaged" };
  }
  return { lastSequence, state: "torn" };
}

/** The changes in a write-ahead log before its first bad byte, oldest first. */
export function decodeChanges(bytes: Uint8Array): {
  readonly changes: readonly WriteOperation[];
  readonly intactBytes: number;
} {
  const { records, intactBytes } = recordsOf(bufferOf(bytes));
  const changes: WriteOperation[] = [];
  for (const fragments of records) {
    const fields = new FieldReader(fragments, WRITE_HEADER_BYTES);
    while (fields.hasMore) {
      changes.push(
        fields.number() === CHANGE_TAGS.put
          ? { type: "put", key: fields.bytes(), value: fields.bytes() }
          : { type: "delete", key: fields.bytes() },
      );
    }
  }
  return { changes, intactBytes };
}

/** Reads varints, and bytes that follow their length. */
export class FieldReader {
  readonly #record: Uint8Array;
  #at: number;

  constructor(fragments: readonly Uint8Array[], at = 0) {
    this.#record = fragments.length === 1 ? (fragments[0] as Uint8Array) : concatBytes(fragments);
    this.#at = at;
  }

  get hasMore(): boolean {
    return this.#at < this.#record.length;
  }

  number(): number {
    for (let value = 0, weight = 1; ; weight *= 128) {
      const byte = this.#record[this.#at++] ?? 0;
      value += (byte & 127) * weight;
      if (byte < 128) return value;
    }
  }

  bytes(length: number = this.number()): Uint8Array {
    this.#at += length;
    return this.#record.subarray(this.#at - length, this.#at);
  }
}

export class FieldWriter {
  #buffer = Buffer.allocUnsafe(256);
  length = 0;

  number(value: number): this {
    this.#reserve(8);
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) {
      this.#buffer[this.length++] = (rest % 128) | 128;
    }
    this.#buffer[this.length++] = rest;
    return this;
  }

  uint32(value: number): this {
    this.#reserve(4);
    this.length = this.#buffer.writeUInt32LE(value, this.length);
    return this;
  }

  bytes(bytes: Uint8Array): this {
    return this.number(bytes.length).raw(bytes);
  }

  /** Without their length. */
  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.length);
    this.length += bytes.length;
    return this;
  }

  get written(): Uint8Array {
    return this.#buffer.subarray(0, this.length);
  }

  #reserve(bytes: number): void {
    if (this.length + bytes <= this.#buffer.length) return;
    this.#buffer = Buffer.concat([this.written], 2 * this.length + bytes);
  }
}

/** The record of one write (`db/write_batch.cc`). Each change takes one sequence number. */
export function encodeWrite(sequence: number, operations: readonly WriteOperation[]): Uint8Array {
  const fields = new FieldWriter()
    .uint32(sequence % 2 ** 32)
    .uint32(Math.floor(sequence / 2 ** 32));
  fields.uint32(operations.length);
  for (const each of operations) {
    fields.number(CHANGE_TAGS[each.type]).bytes(each.key);
    if (each.type === "put") fields.bytes(each.value);
  }
  return fields.written;
}

/** The bytes that add a record to a file of `fileBytes`. */
export function encodeRecord(data: Uint8Array, fileBytes = 0): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let at = fileBytes, rest = data; rest.length > 0;) {
    const paddingBytes = leftInBlock(at) < HEADER_BYTES ? leftInBlock(at) : 0;
    const size = Math.min(rest.length, leftInBlock(at + paddingBytes) - HEADER_BYTES);
    const part = Buffer.alloc(paddingBytes + HEADER_BYTES + size);
    const fragment = part.subarray(paddingBytes);
    const [ending, continued] = parts.length === 0 ? [FULL, FIRST] : [LAST, MIDDLE];
    fragment.writeUInt16LE(size, 4);
    fragment[6] = size === rest.length ? ending : continued;
    fragment.set(rest.subarray(0, size), HEADER_BYTES);
    fragment.writeUInt32LE(maskedCrc(fragment.subarray(6)), 0);
    parts.push(part);
    at += part.length;
    rest = rest.subarray(size);
  }
  return concatBytes(parts);
}

interface Records {
  /** The fragments of each record before the first bad byte. */
  readonly records: readonly Uint8Array[][];
  /** The end of the last of them. */
  readonly intactBytes: number;
  /** The intact fragments of the next record. */
  readonly begun: Uint8Array[];
  /** The bytes from the first bad fragment on. */
  readonly rest: Buffer;
}

/** `file` may also be some of a file's blocks, with `begun` from the blocks before them. */
export function recordsOf(file: Buffer, begun: Uint8Array[] = []): Records {
  const records: Uint8Array[][] = [];
  let fragments = begun;
  let intactBytes = 0;
  for (let at = 0; ;) {
    // Zeros fill the end of a block that has no space for a header.
    if (leftInBlock(at) < HEADER_BYTES) at += leftInBlock(at);
    const data = fragmentAt(file, at);
    const type = file[at + 6];
    const continues = type === MIDDLE || type === LAST;
    if (data === undefined || continues !== fragments.length > 0) {
      return { records, intactBytes, begun: fragments, rest: file.subarray(at) };
    }
    fragments.push(data);
    at += HEADER_BYTES + data.length;
    if (type === FIRST || type === MIDDLE) continue;
    records.push(fragments);
    fragments = [];
    intactBytes = at;
  }
}

/** Whether `rest`, the end of a file of `fileBytes`, is the start of a fragment in its last block. */
export function isCutShort(rest: Buffer, fileBytes: number): boolean {
  if (rest.length > fileBytes % BLOCK_BYTES) return false;
  return rest.length < HEADER_BYTES || rest.length < HEADER_BYTES + rest.readUInt16LE(4);
}

/** The fragment's data. Undefined unless an intact fragment begins at `at`. */
function fragmentAt(file: Buffer, at: number): Uint8Array | undefined {
  if (at + HEADER_BYTES > file.length) return undefined;
  const end = at + HEADER_BYTES + file.readUInt16LE(at + 4);
  if (end > Math.min(file.length, at + leftInBlock(at))) return undefined;
  if (maskedCrc(file.subarray(at + 6, end)) !== file.readUInt32LE(at)) return undefined;
  return file.subarray(at + HEADER_BYTES, end);
}

function leftInBlock(at: number): number {
  return BLOCK_BYTES - (at % BLOCK_BYTES);
}

function sequenceAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
}

export function maskedCrc(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/** The name of a numbered file, such as `000012.log`. */
export function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, "0")}.${extension}`;
}
