/**
 * JSON that changes no value silently. Internal topics also have a tagged form: `~` and then JSON in
 * which every array is `[type, content]`. No JSON starts with that character.
 */
import { isDeepStrictEqual } from "node:util";
import { parseExactly, refuserOf } from "../client/json.ts";
import { pathTo, typeOf, writeJson } from "../core/base/exact-json.ts";
import { OttlaError } from "../core/model/errors.ts";

export const TAG = "~";
const MAX_DEPTH = 1_000;
/** They are stored as their bytes, which are little-endian on every supported platform. */
const TYPED_ARRAY = /^(?:Big)?(?:Int|Uint|Float)\d+(?:Clamped)?Array$/;
const refuse = refuserOf("the input of codecs.json");

type Fields = Record<PropertyKey, unknown>;

/** Is told of each instance with methods that is stored as its public fields. Without it, those are refused. */
type OnMethods = (instance: object) => void;

/** Whether the object is stored as its fields. Private fields cannot be seen, however they were compiled. */
function isRecord(value: object, onMethods?: OnMethods): value is Fields {
  if (symbolKeys(value).length > 0) return false;
  let prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return true;
  if (prototype === null) return false;
  let hasMethods = false;
  // Another realm, such as Jest's, has its own Object.prototype.
  for (
    let next = Object.getPrototypeOf(prototype);
    next !== null;
    next = Object.getPrototypeOf(next)
  ) {
    if (Reflect.ownKeys(prototype as object).some((key) => key !== "constructor")) {
      if (onMethods === undefined || !hasOnlyMethods(prototype as object)) return false;
      hasMethods = true;
    }
    prototype = next;
  }
  if (!hasMethods) return true;
  // A built-in type, or an instance without public fields, keeps its data where JSON cannot reach it.
  if (typeOf(value) !== "Object" || Object.keys(value).length === 0) return false;
  const { toJSON } = value as { toJSON?: () => unknown };
  if (toJSON !== undefined && !isDeepStrictEqual(toJSON.call(value), { ...value })) return false;
  onMethods?.(value);
  return true;
}

function hasOnlyMethods(prototype: object): boolean {
  return Reflect.ownKeys(prototype).every(
    (key) => typeof Object.getOwnPropertyDescriptor(prototype, key)?.value === "function",
  );
}

function symbolKeys(value: object): symbol[] {
  const keys = Object.getOwnPropertySymbols(value);
  return keys.length === 0
    ? keys
    : keys.filter((key) => Object.prototype.propertyIsEnumerable.call(value, key));
}

/** A plain array with items only. Counting its values is much faster than listing its keys. */
function isList(array: readonly unknown[]): boolean {
  return (
    Array.isArray(Object.getPrototypeOf(array)) &&
    Object.values(array).length === array.length &&
    symbolKeys(array).length === 0
  );
}

/** Whether JSON gives the value back. An undefined field reads the same when it is absent. */
export function isJson(value: unknown, onMethods?: OnMethods, depth = 0): boolean {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object") return typeof value === "string" || typeof value === "boolean";
  if (value === null) return true;
  if (depth > MAX_DEPTH) return false;
  if (Array.isArray(value)) {
    if (!isList(value)) return false;
    for (const item of value) if (!isJson(item, onMethods, depth + 1)) return false;
    return true;
  }
  if (!isRecord(value, onMethods)) return false;
  for (const key in value) {
    const field = value[key];
    if (field !== undefined && !isJson(field, onMethods, depth + 1)) return false;
  }
  return true;
}

/** Standard JSON, for other programs. It is that of `serializers.json`, but is never `null`. */
export function standardJson(value: unknown): string {
  const json = writeJson(value, refuse);
  if (json === "null") throw refusal("", value, "a value that is not null in JSON");
  return json;
}

/** Whether `read` equals `value` wherever JSON alone would have changed it. */
export function isRevived(value: unknown, read: unknown): boolean {
  if (value === undefined) return read !== null;
  if (isJson(value)) return true;
  if (
    typeof value !== "object" ||
    !((Array.isArray(value) && isList(value)) || isRecord(value as object))
  )
    return isDeepStrictEqual(value, read);
  return Object.entries(value as object).every(([key, part]) =>
    isRevived(part, (read as Fields | undefined)?.[key]),
  );
}

/** The path of the first part of `value` that `read` lacks or has changed. Added fields do not count. */
export function changedPath(value: unknown, read: unknown, depth = 0): string | undefined {
  if (value === read || value === undefined) return undefined;
  if (value instanceof Uint8Array && read instanceof Uint8Array)
    return Buffer.compare(value, read) === 0 ? undefined : "";
  const hasParts =
    typeof value === "object" && (Array.isArray(value) || typeOf(value) === "Object");
  if (!hasParts || depth > MAX_DEPTH) return isDeepStrictEqual(value, read) ? undefined : "";
  const keys =
    Array.isArray(value) && isList(value)
      ? value.keys()
      : [...Object.keys(value as Fields), ...symbolKeys(value as Fields)];
  for (const key of keys) {
    const path = changedPath(
      (value as Fields)[key],
      (read as Fields | undefined)?.[key],
      depth + 1,
    );
    if (path !== undefined) return `.${String(key)}${path}`;
  }
  return undefined;
}

export function taggedJson(value: unknown, onMethods?: OnMethods): string {
  return TAG + JSON.stringify(tagged(value, "", 0, onMethods));
}

/** Reads both forms. Only the tagged form holds bigints, so a number of any size stays a number. */
export function parseJson(text: string): unknown {
  return text[0] === TAG ? untagged(JSON.parse(text.slice(1))) : JSON.parse(text);
}

/** Reads a row of a topic's table, which holds the record's own bytes, as the topic is read. */
export function parseTableJson(text: string): unknown {
  // The store may have been an aggregate before, with tagged rows.
  return text[0] === TAG ? parseJson(text) : parseExactly(text);
}

function tagged(value: unknown, path: string, depth: number, onMethods?: OnMethods): unknown {
  if (value === undefined) return ["undefined"];
  if (typeof value === "bigint") return ["BigInt", String(value)];
  if (Object.is(value, -0)) return ["Number", "-0"];
  if (typeof value === "number") return Number.isFinite(value) ? value : ["Number", String(value)];
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (depth > MAX_DEPTH) throw refusal(path, value, `no cycle, and at most ${MAX_DEPTH} levels`);
  const inner = (part: unknown, step?: string | number): unknown =>
    tagged(part, step === undefined ? path : pathTo(path, step), depth + 1, onMethods);
  if (typeof value === "object") {
    const [symbol] = symbolKeys(value);
    if (symbol !== undefined) throw refusal(path, value, `string keys, not ${String(symbol)}`);
    if (Array.isArray(value)) {
      if (!Array.isArray(Object.getPrototypeOf(value))) throw refusal(path, value, "a plain array");
      // Items that are stored as named fields keep the holes between them.
      if (value.filter(() => true).length < value.length)
        return [
          "Array",
          [],
          { ...mapFields(Object.fromEntries(Object.entries(value)), inner), length: value.length },
        ];
      const form = ["Array", Array.from(value, inner)];
      const named = isList(value) ? [] : Object.entries(value).slice(value.length);
      return named.length === 0 ? form : [...form, mapFields(Object.fromEntries(named), inner)];
    }
    if (isRecord(value, onMethods)) return mapFields(value, inner);
    if (Object.getPrototypeOf(value) === null)
      return ["Dictionary", mapFields(value as Fields, inner)];
    const type = Buffer.isBuffer(value) ? "Buffer" : typeOf(value);
    if (["Date", "Set", "Map"].includes(type) && Object.keys(value).length > 0)
      throw refusal(path, value, `a ${type} without named fields`);
    // Fake timers replace Date with a subclass. Any other subclass would lose its own members.
    if (type === "Date") return [type, String((value as Date).getTime())];
    if (value.constructor.name === type) {
      if (type === "Set") return [type, [...(value as Set<unknown>)].map((item) => inner(item))];
      if (type === "Map")
        return [
          type,
          [...(value as Map<unknown, unknown>)].map((pair) => pair.map((part) => inner(part))),
        ];
      if (type === "ArrayBuffer")
        return [type, Buffer.from(value as ArrayBuffer).toString("base64")];
      if (type === "Buffer" || TYPED_ARRAY.test(type)) {
        const { buffer, byteLength, byteOffset } = value as ArrayBufferView;
        return [type, Buffer.from(buffer, byteOffset, byteLength).toString("base64")];
      }
    }
  }
  throw refusal(
    path,
    value,
    "plain data, a Date, Set, Map, BigInt or bytes, or a codec or schema that rebuilds the value",
  );
}

function untagged(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!Array.isArray(value)) return mapFields(value as Fields, untagged);
  const [type, content, named] = value;
  switch (type) {
    case "undefined":
      return undefined;
    case "BigInt":
      return BigInt(content);
    case "Number":
      return Number(content);
    case "Date":
      return new Date(Number(content));
    case "Array":
      return Object.assign(content.map(untagged), untagged(named));
    case "Set":
      return new Set(content.map(untagged));
    case "Map":
      return new Map(content.map((pair: unknown[]) => pair.map(untagged)));
    case "Dictionary":
      return Object.setPrototypeOf(mapFields(content, untagged), null);
    case "Buffer":
      return Buffer.from(content, "base64");
    case "ArrayBuffer":
      return new Uint8Array(Buffer.from(content, "base64")).buffer;
    default:
      if (TYPED_ARRAY.test(type) && type in globalThis)
        return new (Reflect.get(globalThis, type))(untagged(["ArrayBuffer", content]));
      throw new OttlaError("INVALID_RECORD", `the stored JSON has the unknown type ${type}`);
  }
}

function mapFields(fields: Fields, map: (value: unknown, key: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, map(value, key)]));
}

function refusal(path: string, value: unknown, expected: string): Error {
  const isShown =
    typeof value === "number" || value === null || value === undefined || typeOf(value) === "Date";
  const found = isShown
    ? String(value)
    : `an instance of ${(value as object).constructor?.name ?? "Object"}`;
  return refuse({ path, found, expected });
}
