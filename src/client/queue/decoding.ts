/** Finds the acquired records in the batches of a response. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  compressionOf,
  hasValidCrc,
  readBatchHeader,
  recordsSection,
} from "../../core/record/batch.ts";
import { visitRecords } from "../../core/record/records.ts";
import type { Codecs } from "../../ports/codecs.ts";
import type { RawRecord } from "../consumer/core/messages.ts";
import type { QueuePartition } from "./core/held-record.ts";

/** Returns the batch's records that are wanted. Rejects with CORRUPT_MESSAGE or a codec's error. */
export async function recordsOf(
  bytes: Uint8Array,
  { partition, topic }: QueuePartition,
  wanted: { has(offset: Offset): boolean },
  codecs: Codecs,
): Promise<RawRecord[]> {
  const batch = { header: readBatchHeader(bytes), bytes };
  if (!hasValidCrc(batch, codecs.crc32c)) {
    throw new OttlaError("CORRUPT_MESSAGE", "the batch's CRC-32C does not match its contents");
  }
  const compression = compressionOf(batch.header);
  if (compression === undefined) {
    const message = "the batch uses an unknown compression codec";
    throw new OttlaError("UNSUPPORTED_COMPRESSION_TYPE", message);
  }
  const stored = recordsSection(batch);
  const { buffer, byteOffset, length } =
    compression === "none"
      ? stored
      : await codecs.decompress(compression, stored, LIMITS.decompressedBatchBytes);
  const records: RawRecord[] = [];
  // Views of a Buffer are Buffers, which is what the application gets.
  const section = Buffer.from(buffer, byteOffset, length);
  visitRecords(batch.header, section, (offset, timestamp, key, value, headers) => {
    if (!wanted.has(offset)) return;
    records.push({ topic, partition, offset, timestamp, key, value, headers } as RawRecord);
  });
  return records;
}
