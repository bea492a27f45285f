/**
 * Avro's primitive values, by the cursor of avsc. The types of avsc cannot serve: they make code of
 * a schema's names, refuse a long beyond 2^53, and trust the count of an array.
 */
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { copyOf, Mismatch } from "../format.ts";
import { numberIfSafe } from "../json-text.ts";
import { type Libraries, library, type Tap } from "../library.ts";

export type Write = (tap: Tap, value: unknown) => void;
export type Read = (tap: Tap) => unknown;

export interface Layout {
  /** Confluent's clients write the schema `"bytes"` without Avro's length. */
  readonly isRaw?: boolean;
  /** For a reader's defaults, which are never stored, and so are not rounded to 32 bits. */
  readonly hasWideFloats?: boolean;
}

/** avsc doubles a long as a number, which is exact only below this. */
const EXACT_LONGS = 2 ** 52;
const FIRST_BUFFER_BYTES = 1024;

/** Absent while it is in use, because a getter of the value may encode another value. */
let spare: Tap | undefined;
let itemsLeft = 0;
let TapClass: Libraries["avsc"]["Tap"] | undefined;

/** The payload begins at `start` in the result. */
export function encodeWith(write: Write, value: unknown, start = 0): Buffer {
  const tap = spare ?? tapOf(Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES));
  spare = undefined;
  for (;;) {
    tap.pos = start;
    write(tap, value);
    // Past the end of its buffer, a tap only counts.
    if (tap.isValid()) break;
    tap.buf = Buffer.allocUnsafeSlow(tap.pos);
  }
  if (tap.buf.length > SCHEMA_LIMITS.spareBytes) return tap.buf.subarray(0, tap.pos);
  spare = tap;
  return copyOf(tap.buf, tap.pos);
}

export function decodeWith(read: Read, bytes: Uint8Array, start = 0): unknown {
  // A default is decoded in the middle of a record, and does not count against it.
  const outerItemsLeft = itemsLeft;
  itemsLeft = bytes.length - start + SCHEMA_LIMITS.emptyItems;
  const tap = tapOf(bufferOf(bytes), start);
  let value: unknown;
  try {
    value = read(tap);
  } catch (thrown) {
    // Past the end of its buffer, a tap reads zeros and undefined, which can cause any error.
    if (tap.isValid()) throw thrown;
  }
  itemsLeft = outerItemsLeft;
  if (tap.pos === bytes.length) return value;
  throw new Mismatch(
    tap.isValid()
      ? `${bytes.length - tap.pos} bytes are left after the last field of the schema`
      : "the record ends before all fields of the schema are read",
  );
}

function tapOf(bytes: Buffer, start = 0): Tap {
  TapClass ??= library("avsc").Tap;
  return new TapClass(bytes, start);
}

/** The number of items in the next block of an array or a map. Zero ends it. */
export function readCount(tap: Tap): number {
  const count = tap.readLong();
  // A negative count is followed by the block's size in bytes.
  if (count < 0) tap.readLong();
  // Five corrupt bytes could otherwise fill the heap.
  itemsLeft -= Math.abs(count);
  if (itemsLeft >= 0) return Math.abs(count);
  throw new Mismatch("an array claims more items than the record can hold");
}

export function readLong(tap: Tap): number | bigint {
  const start = tap.pos;
  const number = tap.readLong();
  if (Math.abs(number) < EXACT_LONGS) return number;
  tap.pos = start;
  return numberIfSafe(tap.unpackLongBytes().readBigInt64LE());
}

export function writeLong(tap: Tap, long: number | bigint): void {
  if (typeof long === "number" && Math.abs(long) < EXACT_LONGS) tap.writeLong(long);
  else {
    const bytes = Buffer.allocUnsafe(8);
    bytes.writeBigInt64LE(BigInt(long));
    tap.packLongBytes(bytes);
  }
}
