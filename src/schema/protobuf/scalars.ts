/** Checks the scalars and enums of a user's value. A number may be a string, as in the JSON mapping. */
import type { DescEnum } from "@bufbuild/protobuf";
import { LosslessNumber } from "lossless-json";
import { Mismatch } from "../format.ts";
import { integerOf, isDate, listed, numberOf, shown } from "../json-text.ts";
import { library } from "../library.ts";
import type { Scalar } from "./model.ts";
import { isEncodable } from "./strings.ts";
import type { Item } from "./wire.ts";

const NOT_FINITE = ["NaN", "Infinity", "-Infinity"];

export function mismatch(expected: string, value: unknown): Mismatch {
  return new Mismatch(`expected ${expected}, but got ${shown(value)}`);
}

export function scalarItem(scalar: Scalar, value: unknown, isUtf8Only: boolean): Item {
  switch (scalar) {
    case "bool":
      if (typeof value === "boolean") return value;
      throw mismatch("true or false", value);
    case "string": {
      const text = typeof value === "string" ? value : textOf(value);
      if (text === undefined) throw mismatch("a string", value);
      if (isEncodable(text, isUtf8Only)) return text;
      throw mismatch("a string without lone surrogates", value);
    }
    case "bytes":
      return bytesItem(value);
    case "float":
    case "double":
      return floatItem(scalar, value);
    default:
      return integerItem(scalar, value);
  }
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
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  try {
    if (typeof value === "string") return library("bufWire").base64Decode(value);
  } catch {
    // The mismatch below says what is allowed.
  }
  throw mismatch("bytes, or a base64 string", value);
}

function floatItem(scalar: "float" | "double", value: unknown): number {
  if (NOT_FINITE.includes(String(value))) return Number(value);
  const number = typeof value === "string" && /^\S+$/.test(value) ? +value : numberOf(value);
  if (number !== undefined && Number.isFinite(scalar === "float" ? Math.fround(number) : number))
    return number;
  throw mismatch(`a number that fits a ${scalar}`, value);
}

function integerItem(scalar: Scalar, value: unknown): number | bigint {
  const bits = scalar.endsWith("64") ? 64 : 32;
  const isSigned = !/^(u|f)/.test(scalar);
  const integer = exactInteger(value);
  if (integer !== undefined && integer === BigInt[isSigned ? "asIntN" : "asUintN"](bits, integer))
    return bits === 64 ? integer : Number(integer);
  const count = 2n ** BigInt(bits);
  const min = isSigned ? -count / 2n : 0n;
  throw mismatch(`an integer from ${min} to ${min + count - 1n}`, value);
}

function exactInteger(value: unknown): bigint | undefined {
  if (typeof value === "number") return Number.isInteger(value) ? BigInt(value) : undefined;
  if (typeof value !== "string") return integerOf(value);
  if (/^([+-]?\d{1,40}|0x[\da-f]{1,40})$/i.test(value)) return BigInt(value);
  return /^\S+$/.test(value) ? integerOf(Number(value)) : undefined;
}

/** `isOpen` allows a number that has no name. */
export function enumItem(type: DescEnum, value: unknown, isOpen: boolean): number {
  if (typeof value === "string") {
    const named =
      type.values.find(({ name }) => name === value) ??
      type.values.find(({ jsonName }) => jsonName === value);
    if (named !== undefined) return named.number;
  } else if (["number", "bigint"].includes(typeof value) || value instanceof LosslessNumber) {
    const number = integerItem("int32", value) as number;
    if (isOpen || type.value[number] !== undefined) return number;
  }
  throw mismatch(`one of ${listed(type.values.map(({ name }) => name))}`, value);
}
