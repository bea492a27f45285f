/**
 * LZ4 frames in JavaScript, for processes that cannot load the native codec.
 *
 * The portable libraries do not fit. lz4js 0.2.0 ignores a wrong header checksum, and returns zeros for
 * a copy from before the start. lz4-wasm-nodejs 0.9.2 has only blocks, and Kafka needs frames.
 */
import { Reader } from "../../core/base/varint.ts";
import { corrupt, LZ4_UNCOMPRESSED_BLOCK, littleEndian, lz4BlockSize } from "./frame-sizes.ts";
import { findMatches, MATCH_LEAST_BYTES, Output } from "./lz77.ts";
import { xxhash32 } from "./xxhash32.ts";

/** Independent blocks of 64 KiB without checksums, as the Java client writes them. */
const HEAD = Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82);
const BLOCK_BYTES = 64 * 1024;
const MAGIC_BYTES = 4;
const FLAGS = {
  independent: 0x20,
  blockChecksum: 0x10,
  size: 0x08,
  checksum: 0x04,
  unsupported: 0x03,
} as const;
const RESERVED_SIZE_BITS = 0x8f;
/** A length of this value in a token continues in the following bytes. */
const LONG = 15;

export function compressLz4(bytes: Uint8Array): Uint8Array {
  const out = new Output(boundOf(bytes));
  out.append(HEAD);
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const plain = bytes.subarray(at, at + BLOCK_BYTES);
    const packed = compressBlock(plain);
    const isSmaller = packed.length < plain.length;
    out.integer(isSmaller ? packed.length : LZ4_UNCOMPRESSED_BLOCK + plain.length, 4);
    out.append(isSmaller ? packed : plain);
  }
  out.integer(0, 4);
  return out.written.slice();
}

function boundOf({ length }: Uint8Array): number {
  return length + Math.ceil(length / 255) + 16;
}

function compressBlock(bytes: Uint8Array): Uint8Array {
  const out = new Output(boundOf(bytes));
  const extend = (length: number): void => {
    for (let left = length - LONG; left >= 0; left -= 255) out.integer(Math.min(left, 255));
  };
  const begin = (literals: Uint8Array, matchLength: number): void => {
    out.integer((Math.min(literals.length, LONG) << 4) | Math.min(matchLength, LONG));
    extend(literals.length);
    out.append(literals);
  };
  const rest = findMatches(bytes, (literals, distance, length) => {
    begin(literals, length - MATCH_LEAST_BYTES);
    out.integer(distance, 2);
    extend(length - MATCH_LEAST_BYTES);
  });
  begin(rest, 0);
  return out.written;
}

/** The frame must have passed `checkLz4Frame`, which bounds its size. */
export function decompressLz4(frame: Uint8Array): Uint8Array {
  const reader = new Reader(frame, MAGIC_BYTES);
  const [flags, sizeBits] = [reader.byte(), reader.byte()];
  check(!(flags & FLAGS.unsupported || sizeBits & RESERVED_SIZE_BITS), "header");
  const declared = flags & FLAGS.size ? littleEndian(reader, 8) : undefined;
  const headHash = xxhash32(frame.subarray(MAGIC_BYTES, reader.position));
  check(reader.byte() === ((headHash >> 8) & 0xff), "header checksum");
  const blockBytesMax = 2 ** (8 + 2 * (sizeBits >> 4));
  let size = 0;
  forEachBlock(new Reader(frame, reader.position), flags, (block, isStored) => {
    const blockBytes = isStored ? block.length : lz4BlockSize(block, blockBytesMax);
    check(Math.max(blockBytes, block.length) <= blockBytesMax, "block size");
    size += blockBytes;
  });
  check(size === (declared ?? size), "content size");
  const out = new Output(size);
  forEachBlock(reader, flags, (block, isStored) => {
    if (isStored) out.append(block);
    else decompressBlock(block, out, flags & FLAGS.independent ? out.length : 0);
  });
  if (flags & FLAGS.checksum) check(littleEndian(reader, 4) === xxhash32(out.written), "checksum");
  return out.written;
}

function forEachBlock(
  reader: Reader,
  flags: number,
  visit: (block: Uint8Array, isStored: boolean) => void,
): void {
  for (let head = littleEndian(reader, 4); head !== 0; head = littleEndian(reader, 4)) {
    const block = reader.take(head % LZ4_UNCOMPRESSED_BLOCK);
    if (flags & FLAGS.blockChecksum) check(littleEndian(reader, 4) === xxhash32(block), "checksum");
    visit(block, head >= LZ4_UNCOMPRESSED_BLOCK);
  }
}

function decompressBlock(block: Uint8Array, out: Output, windowStart: number): void {
  const reader = new Reader(block);
  for (;;) {
    const token = reader.byte();
    out.append(reader.take(readLength(reader, token >> 4)));
    if (reader.position === block.length) return;
    const distance = littleEndian(reader, 2);
    out.repeat(distance, readLength(reader, token & LONG) + MATCH_LEAST_BYTES, windowStart);
  }
}

function readLength(reader: Reader, inToken: number): number {
  let length = inToken;
  for (let byte = inToken === LONG ? 255 : 0; byte === 255; length += byte) byte = reader.byte();
  return length;
}

function check(isValid: boolean, part: string): void {
  if (!isValid) throw corrupt(`an LZ4 frame with a wrong ${part}`);
}
