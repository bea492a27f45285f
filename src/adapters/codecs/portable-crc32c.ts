/** CRC-32C in JavaScript, for processes that cannot load the native one. It uses slicing-by-8. */
import type { Crc32c } from "../../ports/codecs.ts";

/** Castagnoli's polynomial, with its bits reversed. */
const POLYNOMIAL = 0x82f63b78;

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
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let crc = ~seed;
    let at = 0;
    for (const last = bytes.length - 8; at <= last; at += 8) {
      const low = crc ^ view.getInt32(at, true);
      const high = view.getInt32(at + 4, true);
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
