/**
 * Short-lived bytes, cut from shared blocks. Each record needs about ten small arrays on its way into
 * the index, and a buffer of its own for each would cost more than all other work. A block is never
 * reused, and is freed with its last array.
 */
const BLOCK_BYTES = 64 * 1024;
const LARGEST_BYTES = BLOCK_BYTES / 8;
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
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return padded(encoder.encode(text), beforeBytes, afterBytes);
    bytes[beforeBytes + at] = code;
  }
  return bytes;
}

function padded(middle: Uint8Array, beforeBytes: number, afterBytes: number): Uint8Array {
  const bytes = allocate(beforeBytes + middle.length + afterBytes);
  bytes.set(middle, beforeBytes);
  return bytes;
}
