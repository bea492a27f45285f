/** XXH32 with the seed 0, which is the checksum in LZ4 frames. */
import { wordAt } from "./portable-crc32c.ts";

const [P1, P2, P3, P4, P5] = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1] as const;
const STRIPE_BYTES = 16;
/** The initial value of each accumulator, and its final rotation. */
const LANES = [
  [P1 + P2, 1],
  [P2, 7],
  [0, 12],
  [-P1, 18],
] as const;
const { imul } = Math;

export function xxhash32(bytes: Uint8Array): number {
  const stripesEnd = bytes.length - (bytes.length % STRIPE_BYTES);
  let merged = 0;
  for (const [index, [initial, bits]] of LANES.entries()) {
    let lane: number = initial;
    for (let at = 4 * index; at < stripesEnd; at += STRIPE_BYTES)
      lane = imul(rotated(lane + imul(wordAt(bytes, at), P2), 13), P1);
    merged += rotated(lane, bits);
  }
  let hash = (stripesEnd === 0 ? P5 : merged) + bytes.length;
  let at = stripesEnd;
  for (; at + 4 <= bytes.length; at += 4)
    hash = imul(rotated(hash + imul(wordAt(bytes, at), P3), 17), P4);
  for (const byte of bytes.subarray(at)) hash = imul(rotated(hash + imul(byte, P5), 11), P1);
  hash = imul(hash ^ (hash >>> 15), P2);
  hash = imul(hash ^ (hash >>> 13), P3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function rotated(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
