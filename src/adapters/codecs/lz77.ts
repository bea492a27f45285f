/** What Snappy and LZ4 share: both encode data as literals and copies of earlier output. */
import { wordAt } from "./portable-crc32c.ts";

export const MATCH_LEAST_BYTES = 4;
const DISTANCE_MAX = 0xffff;
const HASH_BITS = 13;
/** LZ4 allows no match to start in the last 12 bytes. */
const TAIL_BYTES = 12;

/** Reports each repetition with the literals before it. Returns the literals after the last one. */
export function findMatches(
  bytes: Uint8Array,
  onMatch: (literals: Uint8Array, distance: number, length: number) => void,
): Uint8Array {
  const lastSeen = new Uint32Array(2 ** HASH_BITS);
  const end = bytes.length - TAIL_BYTES;
  let done = 0;
  for (let at = 1; at + MATCH_LEAST_BYTES <= end; at = Math.max(at + 1, done)) {
    const word = wordAt(bytes, at);
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const earlier = lastSeen[slot] as number;
    lastSeen[slot] = at;
    if (at - earlier > DISTANCE_MAX || wordAt(bytes, earlier) !== word) continue;
    let length = MATCH_LEAST_BYTES;
    while (at + length < end && bytes[earlier + length] === bytes[at + length]) length++;
    onMatch(bytes.subarray(done, at), at - earlier, length);
    done = at + length;
  }
  return bytes.subarray(done);
}

/** A buffer of a fixed size. A write beyond it throws a `RangeError`. */
export class Output {
  length = 0;
  readonly #bytes: Uint8Array;

  constructor(capacity: number) {
    this.#bytes = new Uint8Array(capacity);
  }

  get written(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  /** Little-endian. */
  integer(value: number, size = 1): void {
    const at = this.#advance(size);
    for (let index = 0; index < size; index++) this.#bytes[at + index] = value >>> (8 * index);
  }

  append(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#advance(bytes.length));
  }

  /** Repeats earlier output, from no further back than `start`. The copy may overlap its source. */
  repeat(distance: number, length: number, start = 0): void {
    if (distance === 0 || distance > this.length - start)
      throw new RangeError(`a copy has the distance ${distance}`);
    const bytes = this.#bytes;
    for (let at = this.#advance(length); at < this.length; at++)
      bytes[at] = bytes[at - distance] as number;
  }

  #advance(size: number): number {
    this.length += size;
    if (this.length > this.#bytes.length) throw new RangeError("the output is too long");
    return this.length - size;
  }
}
