/**
 * Maps each key in a range of a log to its last offset, in fixed memory. A 128-bit hash represents
 * the key, as in Kafka's SkimpyOffsetMap. The hash is keyed, because a collision would delete the
 * older key's value.
 */
import { assert } from "../base/assert.ts";
import { SipHash } from "../base/sip-hash.ts";
import type { Offset } from "../model/ids.ts";

const HASH_WORDS = 4;
/** Positions within a slot. */
const LOW = 4;
const HIGH = 5;
const SLOT_WORDS = 6;
export const OFFSET_MAP_ENTRY_BYTES = SLOT_WORDS * 4;
const TWO_32 = 0x1_0000_0000;
/** Their bits take 2 MiB. */
const MARKED_OFFSETS_COUNT = 16 * 1024 * 1024;

export interface OffsetMapOptions {
  /** The most memory that the keys may use. */
  readonly bytes: number;
  /** The largest fraction of slots that may be filled, in (0, 1). */
  readonly loadFactor: number;
  /** An upper bound on the number of entries that will be added. */
  readonly entriesCountMax: number;
  /** 16 secret bytes. */
  readonly hashKey: Uint8Array;
}

export class OffsetMap {
  readonly #hash: SipHash;
  readonly #slots: number;
  readonly #limit: number;
  readonly #words: Int32Array;
  /**
   * Each slot holds the hash and, in two halves, the offset plus one, so that zeroed memory means
   * an empty slot. They are adjacent because a slot is rarely in the CPU cache.
   */
  readonly #table: Int32Array;
  /** A bit for each offset from `#firstOffset` on, which is set once its key has a later offset. */
  readonly #superseded: Uint8Array;
  #firstOffset: Offset = 0;
  #count = 0;

  constructor(options: OffsetMapOptions) {
    const { bytes, loadFactor, entriesCountMax } = options;
    assert(loadFactor > 0 && loadFactor < 1, "a lookup in a full map would never end");
    const slotsMax = Math.floor(bytes / OFFSET_MAP_ENTRY_BYTES);
    const wanted = Math.ceil(entriesCountMax / loadFactor) + 1;
    // The size is prime, so that every probe step visits all slots. It is rounded up if memory
    // allows, or a batch with the announced number of keys would not fit.
    const prime = primeAtLeast(Math.max(Math.min(slotsMax, wanted), 3));
    this.#slots = prime <= slotsMax ? prime : primeAtMost(Math.max(slotsMax, 3));
    this.#limit = Math.max(1, Math.floor(this.#slots * loadFactor));
    this.#hash = new SipHash(options.hashKey);
    this.#words = new Int32Array(this.#hash.words.buffer);
    this.#table = new Int32Array(this.#slots * SLOT_WORDS);
    this.#superseded = new Uint8Array(Math.min(entriesCountMax, MARKED_OFFSETS_COUNT) >>> 3);
  }

  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count >= this.#limit;
  }

  /** The fraction of slots that is in use. */
  get utilization(): number {
    return this.#count / this.#slots;
  }

  /**
   * Records `offset` for the key `bytes[start, end)`. Offsets must be added in ascending order.
   * Returns false, and records nothing, if the key is new and the map is full.
   */
  put(bytes: Uint8Array, start: number, end: number, offset: Offset): boolean {
    const table = this.#table;
    const at = this.#find(bytes, start, end);
    if (table[at + LOW] === 0 && table[at + HIGH] === 0) {
      if (this.isFull) return false;
      if (this.#count === 0) this.#firstOffset = offset;
      for (let word = 0; word < HASH_WORDS; word++) table[at + word] = this.#words[word] as number;
      this.#count++;
    } else if (this.#offsetAt(at) < offset) {
      const bit = this.#bitOf(this.#offsetAt(at));
      if (bit >= 0) (this.#superseded[bit >>> 3] as number) |= 1 << (bit & 7);
    }
    const high = Math.floor((offset + 1) / TWO_32);
    table[at + HIGH] = high;
    table[at + LOW] = offset + 1 - high * TWO_32;
    return true;
  }

  /** The key's last offset; -1 if it is not here. */
  get(bytes: Uint8Array, start: number, end: number): Offset {
    return this.#offsetAt(this.#find(bytes, start, end));
  }

  /**
   * Whether the key of the record at `offset` has a later offset. The record must have been added,
   * or precede all that were. One that was added usually needs no second hash and no slot.
   */
  isSuperseded(bytes: Uint8Array, start: number, end: number, offset: Offset): boolean {
    const bit = this.#bitOf(offset);
    if (bit < 0) return offset < this.get(bytes, start, end);
    return ((this.#superseded[bit >>> 3] as number) & (1 << (bit & 7))) !== 0;
  }

  /** Negative if the offset has no bit. */
  #bitOf(offset: Offset): number {
    const bit = offset - this.#firstOffset;
    return bit < 8 * this.#superseded.length ? bit : -1;
  }

  #offsetAt(at: number): Offset {
    const low = (this.#table[at + LOW] as number) >>> 0;
    return (this.#table[at + HIGH] as number) * TWO_32 + low - 1;
  }

  /** Returns the table index of the key's slot, or of the empty slot where the key belongs. */
  #find(bytes: Uint8Array, start: number, end: number): number {
    this.#hash.hash(bytes, start, end);
    const table = this.#table;
    const words = this.#words;
    const h0 = words[0] as number;
    const h1 = words[1] as number;
    const h2 = words[2] as number;
    const h3 = words[3] as number;
    let slot = (h0 >>> 1) % this.#slots;
    let step = 0;
    for (;;) {
      const at = slot * SLOT_WORDS;
      if (table[at + LOW] === 0 && table[at + HIGH] === 0) return at;
      if (
        table[at] === h0 &&
        table[at + 1] === h1 &&
        table[at + 2] === h2 &&
        table[at + 3] === h3
      ) {
        return at;
      }
      if (step === 0) step = 1 + ((h1 >>> 1) % (this.#slots - 1));
      slot += step;
      if (slot >= this.#slots) slot -= this.#slots;
    }
  }
}

function primeAtLeast(bound: number): number {
  for (let candidate = bound; ; candidate++) if (isPrime(candidate)) return candidate;
}

function primeAtMost(bound: number): number {
  for (let candidate = bound; ; candidate--) if (isPrime(candidate)) return candidate;
}

function isPrime(value: number): boolean {
  if (value < 4) return value > 1;
  if (value % 2 === 0) return false;
  for (let factor = 3; factor * factor <= value; factor += 2) {
    if (value % factor === 0) return false;
  }
  return true;
}
