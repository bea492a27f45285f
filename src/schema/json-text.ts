/** JSON text whose numbers keep every digit, and helpers for the values that come from it. */
import { LosslessNumber, parse } from "lossless-json";
import { SCHEMA_LIMITS } from "../core/model/schema-limits.ts";
import { SchemaError } from "../core/model/schema-types.ts";

export type JsonObject = Record<string, unknown>;

/** Parses JSON. Each number becomes a `LosslessNumber`. */
export function parseJson(text: string, what: "schema" | "value"): unknown {
  const limit = what === "schema" ? SCHEMA_LIMITS.schemaDepth : SCHEMA_LIMITS.valueDepth;
  if (isDeeperThan(text, limit)) {
    throw new SchemaError("TOO_LARGE", `the ${what} is nested more than ${limit} levels deep`);
  }
  try {
    return parse(text, null, { onDuplicateKey: ({ newValue }) => newValue });
  } catch (thrown) {
    const reason = (thrown as Error).message.replace(/position (\d+)$/, (_, position: string) => {
      const lines = text.slice(0, Number(position)).split("\n");
      return `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
    });
    const kind = what === "schema" ? "INVALID_SCHEMA" : "INVALID_VALUE";
    throw new SchemaError(kind, `the ${what} is not valid JSON: ${reason}`);
  }
}

export function isDeeperThan(text: string, limit: number): boolean {
  let depth = 0;
  let quoted = false;
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') quoted = !quoted;
    else if (quoted) at += character === "\\" ? 1 : 0;
    else if (character === "}" || character === "]") depth--;
    else if ((character === "{" || character === "[") && ++depth > limit) return true;
  }
  return false;
}

/** Prints compact JSON. A bigint prints as a number, and an undefined property is left out. */
export function printJson(value: unknown, sortKeys = false): string {
  if (value instanceof LosslessNumber) return value.value;
  if (typeof value === "bigint") return String(value);
  if (Array.isArray(value)) return `[${value.map((item) => printJson(item, sortKeys)).join(",")}]`;
  if (!isJsonObject(value)) return JSON.stringify(value) ?? "null";
  if (typeof value["toJSON"] === "function") return printJson(value["toJSON"](), sortKeys);
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  if (sortKeys) keys.sort(byText);
  return `{${keys.map((key) => `${JSON.stringify(key)}:${printJson(value[key], sortKeys)}`).join(",")}}`;
}

/** Equal for values that differ only in the order of keys and the spelling of numbers. */
export function canonicalJson(value: unknown, formOfNumber = decimalForm): string {
  if (value instanceof LosslessNumber) return formOfNumber(value.value);
  const print = (member: unknown): string => canonicalJson(member, formOfNumber);
  if (Array.isArray(value)) return `[${value.map(print).join(",")}]`;
  if (!isJsonObject(value)) return printJson(value);
  const keys = Object.keys(value).filter((key) => value[key] !== undefined);
  return `{${keys.sort(byText).map((key) => `${JSON.stringify(key)}:${print(value[key])}`)}}`;
}

/** The one spelling of a JSON number, with every digit: `15e-1` for 1.50 and for 0.15E+1. */
export function decimalForm(spelling: string): string {
  const [, sign, whole, fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d{1,15}))?$/i.exec(spelling) ?? [];
  if (whole === undefined) return spelling;
  const digits = (whole + fraction).replace(/^0+/, "");
  let end = digits.length;
  while (digits[end - 1] === "0") end--;
  const shift = Number(exponent) - fraction.length + digits.length - end;
  return end === 0 ? "0" : `${sign}${digits.slice(0, end)}e${shift}`;
}

export function byText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

export function isJsonObject(value: unknown): value is JsonObject {
  if (typeof value !== "object" || value === null) return false;
  if (value.constructor === Object) return true;
  return !(
    Array.isArray(value) ||
    value instanceof LosslessNumber ||
    ArrayBuffer.isView(value) ||
    isDate(value)
  );
}

/** `instanceof` would miss a date from another realm, such as Jest's. */
export function isDate(value: unknown): value is Date {
  return typeof value === "object" && Object.prototype.toString.call(value) === "[object Date]";
}

/** Reads a property, but not one that every object inherits, such as `constructor`. */
export function propertyOf(object: JsonObject, key: string): unknown {
  const value = object[key];
  // All that an object inherits is a function, or its prototype.
  const mayBeInherited = typeof value === "function" || key === "__proto__";
  return mayBeInherited && key in Object.prototype && !Object.hasOwn(object, key)
    ? undefined
    : value;
}

/** Sets a property, even one named `__proto__`. */
export function setProperty(object: JsonObject, key: string, value: unknown): void {
  if (key !== "__proto__") object[key] = value;
  else
    Object.defineProperty(object, key, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    });
}

export function numberOf(value: unknown): number | undefined {
  if (typeof value === "number") return value;
  if (typeof value === "bigint") return Number(value);
  return value instanceof LosslessNumber ? Number(value.value) : undefined;
}

/** The exact value of an integer. A number beyond 2^53 has already lost digits, so it has none. */
export function integerOf(value: unknown): bigint | undefined {
  if (typeof value === "bigint") return value;
  if (value instanceof LosslessNumber) return scaledInteger(value.value, 0);
  return Number.isSafeInteger(value) ? BigInt(value as number) : undefined;
}

/** A decimal number times 10^scale, if that is an integer. */
export function scaledInteger(text: string, scale: number): bigint | undefined {
  const match = /^(-?\d{1,2000})(?:\.(\d{1,2000}))?(?:e([+-]?\d{1,3}))?$/i.exec(text);
  if (match === null) return undefined;
  const [, whole, fraction = "", exponent = "0"] = match;
  const digits = BigInt(whole + fraction);
  const shift = scale + Number(exponent) - fraction.length;
  const factor = 10n ** BigInt(Math.abs(shift));
  if (shift >= 0) return digits * factor;
  return digits % factor === 0n ? digits / factor : undefined;
}

export function numberIfSafe(integer: bigint): number | bigint {
  const number = Number(integer);
  return Number.isSafeInteger(number) ? number : integer;
}

/** The shortest number that is the same 32-bit float: 0.1 rather than 0.10000000149011612. */
export function shortestFloat(float: number): number {
  for (let digits = 1; digits <= 9 && float !== 0; digits++) {
    const short = Number(float.toPrecision(digits));
    if (Math.fround(short) === float) return short;
  }
  return float;
}

/** A value as an error message shows it. */
export function shown(value: unknown): string {
  if (Array.isArray(value)) return "an array";
  if (isJsonObject(value)) return "an object";
  if (ArrayBuffer.isView(value)) return `${value.byteLength} bytes`;
  const text = typeof value === "string" ? JSON.stringify(value) : String(value);
  return text.length > 80 ? `${text.slice(0, 77)}...` : text;
}

/** A list of names as an error message shows it. */
export function listed(names: readonly string[]): string {
  const more = names.length > 20 ? ` and ${names.length - 20} more` : "";
  return names.slice(0, 20).join(", ") + more;
}
