/**
 * Reads the primitives of Kafka's protocol from one frame or stored record. Every length and count is
 * checked against the remaining bytes before anything is allocated. Malformed input throws
 * `MalformedFrame`, and the reader throws nothing else.
 *
 * Byte fields are views of the frame. Copy one that outlives the request, or it retains the whole frame.
 *
 * An int64 becomes the nearest number: exact up to 2^53, rounded beyond. The writer clamps, so Java's
 * Long.MAX_VALUE and Long.MIN_VALUE survive a round trip. A handler must treat a value beyond 2^53 as
 * a large value, not as an invalid one. Reading every int64 as a bigint would slow down every Fetch,
 * so only fields that a client must get back unchanged use `exactInt64`.
 *
 * The reader is as lenient as Kafka's: any negative length means null, and tagged fields may come in
 * any order.
 */
import { EMPTY_BYTES, readInt16, readInt32, readInt64, text } from "../base/bytes.ts";
import { LIMITS } from "../model/limits.ts";

export class MalformedFrame extends Error {
  override readonly name = "MalformedFrame";
}

/** 16 zero bytes: Kafka's "no id". */
export const ZERO_UUID = "AAAAAAAAAAAAAAAAAAAAAA";

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
const CODES: Uint8Array = Uint8Array.from(LETTERS, (letter) => letter.charCodeAt(0));
/** The longest string in the protocol, in bytes of UTF-8. */
export const STRING_MAX_BYTES = 0x7fff;
/** Up to here a loop beats the decoder's call. */
const SHORT_TEXT_BYTES = 48;

export interface WireLimits {
  /** List elements and tagged fields, nested ones included. */
  readonly elementsCount: number;
  /** All strings together. */
  readonly textBytes: number;
}

/** Counts what a reader has decoded, and stops it at the limits. */
export class WireUsage {
  readonly #limits: WireLimits;
  elementsCount = 0;
  textBytes = 0;
  isExceeded = false;

  constructor(limits: WireLimits) {
    this.#limits = limits;
  }

  addElements(count: number): void {
    this.elementsCount += count;
    const most = this.#limits.elementsCount;
    if (this.elementsCount > most) this.#exceed(`${most} list elements`);
  }

  addText(bytes: number): void {
    this.textBytes += bytes;
    const most = this.#limits.textBytes;
    if (this.textBytes > most) this.#exceed(`${most} bytes of strings`);
  }

  #exceed(limit: string): never {
    this.isExceeded = true;
    throw new MalformedFrame(`more than ${limit} in one frame`);
  }
}

/** For stored records and responses. Requests have lower limits. */
const WIDEST: WireLimits = { elementsCount: LIMITS.frameElementsCount, textBytes: Infinity };

export class WireReader {
  readonly #bytes: Uint8Array;
  #at: number;
  readonly #usage: WireUsage;
  /** What each element of the next list counts for: more than 1 after an over-long topic name. */
  #weight = 1;

  /** @param at where to begin in `bytes`. */
  constructor(bytes: Uint8Array, at = 0, usage: WireUsage = new WireUsage(WIDEST)) {
    this.#bytes = bytes;
    this.#usage = usage;
    this.#at = at;
  }

  get position(): number {
    return this.#at;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  bool(): boolean {
    return this.#bytes[this.#take(1)] !== 0;
  }

  int8(): number {
    return ((this.#bytes[this.#take(1)] as number) << 24) >> 24;
  }

  int16(): number {
    return readInt16(this.#bytes, this.#take(2));
  }

  uint16(): number {
    return readInt16(this.#bytes, this.#take(2)) & 0xffff;
  }

  int32(): number {
    return readInt32(this.#bytes, this.#take(4));
  }

  int64(): number {
    return readInt64(this.#bytes, this.#take(8));
  }

  /** A bigint only if the value is no safe integer. */
  exactInt64(): number | bigint {
    const at = this.#take(8);
    const value = readInt64(this.#bytes, at);
    if (Number.isSafeInteger(value)) return value;
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + at, 8).getBigInt64(0);
  }

  float64(): number {
    const at = this.#take(8);
    return new DataView(this.#bytes.buffer, this.#bytes.byteOffset + at, 8).getFloat64(0);
  }

  /** An unsigned varint of 32 bits. */
  uvarint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1)] as number;
      // Only four bits of the fifth byte fit. More would be lost silently.
      if (shift === 28 && byte > 0x0f) break;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw new MalformedFrame("an unsigned varint that does not fit 32 bits");
  }

  /** As Kafka prints it: 22 characters of URL-safe base64. */
  uuid(): string {
    const at = this.#take(16);
    const bytes = this.#bytes;
    const out = new Uint8Array(22);
    let next = 0;
    for (let index = at; index < at + 15; index += 3) {
      const bits = (bytes[index]! << 16) | (bytes[index + 1]! << 8) | bytes[index + 2]!;
      out[next++] = CODES[bits >> 18]!;
      out[next++] = CODES[(bits >> 12) & 63]!;
      out[next++] = CODES[(bits >> 6) & 63]!;
      out[next++] = CODES[bits & 63]!;
    }
    const last = bytes[at + 15]!;
    out[20] = CODES[last >> 2]!;
    out[21] = CODES[(last & 3) << 4]!;
    return String.fromCharCode.apply(null, out as unknown as number[]);
  }

  string(): string {
    return this.#text(this.#given(this.int16()));
  }

  nullableString(): string | null {
    const size = this.int16();
    return size < 0 ? null : this.#text(size);
  }

  compactString(): string {
    return this.#text(this.#given(this.uvarint() - 1));
  }

  compactNullableString(): string | null {
    const size = this.uvarint() - 1;
    return size === -1 ? null : this.#text(size);
  }

  /**
   * A topic name that is followed by a list of partitions. An over-long name gets an error per partition,
   * as in Kafka. Each error may repeat the name, so the list counts for more against the frame's limit.
   */
  topic(): string {
    return this.#named(this.string());
  }

  compactTopic(): string {
    return this.#named(this.compactString());
  }

  bytes(): Uint8Array {
    return this.#view(this.#given(this.int32()));
  }

  nullableBytes(): Uint8Array | null {
    const size = this.int32();
    return size < 0 ? null : this.#view(size);
  }

  compactBytes(): Uint8Array {
    return this.#view(this.#given(this.uvarint() - 1));
  }

  compactNullableBytes(): Uint8Array | null {
    const size = this.uvarint() - 1;
    return size === -1 ? null : this.#view(size);
  }

  /** How many elements a list has. */
  count(): number {
    return this.#counted(this.#given(this.int32()));
  }

  /** The same; -1 is a null list. */
  nullableCount(): number {
    const count = this.int32();
    return count < 0 ? -1 : this.#counted(count);
  }

  compactCount(): number {
    return this.#counted(this.#given(this.uvarint() - 1));
  }

  compactNullableCount(): number {
    const count = this.uvarint() - 1;
    return count === -1 ? -1 : this.#counted(count);
  }

  /** Reads a list with an int32 count. A null list reads as an empty one. */
  list<Item>(readItem: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.nullableCount(); left > 0; left--) items.push(readItem());
    return items;
  }

  /** The marker before a structure that may be null. */
  isPresent(): boolean {
    return this.int8() >= 0;
  }

  /** Where the tagged field ends whose size follows. */
  tagEnd(): number {
    this.#usage.addElements(1);
    const size = this.uvarint();
    if (size > this.remaining) {
      throw new MalformedFrame(`a tagged field of ${size} bytes where ${this.remaining} are left`);
    }
    return this.#at + size;
  }

  /**
   * Reads a string that has no length prefix and ends at `end`. Returns `likely` itself if the bytes
   * spell it, which saves decoding and lets many values share one string.
   */
  rawString(end: number, likely?: string): string {
    const size = end - this.#at;
    if (likely?.length !== size) return this.#text(size);
    for (let index = 0; index < size; index++) {
      if (likely.charCodeAt(index) !== this.#bytes[this.#at + index]) return this.#text(size);
    }
    this.#at = end;
    return likely;
  }

  skipTo(end: number): void {
    this.#at = end;
  }

  expectAt(end: number): void {
    if (this.#at !== end) throw new MalformedFrame("a tagged field of another size than it claims");
  }

  /** Skips the tagged fields of a structure that defines none. */
  skipTags(): void {
    for (let count = this.uvarint(); count > 0; count--) {
      this.uvarint();
      this.#at = this.tagEnd();
    }
  }

  #take(size: number): number {
    const at = this.#at;
    if (size > this.#bytes.length - at) {
      throw new MalformedFrame(`${size} bytes expected where ${this.#bytes.length - at} are left`);
    }
    this.#at = at + size;
    return at;
  }

  #given(size: number): number {
    if (size < 0) throw new MalformedFrame("null where none is allowed");
    return size;
  }

  #counted(count: number): number {
    // An element takes at least one byte, but about fifty once decoded. The second limit keeps a
    // frame of empty structures from growing to gigabytes.
    if (count < 0 || count > this.remaining) {
      throw new MalformedFrame(
        `a list of ${count} elements where ${this.remaining} bytes are left`,
      );
    }
    this.#usage.addElements(count * this.#weight);
    this.#weight = 1;
    return count;
  }

  #named(topic: string): string {
    // Squared, so that the longest name cannot bring more than a few partitions.
    this.#weight = Math.max(1, Math.ceil(topic.length / LIMITS.topicNameCharacters)) ** 2;
    return topic;
  }

  #view(size: number): Uint8Array {
    if (size < 0) throw new MalformedFrame(`a length of ${size}`);
    if (size === 0) return EMPTY_BYTES;
    const at = this.#take(size);
    return this.#bytes.subarray(at, at + size);
  }

  #text(size: number): string {
    // Compact ones could be longer; Kafka refuses that, too.
    if (size < 0 || size > STRING_MAX_BYTES) throw new MalformedFrame(`a text of ${size} bytes`);
    if (size === 0) return "";
    const at = this.#take(size);
    this.#usage.addText(size);
    const bytes = this.#bytes.subarray(at, at + size);
    if (size > SHORT_TEXT_BYTES) return text(bytes);
    for (let index = 0; index < size; index++) if (bytes[index]! >= 0x80) return text(bytes);
    return String.fromCharCode.apply(null, bytes as unknown as number[]);
  }
}
