/**
 * The format of the journal's files. Each write appends one frame. Zeros follow the last one, or
 * stale frames from an earlier use of the file.
 *
 *   frame:  crc u32 · length of its entries i32 · entries
 *   entry:  journal id + generation i64 · length of the key i16 · replica's key · batch
 *
 * The CRC-32C covers the length and the entries, and so also each batch's offset and leader epoch.
 * It starts from the file's generation, and the same bytes never have the same CRC from two starts,
 * so no stale frame is intact. A stale entry also decodes to a wrong journal id, so it names no
 * replica when it shows through a damaged frame. Before format 11, the generation is always 0.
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

export const FRAME_HEADER_BYTES = 8;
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

export function frameBytes(entries: readonly JournalEntry[]): number {
  return entries.reduce((size, entry) => size + entryBytes(entry), FRAME_HEADER_BYTES);
}

/** An entry ends with its batch. */
export function entryBytes({ replica, batch }: JournalEntry): number {
  return ENTRY_HEADER_BYTES + replica.length + batch.bytes.length;
}

/** Fills and returns `frame`, which has exactly `frameBytes`. */
export function encodeFrame(
  entries: readonly JournalEntry[],
  crc32c: Crc32c,
  generation = 0,
  frame: Uint8Array = new Uint8Array(frameBytes(entries)),
): Uint8Array {
  writeInt32(frame, 4, frame.length - FRAME_HEADER_BYTES);
  let at = FRAME_HEADER_BYTES;
  for (const { replica, journalId, batch } of entries) {
    writeInt64(frame, at, journalId + generation);
    writeInt16(frame, at + 8, replica.length);
    at += ENTRY_HEADER_BYTES;
    for (let index = 0; index < replica.length; index++) frame[at++] = replica.charCodeAt(index);
    frame.set(batch.bytes, at);
    at += batch.bytes.length;
  }
  writeInt32(frame, 0, crc32c(frame.subarray(4), generation));
  return frame;
}

export interface DecodedFrames {
  /** Their batches are views of the decoded bytes. */
  readonly entries: readonly JournalEntry[];
  /** The end of the last intact frame. */
  readonly intactBytes: number;
}

/** Decodes frames up to the first one that is missing, torn or damaged. */
export function decodeFrames(bytes: Uint8Array, crc32c: Crc32c, generation = 0): DecodedFrames {
  const entries: JournalEntry[] = [];
  let start = 0;
  for (let end = frameEnd(bytes, start, crc32c, generation); end !== undefined;) {
    for (const entry of entriesOf(bytes.subarray(start, end), generation) ?? [])
      entries.push(entry);
    start = end;
    end = frameEnd(bytes, start, crc32c, generation);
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
  generation: number,
  accepts: (first: JournalEntry) => boolean,
): number | undefined {
  // Every batch contains its magic byte, so this skips the zeros at the end of the file.
  const limit = bytes.lastIndexOf(MAGIC_V2);
  for (let at = FRAME_HEADER_BYTES; ; at++) {
    at = nextPossibleEntry(bytes, at, limit);
    if (at >= limit) return undefined;
    const first = entryAt(bytes, at, generation);
    if (first === undefined || !accepts(first)) continue;
    const start = at - FRAME_HEADER_BYTES;
    if (frameEnd(bytes, start, crc32c, generation) !== undefined) return start;
  }
}

/**
 * A journal id and a key's length begin with a zero, and a batch follows the key. Every start runs
 * this loop over all stale frames, so it calls nothing. Returns `limit` if nothing fits.
 */
function nextPossibleEntry(bytes: Uint8Array, from: number, limit: number): number {
  for (let at = from; at + ENTRY_HEADER_BYTES < limit; at++) {
    if (((bytes[at] as number) | (bytes[at + 8] as number)) !== 0) continue;
    const magicAt = at + ENTRY_HEADER_BYTES + (bytes[at + 9] as number) + MAGIC_AT;
    if (magicAt <= limit && bytes[magicAt] === MAGIC_V2) return at;
  }
  return limit;
}

/** The entries of one frame, without a check of its CRC. Undefined unless they fill it exactly. */
export function entriesOf(
  frame: Uint8Array,
  generation: number,
): readonly JournalEntry[] | undefined {
  const entries: JournalEntry[] = [];
  for (let at = FRAME_HEADER_BYTES; at !== frame.length;) {
    const entry = entryAt(frame, at, generation);
    if (entry === undefined) return undefined;
    entries.push(entry);
    at += ENTRY_HEADER_BYTES + readInt16(frame, at + 8) + entry.batch.bytes.length;
  }
  return entries;
}

/** Undefined if no intact frame begins at `start`. */
function frameEnd(
  bytes: Uint8Array,
  start: number,
  crc32c: Crc32c,
  generation: number,
): number | undefined {
  if (start + FRAME_HEADER_BYTES > bytes.length) return undefined;
  const length = readInt32(bytes, start + 4);
  const end = start + FRAME_HEADER_BYTES + length;
  if (length <= 0 || end > bytes.length) return undefined;
  const isIntact =
    crc32c(bytes.subarray(start + 4, end), generation) >>> 0 === readUint32(bytes, start);
  return isIntact ? end : undefined;
}

/** Undefined if the bytes at `at` do not have the shape of an entry. */
function entryAt(bytes: Uint8Array, at: number, generation: number): JournalEntry | undefined {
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
    journalId: readInt64(bytes, at) - generation,
    batch: { header: readBatchHeader(batch), bytes: batch },
  };
}
