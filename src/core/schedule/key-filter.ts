/** A Bloom filter. All bits of a key are in one word, so a lookup costs one cache miss. */
import { murmur2 } from "../base/murmur2.ts";

/** With this many keys in each word, about one absent key in twenty passes. */
const KEYS_PER_WORD = 4;

export class KeyFilter {
  readonly #words: Int32Array;
  #addedCount = 0;

  /** Takes one byte for each key of the capacity. */
  constructor(capacityCount: number) {
    this.#words = new Int32Array(Math.ceil(capacityCount / KEYS_PER_WORD));
  }

  /** A full filter stays correct, but lets more and more absent keys pass. */
  get isFull(): boolean {
    return this.#addedCount >= this.#words.length * KEYS_PER_WORD;
  }

  add(key: Uint8Array): void {
    const hash = murmur2(key) >>> 0;
    const at = hash % this.#words.length;
    this.#words[at] = (this.#words[at] as number) | bitsOf(hash);
    this.#addedCount++;
  }

  /** False only if the key was never added. */
  mayHave(key: Uint8Array): boolean {
    const hash = murmur2(key) >>> 0;
    return (bitsOf(hash) & ~(this.#words[hash % this.#words.length] as number)) === 0;
  }
}

/** A shift uses only the lowest five bits of its count. */
function bitsOf(hash: number): number {
  const mixed = Math.imul(hash, 0x9e37_79b1);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17));
}
