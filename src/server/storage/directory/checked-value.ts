/**
 * Small JSON values with their own CRC-32C. LevelDB does not verify what it reads, and a flipped
 * bit in a log start or a truncation intent must not be accepted as a valid number.
 */
import { readUint32, text, writeInt32 } from "../../../core/base/bytes.ts";
import { SmallBuffers } from "../../../core/base/small-buffers.ts";
import type { Crc32c } from "../../../ports/codecs.ts";

const CRC_BYTES = 4;
const BUFFERS = new SmallBuffers();

export function encodeChecked(value: unknown, crc32c: Crc32c): Uint8Array {
  const out = BUFFERS.encode(" ".repeat(CRC_BYTES) + JSON.stringify(value));
  writeInt32(out, 0, crc32c(out.subarray(CRC_BYTES)));
  return out;
}

/** Undefined if the bytes are damaged. */
export function decodeChecked(bytes: Uint8Array, crc32c: Crc32c): unknown {
  if (bytes.length <= CRC_BYTES) return undefined;
  const body = bytes.subarray(CRC_BYTES);
  if (crc32c(body) >>> 0 !== readUint32(bytes, 0)) return undefined;
  try {
    return JSON.parse(text(body));
  } catch {
    return undefined;
  }
}
