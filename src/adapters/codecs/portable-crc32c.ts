/** CRC-32C in JavaScript, for short inputs and for processes that cannot load the native one. */
import type { Crc32c } from "../../ports/codecs.ts";

/** Castagnoli's polynomial, with its bits reversed. */
const POLYNOMIAL = 0x82f63b78;

/** Uses slicing-by-8. */
export function createPortableCrc32c(): Crc32c {
  // Entry `256 * n + byte` is the remainder of that byte followed by n zero bytes.
  const table = new Int32Array(8 * 256);
  const entry = (zeros: number, byte: number) => table[(zeros << 8) | (byte & 0xff)] as number;
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    table[byte] = crc;
  }
  for (let at = 256; at < table.length; at++) {
    const shorter = table[at - 256] as number;
    table[at] = (shorter >>> 8) ^ entry(0, shorter);
  }

  return (bytes, seed = 0) => {
    let crc = ~seed;
    let at = 0;
    for (const last = bytes.length - 8; at <= last; at += 8) {
      const low = crc ^ wordAt(bytes, at);
      const high = wordAt(bytes, at + 4);
      crc =
        entry(7, low) ^
        entry(6, low >>> 8) ^
        entry(5, low >>> 16) ^
        entry(4, low >>> 24) ^
        entry(3, high) ^
        entry(2, high >>> 8) ^
        entry(1, high >>> 16) ^
        entry(0, high >>> 24);
    }
    for (; at < bytes.length; at++) crc = (crc >>> 8) ^ entry(0, crc ^ (bytes[at] as number));
    return ~crc >>> 0;
  };
}

/** Little-endian. Creating a `DataView` would take as long as checking a short input. */
export function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
