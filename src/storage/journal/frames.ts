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
} from "../../base/bytes.ts";
import type { Crc32c } from "../../ports/codecs.ts";
import { type Batch, readBatchHeader } from "../../record/batch.ts";

const FRAME_HEADER_BYTES = 8;
const ENTRY_HEADER_BYTES = 10;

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
  while (start + FRAME_HEADER_BYTES <= bytes.length) {
    const length = readInt32(bytes, start + 4);
    const end = start + FRAME_HEADER_BYTES + length;
    if (length <= 0 || end > bytes.length) break;
    if (crc32c(bytes.subarray(start + 4, end)) >>> 0 !== readUint32(bytes, start)) break;
    for (let at = start + FRAME_HEADER_BYTES; at < end; ) {
      const keyAt = at + ENTRY_HEADER_BYTES;
      const batchAt = keyAt + readInt16(bytes, at + 8);
      const header = readBatchHeader(bytes.subarray(batchAt, end));
      entries.push({
        replica: text(bytes.subarray(keyAt, batchAt)),
        journalId: readInt64(bytes, at),
        batch: { header, bytes: bytes.subarray(batchAt, batchAt + header.sizeBytes) },
      });
      at = batchAt + header.sizeBytes;
    }
    start = end;
  }
  return { entries, intactBytes: start };
}
