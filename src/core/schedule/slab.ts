/**
 * Short-lived bytes, cut from shared blocks. Each record needs about ten small arrays on its way into
 * the index, and a buffer of its own for each would cost more than all other work. A block is never
 * reused, and is freed with its last array.
 */
const BLOCK_BYTES = 64 * 1024;
const LARGEST_BYTES = BLOCK_BYTES / 8;
/** Up to this length a plain loop beats the call into the encoder. */
const SHORT_LENGTH = 24;
const encoder = new TextEncoder();

let block = new ArrayBuffer(0);
let used = 0;

/** Returns zeroed bytes. */
export function allocate(sizeBytes: number): Uint8Array {
  if (sizeBytes > LARGEST_BYTES) return new Uint8Array(sizeBytes);
  if (used + sizeBytes > block.byteLength) {
    block = new ArrayBuffer(BLOCK_BYTES);
    used = 0;
  }
  used += sizeBytes;
  return new Uint8Array(block, used - sizeBytes, sizeBytes);
}

/** Returns the text as UTF-8, with room before and after it. */
export function encode(text: string, beforeBytes = 0, afterBytes = 0): Uint8Array {
  const bytes = allocate(beforeBytes + text.length + afterBytes);
  const isAscii = writeAscii(text, bytes, beforeBytes);
  return isAscii ? bytes : padded(encoder.encode(text), beforeBytes, afterBytes);
}

function writeAscii(text: string, bytes: Uint8Array, from: number): boolean {
  const { length } = text;
  if (length > SHORT_LENGTH) {
    const { read, written } = encoder.encodeInto(text, from === 0 ? bytes : bytes.subarray(from));
    return read === length && written === length;
  }
  for (let at = 0; at < length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return false;
    bytes[from + at] = code;
  }
  return true;
}

function padded(middle: Uint8Array, beforeBytes: number, afterBytes: number): Uint8Array {
  const bytes = allocate(beforeBytes + middle.length + afterBytes);
  bytes.set(middle, beforeBytes);
  return bytes;
}
