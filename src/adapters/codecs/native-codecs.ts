/**
 * Checksums and compression in native code, off the event loop where the library allows it. Output
 * is bounded before it is allocated.
 */
import { promisify } from "node:util";
import * as zlib from "node:zlib";
import { concatBytes, plainBytes, writeInt32 } from "../../core/base/bytes.ts";
import type { Compression } from "../../core/model/compression.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Codecs } from "../../ports/codecs.ts";
import { crc32c, lz4, snappy } from "./codec-packages.ts";
import {
  checkLz4Frame,
  checkSize,
  corrupt,
  snappyBlocks,
  XERIAL_HEAD,
  type ZstdFrame,
  zstdFrames,
} from "./frame-sizes.ts";

const gzip = promisify(zlib.gzip);
const gunzip = promisify(zlib.gunzip);
const zstdCompress = promisify(zlib.zstdCompress);
const zstdDecompress = promisify(zlib.zstdDecompress);
/** Uncompressed bytes of one Snappy block. */
const SNAPPY_BLOCK_BYTES = 1024 * 1024;
const ZSTD_DEFAULT_LEVEL = 3;
/** At higher levels the encoder's tables for a large input take hundreds of MiB. */
const ZSTD_LARGE_INPUT = { bytes: 4 * 1024 * 1024, level: 12 } as const;
const GZIP_CHUNK_BYTES = { min: 16 * 1024, max: 1024 * 1024 } as const;

export const nativeCodecs: Codecs = {
  crc32c,

  async compress(compression, bytes, level): Promise<Uint8Array> {
    switch (compression) {
      case "none":
        return bytes;
      case "gzip":
        return plainBytes(await gzip(bytes, { level }));
      case "snappy":
        return snappyFrame(bytes);
      case "lz4":
        return plainBytes(await lz4.compress(bytes));
      case "zstd":
        return zstdFrame(bytes, zstdLevel(bytes, level));
    }
  },

  async decompress(compression, bytes, maxBytes): Promise<Uint8Array> {
    try {
      const out = await decompressed(compression, bytes, maxBytes);
      checkSize(out.length, maxBytes);
      return out;
    } catch (thrown) {
      if (thrown instanceof OttlaError) throw thrown;
      if ((thrown as { readonly code?: unknown }).code === "ERR_BUFFER_TOO_LARGE") {
        checkSize(Number.POSITIVE_INFINITY, maxBytes);
      }
      throw corrupt(`the batch does not decompress as ${compression}`, thrown);
    }
  },
};

async function decompressed(
  compression: Compression,
  bytes: Uint8Array,
  maxBytes: number,
): Promise<Uint8Array> {
  switch (compression) {
    case "none":
      return bytes;
    case "gzip":
      return plainBytes(
        await gunzip(bytes, { ...bounded(maxBytes), chunkSize: gzipChunkBytes(bytes) }),
      );
    case "snappy":
      return unframeSnappy(bytes, maxBytes);
    case "lz4":
      checkLz4Frame(bytes, maxBytes);
      return plainBytes(await lz4.decompress(bytes));
    case "zstd":
      return unframeZstd(zstdFrames(bytes, maxBytes), maxBytes);
  }
}

/**
 * Each chunk of output costs a round trip to the thread pool, so it is sized by gzip's trailer. The
 * trailer is only a hint: it covers the last member alone.
 */
function gzipChunkBytes(bytes: Uint8Array): number {
  if (bytes.length < 4) return GZIP_CHUNK_BYTES.min;
  const declared = new DataView(bytes.buffer, bytes.byteOffset).getUint32(bytes.length - 4, true);
  return Math.min(Math.max(declared + 1, bytes.length, GZIP_CHUNK_BYTES.min), GZIP_CHUNK_BYTES.max);
}

/** Node refuses a bound of 0. */
function bounded(maxBytes: number): { readonly maxOutputLength: number } {
  return { maxOutputLength: Math.max(1, maxBytes) };
}

async function snappyFrame(bytes: Uint8Array): Promise<Uint8Array> {
  const parts: Uint8Array[] = [XERIAL_HEAD];
  for (let at = 0; at < bytes.length; at += SNAPPY_BLOCK_BYTES) {
    const block = await snappy.compress(bytes.subarray(at, at + SNAPPY_BLOCK_BYTES));
    const length = new Uint8Array(4);
    writeInt32(length, 0, block.length);
    parts.push(length, block);
  }
  return concatBytes(parts);
}

async function unframeSnappy(bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for (const block of snappyBlocks(bytes, maxBytes)) {
    parts.push(plainBytes(await snappy.decompress(block)));
  }
  return concatBytes(parts);
}

function zstdLevel({ length }: Uint8Array, level = ZSTD_DEFAULT_LEVEL): number {
  return length > ZSTD_LARGE_INPUT.bytes ? Math.min(level, ZSTD_LARGE_INPUT.level) : level;
}

async function zstdFrame(bytes: Uint8Array, level: number): Promise<Uint8Array> {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: level };
  // Without the size, zstd sizes its window and tables for an endless stream.
  return plainBytes(await zstdCompress(bytes, { params, pledgedSrcSize: bytes.length }));
}

/** Node stops after the first frame of its input. */
async function unframeZstd(frames: readonly ZstdFrame[], maxBytes: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for (const { bytes } of frames) {
    const part = plainBytes(await zstdDecompress(bytes, bounded(maxBytes - size)));
    parts.push(part);
    size += part.length;
    checkSize(size, maxBytes);
  }
  return parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
}
