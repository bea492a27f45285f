/**
 * Checksums and compression in native code, off the event loop where the library allows it. Output
 * is bounded before it is allocated. zstd falls back to WebAssembly where Node lacks it.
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
  zstdFrames,
} from "./frame-sizes.ts";
import { wasmZstd, type ZstdEngine } from "./zstd-wasm.ts";

const gzip = promisify(zlib.gzip);
const gunzip = promisify(zlib.gunzip as Zlib);
/** Uncompressed bytes of one Snappy block. */
const SNAPPY_BLOCK_BYTES = 1024 * 1024;
const ZSTD_DEFAULT_LEVEL = 3;
/** zlib.constants.ZSTD_c_compressionLevel */
const ZSTD_LEVEL_PARAMETER = 100;
/** At higher levels the encoder's tables for a large input take hundreds of MiB. */
const ZSTD_LARGE_INPUT = { bytes: 4 * 1024 * 1024, level: 12 } as const;
const GZIP_CHUNK_BYTES = { min: 16 * 1024, max: 1024 * 1024 } as const;

type Zlib = (
  bytes: Uint8Array,
  options: {
    readonly maxOutputLength?: number;
    readonly chunkSize?: number;
    readonly params?: Readonly<Record<number, number>>;
  },
  callback: (error: Error | null, result: Uint8Array) => void,
) => void;

/** Available in Node 22.15 and later. */
const { zstdCompress, zstdDecompress } = zlib as unknown as {
  readonly zstdCompress?: Zlib;
  readonly zstdDecompress?: Zlib;
};

/** For clients and tools. */
export const nativeCodecs: Codecs = createNativeCodecs(wasmZstd);

/** `fallback` handles zstd where Node lacks it. */
export function createNativeCodecs(fallback: ZstdEngine): Codecs {
  const zstd = nodeZstd() ?? fallback;
  return {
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
          return zstd.compress(bytes, zstdLevel(bytes, level));
      }
    },

    async decompress(compression, bytes, maxBytes): Promise<Uint8Array> {
      try {
        const out = await decompressed(compression, bytes, maxBytes, zstd);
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
}

async function decompressed(
  compression: Compression,
  bytes: Uint8Array,
  maxBytes: number,
  zstd: ZstdEngine,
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
      return zstd.decompress(zstdFrames(bytes, maxBytes), maxBytes);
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

function nodeZstd(): ZstdEngine | undefined {
  if (zstdCompress === undefined || zstdDecompress === undefined) return undefined;
  const [compress, decompress] = [promisify(zstdCompress), promisify(zstdDecompress)];
  return {
    async compress(bytes, level): Promise<Uint8Array> {
      // Without the size, zstd sizes its window and tables for an endless stream.
      const options = { params: { [ZSTD_LEVEL_PARAMETER]: level }, pledgedSrcSize: bytes.length };
      return plainBytes(await compress(bytes, options));
    },
    // Node stops after the first frame of its input.
    async decompress(frames, maxBytes): Promise<Uint8Array> {
      const parts: Uint8Array[] = [];
      let size = 0;
      for (const { bytes } of frames) {
        const part = plainBytes(await decompress(bytes, bounded(maxBytes - size)));
        parts.push(part);
        size += part.length;
        checkSize(size, maxBytes);
      }
      return parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
    },
  };
}
