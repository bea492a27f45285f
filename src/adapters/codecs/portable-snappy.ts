/**
 * Snappy's raw blocks in JavaScript, for processes that cannot load the native codec.
 *
 * A broker must refuse every block that a native consumer would refuse, and the portable libraries do
 * not. snappyjs 0.7.0 pads or cuts a block of the wrong length. hysnappy 1.1.1 skips a literal that
 * claims 2^32 bytes, and has no CommonJS form.
 */
import { Reader } from "../../core/base/varint.ts";
import { corrupt, littleEndian, snappyBlockSize } from "./frame-sizes.ts";
import { findMatches, Output } from "./lz77.ts";

/** The low two bits of a tag. A copy's distance follows in one, two or four bytes. */
const KIND = { literal: 0, copy1: 1, copy2: 2 } as const;
/** A longer literal has its length in one to four bytes after the tag. */
const SHORT_LITERAL_BYTES = 60;
const COPY_BYTES_MAX = 64;

export function compressSnappy(bytes: Uint8Array): Uint8Array {
  const out = new Output(32 + Math.ceil(bytes.length * 1.1));
  let size = bytes.length;
  for (; size >= 0x80; size >>>= 7) out.integer(size | 0x80);
  out.integer(size);
  const rest = findMatches(bytes, (literals, distance, length) => {
    writeLiterals(out, literals);
    for (let left = length; left > 0; left -= COPY_BYTES_MAX) {
      out.integer(((Math.min(left, COPY_BYTES_MAX) - 1) << 2) | KIND.copy2);
      out.integer(distance, 2);
    }
  });
  writeLiterals(out, rest);
  return out.written;
}

function writeLiterals(out: Output, literals: Uint8Array): void {
  if (literals.length === 0) return;
  const last = literals.length - 1;
  const lengthBytes = last < SHORT_LITERAL_BYTES ? 0 : 4 - (Math.clz32(last) >> 3);
  out.integer((Math.min(last, SHORT_LITERAL_BYTES - 1) + lengthBytes) << 2);
  out.integer(last, lengthBytes);
  out.append(literals);
}

/** Allocates the declared size, which the caller has checked. */
export function decompressSnappy(block: Uint8Array): Uint8Array {
  const size = snappyBlockSize(block);
  const out = new Output(size);
  const reader = new Reader(block, block.findIndex((byte) => byte < 0x80) + 1);
  while (reader.position < block.length) {
    const tag = reader.byte();
    const kind = tag & 3;
    const length = (tag >> 2) + 1;
    if (kind === KIND.literal) {
      const lengthBytes = length - SHORT_LITERAL_BYTES;
      out.append(reader.take(lengthBytes > 0 ? littleEndian(reader, lengthBytes) + 1 : length));
    } else if (kind === KIND.copy1)
      out.repeat(((tag >> 5) << 8) | reader.byte(), ((tag >> 2) & 7) + 4);
    else out.repeat(littleEndian(reader, kind === KIND.copy2 ? 2 : 4), length);
  }
  if (out.length < size) throw corrupt("a Snappy block that is cut off");
  return out.written;
}
