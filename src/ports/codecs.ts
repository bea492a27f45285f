import type { Compression } from "../core/model/compression.ts";
import { OttlaError } from "../core/model/errors.ts";
import { LIMITS } from "../core/model/limits.ts";
import { type Batch, compressionOf, recordsSection } from "../core/record/batch.ts";

/** CRC-32C (Castagnoli) of `bytes`, continuing from `seed` (default 0). Unsigned. */
export type Crc32c = (bytes: Uint8Array, seed?: number) => number;

export interface Codecs {
  readonly crc32c: Crc32c;
  /** `level` applies to gzip and zstd; the other codecs have one level. */
  compress(compression: Compression, bytes: Uint8Array, level?: number): Promise<Uint8Array>;
  /**
   * Rejects with LIMIT_EXCEEDED as soon as the declared or the produced size passes `maxBytes`, and
   * with CORRUPT_MESSAGE if the input is malformed.
   */
  decompress(compression: Compression, bytes: Uint8Array, maxBytes: number): Promise<Uint8Array>;
}

/**
 * Returns the uncompressed records section. Rejects with CORRUPT_MESSAGE, or with LIMIT_EXCEEDED
 * for a decompression bomb.
 */
export async function openBatch(
  batch: Batch,
  codecs: Codecs,
  maxBytes: number = LIMITS.decompressedBatchBytes,
): Promise<Uint8Array> {
  const codec = compressionOf(batch.header);
  if (codec === "none") return recordsSection(batch);
  if (codec === undefined) {
    const { baseOffset } = batch.header;
    throw new OttlaError("CORRUPT_MESSAGE", `batch at ${baseOffset} has no known codec`);
  }
  return codecs.decompress(codec, recordsSection(batch), maxBytes);
}
