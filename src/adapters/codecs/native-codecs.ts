/**
 * Checksums and compression in native code, on the thread pool unless the work is small. Output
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
  snappyBlockSize,
  snappyBlocks,
  XERIAL_HEAD,
  type ZstdFrame,
  zstdFrames,
} from "./frame-sizes.ts";
import { ifSmall, SMALL_BYTES } from "./small-work.ts";

type ZlibCodec = Record<
  "compress" | "decompress",
  (bytes: Uint8Array, options: object) => Promise<Uint8Array>
> &
  Record<"compressSync" | "decompressSync", (bytes: Uint8Array, options: object) => Uint8Array>;

const GZIP: ZlibCodec = {
  compress: promisify(zlib.gzip),
  compressSync: zlib.gzipSync,
  decompress: promisify(zlib.gunzip),
  decompressSync: zlib.gunzipSync,
};
const ZSTD: ZlibCodec = {
  compress: promisify(zlib.zstdCompress),
  compressSync: zlib.zstdCompressSync,
  decompress: promisify(zlib.zstdDecompress),
  decompressSync: zlib.zstdDecompressSync,
};
/** Uncompressed bytes of one Snappy block. */
const SNAPPY_BLOCK_BYTES = 1024 * 1024;
const ZSTD_DEFAULT_LEVEL = 3;
/** At higher levels the encoder's tables for a large input take hundreds of MiB. */
const ZSTD_LARGE_INPUT = { bytes: 4 * 1024 * 1024, level: 12 } as const;
const CHUNK_BYTES = { min: 16 * 1024, max: 1024 * 1024 } as const;

export const nativeCodecs: Codecs = {
  crc32c,

  async compress(compression, bytes, level): Promise<Uint8Array> {
    switch (compression) {
      case "none":
        return bytes;
      case "gzip":
        return deflate(GZIP, bytes, { level });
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
      if (isTooLarge(thrown)) checkSize(Number.POSITIVE_INFINITY, maxBytes);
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
      return inflate(GZIP, bytes, gzipSizeHint(bytes), maxBytes);
    case "snappy":
      return unframeSnappy(bytes, maxBytes);
    case "lz4":
      return plainBytes(await lz4.decompress(bytes, checkLz4Frame(bytes, maxBytes)));
    case "zstd":
      return unframeZstd(zstdFrames(bytes, maxBytes), maxBytes);
  }
}

/** The trailer is only a hint: it covers the last member alone. */
function gzipSizeHint(bytes: Uint8Array): number {
  if (bytes.length < 4) return 0;
  return new DataView(bytes.buffer, bytes.byteOffset).getUint32(bytes.length - 4, true);
}

/** A wrong `hintBytes` costs some time, but cannot hold the event loop or exceed `maxBytes`. */
async function inflate(
  codec: ZlibCodec,
  bytes: Uint8Array,
  hintBytes: number,
  maxBytes: number,
): Promise<Uint8Array> {
  const sizeBytes = Math.max(hintBytes, bytes.length);
  try {
    const limit = bounded(Math.min(maxBytes, SMALL_BYTES.decompress));
    const small = ifSmall("decompress", sizeBytes, () => codec.decompressSync(bytes, limit));
    if (small !== undefined) return plainBytes(small);
  } catch (thrown) {
    if (!isTooLarge(thrown)) throw thrown;
  }
  const chunkSize = chunkBytes(sizeBytes);
  return plainBytes(await codec.decompress(bytes, { ...bounded(maxBytes), chunkSize }));
}

async function deflate(codec: ZlibCodec, bytes: Uint8Array, options: object): Promise<Uint8Array> {
  const small = ifSmall("compress", bytes.length, () => codec.compressSync(bytes, options));
  return plainBytes(small ?? (await codec.compress(bytes, options)));
}

/** Each chunk of output costs a round trip to the thread pool, and so does one that is exactly full. */
function chunkBytes(sizeBytes: number): number {
  return Math.min(Math.max(sizeBytes + 1, CHUNK_BYTES.min), CHUNK_BYTES.max);
}

/** Node refuses a bound of 0. */
function bounded(maxBytes: number): { readonly maxOutputLength: number } {
  return { maxOutputLength: Math.max(1, maxBytes) };
}

function isTooLarge(thrown: unknown): boolean {
  return (thrown as { readonly code?: unknown }).code === "ERR_BUFFER_TOO_LARGE";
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
  const blocks = snappyBlocks(bytes, maxBytes);
  const sizeBytes = blocks.reduce((sum, block) => sum + snappyBlockSize(block), 0);
  for (const block of blocks) parts.push(plainBytes(await snappy.decompress(block, sizeBytes)));
  return concatBytes(parts);
}

function zstdLevel({ length }: Uint8Array, level = ZSTD_DEFAULT_LEVEL): number {
  return length > ZSTD_LARGE_INPUT.bytes ? Math.min(level, ZSTD_LARGE_INPUT.level) : level;
}

function zstdFrame(bytes: Uint8Array, level: number): Promise<Uint8Array> {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: level };
  // Without the size, zstd sizes its window and tables for an endless stream.
  return deflate(ZSTD, bytes, { params, pledgedSrcSize: bytes.length });
}

/** Node stops after the first frame of its input. */
async function unframeZstd(frames: readonly ZstdFrame[], maxBytes: number): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for (const { bytes, sizeBytes } of frames) {
    const part = await inflate(ZSTD, bytes, sizeBytes, maxBytes - size);
    parts.push(part);
    size += part.length;
    checkSize(size, maxBytes);
  }
  return concatBytes(parts);
}
