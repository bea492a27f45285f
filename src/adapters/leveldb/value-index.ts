/** A copy of a run of LevelDB's entries, from which the value file is read without the database. */
import { concatBytes } from "../../core/base/bytes.ts";
import type { Entry, EntryIterator, StoreIndex } from "../../ports/key-value-store.ts";
import { isPointer, pointedBytes, type ValueReader } from "./value-file.ts";

/** Enough for 128 large batches with their time entries, in about 9 KB. */
export const INDEX_ENTRIES_COUNT = 255;
/** An index of an open database holds values up to this size itself: pointers, time entries and transaction markers. */
const HELD_VALUE_BYTES = 128;
/** The memory of an index's objects. */
const OVERHEAD_BYTES = 1_024;

export type StoredEntry = readonly [key: Uint8Array, stored: Uint8Array];

/** The leading entries that an index can hold. */
export function indexable(entries: readonly StoredEntry[]): readonly StoredEntry[] {
  const end = entries.findIndex(([, stored]) => stored.length > HELD_VALUE_BYTES);
  return end < 0 ? entries : entries.slice(0, end);
}

export class ValueIndex implements StoreIndex {
  readonly lastKey: Uint8Array;
  readonly memoryBytes: number;
  /** The keys and stored values in turn. An object for each would take ten times the memory. */
  readonly #bytes: Uint8Array;
  readonly #ends: Uint32Array;
  readonly #count: number;
  readonly #read: ValueReader;

  /** `entries` is not empty. */
  constructor(entries: readonly StoredEntry[], read: ValueReader) {
    const parts = entries.flat();
    let end = 0;
    this.#ends = Uint32Array.from(parts, ({ length }) => {
      end += length;
      return end;
    });
    this.#bytes = concatBytes(parts);
    this.#count = entries.length;
    this.#read = read;
    this.lastKey = this.#part(parts.length - 2);
    this.memoryBytes = OVERHEAD_BYTES + end + this.#ends.byteLength;
  }

  iterate({ gte }: { readonly gte: Uint8Array }): EntryIterator {
    let at = this.#find(gte);
    return {
      next: (limit, maxBytes, options) => {
        const entries: Entry[] = [];
        let hasPointer = false;
        for (let bytes = 0; at < this.#count && entries.length < limit; at++) {
          const value = this.#part(2 * at + 1);
          const isExternal = isPointer(value);
          bytes += isExternal ? pointedBytes(value) : value.length;
          if (bytes > maxBytes && (options?.mayStop === true || entries.length > 0)) break;
          entries.push({ key: this.#part(2 * at), value: isExternal ? value : value.slice() });
          hasPointer ||= isExternal;
        }
        return hasPointer ? this.#read(entries, options) : Promise.resolve(entries);
      },
      close: () => Promise.resolve(),
    };
  }

  /** The position of the first entry whose key is at least `key`. */
  #find(key: Uint8Array): number {
    let [low, high] = [0, this.#count];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#isBelow(2 * middle, key)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Compares in place, because a view for each step would cost more than the search. */
  #isBelow(index: number, key: Uint8Array): boolean {
    const begin = this.#begin(index);
    const length = (this.#ends[index] as number) - begin;
    for (let at = 0; at < length && at < key.length; at++) {
      const difference = (this.#bytes[begin + at] as number) - (key[at] as number);
      if (difference !== 0) return difference < 0;
    }
    return length < key.length;
  }

  #part(index: number): Uint8Array {
    return this.#bytes.subarray(this.#begin(index), this.#ends[index]);
  }

  #begin(index: number): number {
    return index === 0 ? 0 : (this.#ends[index - 1] as number);
  }
}
