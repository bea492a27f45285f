/** Checks the scalars and enums of a user's value. A number may be a string, as in the JSON mapping. */
import type { DescEnum } from "@bufbuild/protobuf";
import { Mismatch } from "../format.ts";
import { integerOf, isDate, listed, numberIfSafe, numberOf, shown } from "../json-text.ts";
import { library } from "../library.ts";
import type { Scalar, ScalarItem } from "./model.ts";
import { bytesOfText, isEncodable } from "./strings.ts";

interface Range {
  readonly min: number;
  /** The first integer that is too large. */
  readonly limit: number;
}

export const INT32: Range = { min: -(2 ** 31), limit: 2 ** 31 };
const INT64: Range = { min: -(2 ** 63), limit: 2 ** 63 };
const UINT32: Range = { min: 0, limit: 2 ** 32 };
const UINT64: Range = { min: 0, limit: 2 ** 64 };
const NOT_FINITE = ["NaN", "Infinity", "-Infinity"];

const numbersByName = new WeakMap<DescEnum, ReadonlyMap<string, number>>();

export function mismatch(expected: string, value: unknown): Mismatch {
  return new Mismatch(`expected ${expected}, but got ${shown(value)}`);
}

export function scalarItem(scalar: Scalar, value: unknown, isUtf8Only: boolean): ScalarItem {
  switch (scalar) {
    case "string":
      return stringItem(value, isUtf8Only);
    case "double":
    case "float":
      return floatItem(scalar, value);
    case "bool":
      if (typeof value === "boolean") return value;
      throw mismatch("true or false", value);
    case "bytes":
      return bytesItem(value);
    default:
      return integerItem(rangeOf(scalar), value);
  }
}

/** Whether all values are numbers that `scalarItem` would return as they are. */
export function areItems(scalar: Scalar, values: readonly unknown[]): boolean {
  if (scalar === "bool") return false;
  const range = scalar === "double" || scalar === "float" ? undefined : rangeOf(scalar);
  for (let at = 0; at < values.length; at++) {
    const value = values[at];
    if (typeof value !== "number") return false;
    const isItem = range ? Number.isSafeInteger(value) && isIn(range, value) : fits(scalar, value);
    if (!isItem) return false;
  }
  return true;
}

function rangeOf(scalar: Scalar): Range {
  if (scalar === "int32" || scalar === "sint32" || scalar === "sfixed32") return INT32;
  if (scalar === "int64" || scalar === "sint64" || scalar === "sfixed64") return INT64;
  return scalar === "uint32" || scalar === "fixed32" ? UINT32 : UINT64;
}

function isIn({ limit, min }: Range, integer: number | bigint): boolean {
  return integer >= min && integer < limit;
}

function fits(float: Scalar, number: number): boolean {
  return Number.isFinite(float === "float" ? Math.fround(number) : number);
}

/** A string that is not UTF-8 becomes its bytes. */
export function stringItem(value: unknown, isUtf8Only: boolean): string | Uint8Array {
  const text = typeof value === "string" ? value : textOf(value);
  if (text === undefined) throw mismatch("a string", value);
  if (text.isWellFormed()) return text;
  if (!isUtf8Only && isEncodable(text)) return bytesOfText(text);
  throw mismatch("a string without lone surrogates", value);
}

/** The string that the JSON mapping has for a value that JSON lacks. */
export function textOf(value: unknown): string | undefined {
  if (isDate(value)) return value.toISOString();
  if (ArrayBuffer.isView(value)) return Buffer.from(bytesItem(value)).toString("base64");
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  const integer = integerOf(value);
  const size = Math.abs(Number(integer));
  return size > Number.MAX_SAFE_INTEGER && size <= 2 ** 64 ? String(integer) : undefined;
}

export function bytesItem(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  try {
    if (typeof value === "string") return library("bufWire").base64Decode(value);
  } catch {
    // The mismatch below says what is allowed.
  }
  throw mismatch("bytes, or a base64 string", value);
}

export function floatItem(scalar: "float" | "double", value: unknown): number {
  const number = typeof value === "string" && /^\S+$/.test(value) ? +value : numberOf(value);
  if (number !== undefined && fits(scalar, number)) return number;
  if (NOT_FINITE.includes(String(value))) return Number(value);
  throw mismatch(`a number that fits a ${scalar}`, value);
}

export function integerItem(range: Range, value: unknown): number | bigint {
  // Adding zero turns -0 into 0.
  const integer = Number.isSafeInteger(value) ? (value as number) + 0 : exactInteger(value);
  if (integer !== undefined && isIn(range, integer)) return integer;
  throw mismatch(`an integer from ${BigInt(range.min)} to ${BigInt(range.limit) - 1n}`, value);
}

function exactInteger(value: unknown): number | bigint | undefined {
  if (typeof value === "number") return Number.isInteger(value) ? BigInt(value) : undefined;
  if (typeof value !== "string") {
    const integer = integerOf(value);
    return integer === undefined ? undefined : numberIfSafe(integer);
  }
  if (!/^\S+$/.test(value)) return undefined;
  const number = Number(value);
  if (Number.isSafeInteger(number)) return number + 0;
  return /^([+-]?\d{1,40}|0x[\da-f]{1,40})$/i.test(value) ? BigInt(value) : undefined;
}

/** `isOpen` allows a number that has no name. */
export function enumItem(type: DescEnum, value: unknown, isOpen: boolean): number {
  if (typeof value === "string") {
    const number = numbersOf(type).get(value);
    if (number !== undefined) return number;
  } else if (numberOf(value) !== undefined) {
    const number = integerItem(INT32, value) as number;
    if (isOpen || type.value[number] !== undefined) return number;
  }
  throw mismatch(`one of ${listed(type.values.map(({ name }) => name))}`, value);
}

/** A name wins over a JSON name, and an earlier value over a later one. */
function numbersOf(type: DescEnum): ReadonlyMap<string, number> {
  let numbers = numbersByName.get(type);
  if (numbers === undefined) {
    const values = type.values.toReversed();
    numbers = new Map([
      ...values.map(({ jsonName, name, number }) => [jsonName ?? name, number] as const),
      ...values.map(({ name, number }) => [name, number] as const),
    ]);
    numbersByName.set(type, numbers);
  }
  return numbers;
}
