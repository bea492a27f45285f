/** Up to here V8 keeps the bytes of an array in its own heap, where they cost next to nothing. */
const ON_HEAP_BYTES = 64;
const SHARED_BYTES_MAX = 8 * 1024;
const BLOCK_BYTES = 64 * 1024;

let block = new ArrayBuffer(BLOCK_BYTES);
let usedBytes = 0;

/**
 * As `bytes.slice()`. Copies lie side by side in blocks, as what Node reads from sockets does: memory
 * of its own for each costs several times the copying, to get and to collect.
 */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length <= ON_HEAP_BYTES || length > SHARED_BYTES_MAX) return new Uint8Array(bytes);
  if (usedBytes + length > BLOCK_BYTES) {
    block = new ArrayBuffer(BLOCK_BYTES);
    usedBytes = 0;
  }
  const copy = new Uint8Array(block, usedBytes, length);
  usedBytes += length;
  copy.set(bytes);
  return copy;
}
