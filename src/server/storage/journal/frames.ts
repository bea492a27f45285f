/**
 * The format of the journal's files. Each write appends one frame, and zeros follow the last one.
 *
 *   frame:  crc u32 · length of its entries i32 · entries
 *   entry:  journal id i64 · length of the key i16 · replica's key · batch
 *
 * The CRC-32C covers the length and the entries, and so also each batch's offset and leader epoch.
 */
import {
  readInt16,
  readInt32,
  readInt64,
  readUint32,
  text,
  writeInt16,
  writeInt32,
  writeInt64,
} from "../../../core/base/bytes.ts";
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  type Batch,
  MAGIC_V2,
  readBatchHeader,
} from "../../../core/record/batch.ts";
import type { Crc32c } from "../../../ports/codecs.ts";

const FRAME_HEADER_BYTES = 8;
const ENTRY_HEADER_BYTES = 10;
/** A key has at most 33 bytes. */
const KEY_BYTES_MAX = 255;
/** Positions in a batch. */
const BATCH_LENGTH_AT = 8;
const MAGIC_AT = 16;

export interface JournalEntry {
  /** `<topicId>-<partition>`, which is ASCII. */
  readonly replica: string;
  /** The entry counts only while this is the replica's `ReplicaHead.journalId`. */
  readonly journalId: number;
  readonly batch: Batch;
}

export function encodeFrame(entries: readonly JournalEntry[], crc32c: Crc32c): Uint8Array {
  let size = FRAME_HEADER_BYTES;
  for (const { replica, batch } of entries) {
    size += ENTRY_HEADER_BYTES + replica.length + batch.bytes.length;
  }
  const frame = new Uint8Array(size);
  writeInt32(frame, 4, size - FRAME_HEADER_BYTES);
  let at = FRAME_HEADER_BYTES;
  for (const { replica, journalId, batch } of entries) {
    writeInt64(frame, at, journalId);
    writeInt16(frame, at + 8, replica.length);
    at += ENTRY_HEADER_BYTES;
    for (let index = 0; index < replica.length; index++) frame[at++] = replica.charCodeAt(index);
    frame.set(batch.bytes, at);
    at += batch.bytes.length;
  }
  writeInt32(frame, 0, crc32c(frame.subarray(4)));
  return frame;
}

export interface DecodedFrames {
  /** Their batches are views of the decoded bytes. */
  readonly entries: readonly JournalEntry[];
  /** The end of the last intact frame. */
  readonly intactBytes: number;
}

/** Decodes frames up to the first one that is missing, torn or damaged. */
export function decodeFrames(bytes: Uint8Array, crc32c: Crc32c): DecodedFrames {
  const entries: JournalEntry[] = [];
  let start = 0;
  for (let end = frameEnd(bytes, start, crc32c); end !== undefined; ) {
    for (const entry of entriesOf(bytes.subarray(start, end)) ?? []) entries.push(entry);
    start = end;
    end = frameEnd(bytes, start, crc32c);
  }
  return { entries, intactBytes: start };
}

/**
 * The position of the first intact frame whose first entry is accepted. The position of a damaged
 * frame's successor is unknown, so every position is tried.
 */
export function findFrame(
  bytes: Uint8Array,
  crc32c: Crc32c,
  accepts: (first: JournalEntry) => boolean,
): number | undefined {
  // Every batch contains its magic byte, so this skips the zeros at the end of the file.
  const limit = bytes.lastIndexOf(MAGIC_V2);
  for (let start = 0; start < limit; start++) {
    const first = entryAt(bytes, start + FRAME_HEADER_BYTES);
    if (first === undefined || !accepts(first)) continue;
    if (frameEnd(bytes, start, crc32c) !== undefined) return start;
  }
  return undefined;
}

/** The entries of one frame, without a check of its CRC. Undefined unless they fill it exactly. */
export function entriesOf(frame: Uint8Array): readonly JournalEntry[] | undefined {
  const entries: JournalEntry[] = [];
  for (let at = FRAME_HEADER_BYTES; at !== frame.length; ) {
    const entry = entryAt(frame, at);
    if (entry === undefined) return undefined;
    entries.push(entry);
    at += ENTRY_HEADER_BYTES + readInt16(frame, at + 8) + entry.batch.bytes.length;
  }
  return entries;
}

/** Undefined if no intact frame begins at `start`. */
function frameEnd(bytes: Uint8Array, start: number, crc32c: Crc32c): number | undefined {
  if (start + FRAME_HEADER_BYTES > bytes.length) return undefined;
  const length = readInt32(bytes, start + 4);
  const end = start + FRAME_HEADER_BYTES + length;
  if (length <= 0 || end > bytes.length) return undefined;
  const isIntact = crc32c(bytes.subarray(start + 4, end)) >>> 0 === readUint32(bytes, start);
  return isIntact ? end : undefined;
}

/** Undefined if the bytes at `at` do not have the shape of an entry. */
function entryAt(bytes: Uint8Array, at: number): JournalEntry | undefined {
  const keyAt = at + ENTRY_HEADER_BYTES;
  if (keyAt > bytes.length) return undefined;
  const keyBytes = readInt16(bytes, at + 8);
  const batchAt = keyAt + keyBytes;
  if (keyBytes <= 0 || keyBytes > KEY_BYTES_MAX) return undefined;
  if (bytes[batchAt + MAGIC_AT] !== MAGIC_V2) return undefined;
  const sizeBytes = readInt32(bytes, batchAt + BATCH_LENGTH_AT) + BATCH_OVERHEAD_BYTES;
  if (sizeBytes < BATCH_HEADER_BYTES || batchAt + sizeBytes > bytes.length) return undefined;
  const batch = bytes.subarray(batchAt, batchAt + sizeBytes);
  return {
    replica: text(bytes.subarray(keyAt, batchAt)),
    journalId: readInt64(bytes, at),
    batch: { header: readBatchHeader(batch), bytes: batch },
  };
}
