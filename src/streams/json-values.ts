/**
 * JSON that changes no value silently. Internal topics also have a tagged form: `~` and then JSON in
 * which every array is `[type, content]`. No JSON starts with that character.
 */
import { isDeepStrictEqual } from "node:util";
import { OttlaError } from "../core/model/errors.ts";

export const TAG = "~";
const MAX_DEPTH = 1_000;

type Fields = Record<string, unknown>;

/** An instance of a class without methods is only its fields. */
function isRecord(value: object): value is Fields {
  let prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return true;
  if (prototype === null) return false;
  // Another realm, such as Jest's, has its own Object.prototype.
  for (
    let next = Object.getPrototypeOf(prototype);
    next !== null;
    next = Object.getPrototypeOf(next)
  ) {
    if (Reflect.ownKeys(prototype as object).some((key) => key !== "constructor")) return false;
    prototype = next;
  }
  return true;
}

/** Listing the keys of every array would be slow, and one that serves as an object has no items. */
function isList(array: readonly unknown[]): boolean {
  return (
    Array.isArray(Object.getPrototypeOf(array)) &&
    (array.length > 0 || Object.keys(array).length === 0)
  );
}

function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Whether JSON gives the value back. An undefined field reads the same when it is absent. */
export function isJson(value: unknown, depth = 0): boolean {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object") return typeof value === "string" || typeof value === "boolean";
  if (value === null) return true;
  if (depth > MAX_DEPTH) return false;
  if (Array.isArray(value)) {
    if (!isList(value)) return false;
    for (const item of value) if (!isJson(item, depth + 1)) return false;
    return true;
  }
  if (!isRecord(value)) return false;
  for (const key in value) {
    const field = value[key];
    if (field !== undefined && !isJson(field, depth + 1)) return false;
  }
  return true;
}

/** Standard JSON, for other programs. It honours `toJSON`, and throws where content would be lost. */
export function standardJson(value: unknown): string {
  if (value !== null && isJson(value)) return JSON.stringify(value);
  const expected = "a value that JSON can represent";
  const json: string | undefined = JSON.stringify(
    value,
    function (this: Fields, key, part: unknown) {
      const given = this[key];
      if (isLost(part) || (part === null && typeOf(given) === "Date"))
        throw refusal(key, given, expected);
      return part;
    },
  );
  if (json === undefined || json === "null") throw refusal("", value, expected);
  return json;
}

const OPAQUE =
  /^(?:(?:Weak)?(?:Map|Set)|RegExp|Error|Promise|DataView|\w*ArrayBuffer|.*(?:Iterator|Generator))$/;

function isLost(value: unknown): boolean {
  if (typeof value === "number") return !Number.isFinite(value);
  return typeof value === "bigint" || (typeof value === "object" && OPAQUE.test(typeOf(value)));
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
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value as Fields)) {
    const path = changedPath(
      (value as Fields)[key],
      (read as Fields | undefined)?.[key],
      depth + 1,
    );
    if (path !== undefined) return `.${key}${path}`;
  }
  return undefined;
}

export function taggedJson(value: unknown): string {
  return TAG + JSON.stringify(tagged(value, "", 0));
}

/** Reads both forms. */
export function parseJson(text: string): unknown {
  return text[0] === TAG ? untagged(JSON.parse(text.slice(1))) : JSON.parse(text);
}

function tagged(value: unknown, key: string, depth: number): unknown {
  if (value === undefined) return ["undefined"];
  if (typeof value === "bigint") return ["BigInt", String(value)];
  if (typeof value === "number") return Number.isFinite(value) ? value : ["Number", String(value)];
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (depth > MAX_DEPTH) throw refusal(key, value, `no cycle, and at most ${MAX_DEPTH} levels`);
  const inner = (part: unknown, name = key): unknown => tagged(part, name, depth + 1);
  if (Array.isArray(value) && !isList(value))
    throw refusal(key, value, "a plain array, or an object for named fields");
  if (Array.isArray(value)) return ["Array", Array.from(value, (item) => inner(item))];
  if (typeof value === "object") {
    if (isRecord(value)) return mapFields(value, inner);
    if (Object.getPrototypeOf(value) === null)
      return ["Dictionary", mapFields(value as Fields, inner)];
    const type = Buffer.isBuffer(value) ? "Buffer" : typeOf(value);
    // Fake timers replace Date with a subclass. Any other subclass would lose its own members.
    if (type === "Date") return [type, String((value as Date).getTime())];
    if (value.constructor.name === type) {
      if (type === "Set") return [type, [...(value as Set<unknown>)].map((item) => inner(item))];
      if (type === "Map")
        return [
          type,
          [...(value as Map<unknown, unknown>)].map((pair) => pair.map((part) => inner(part))),
        ];
      if (type === "Buffer" || type === "Uint8Array")
        return [type, Buffer.from(value as Uint8Array).toString("base64")];
    }
  }
  throw refusal(
    key,
    value,
    "plain data, a Date, Set, Map, BigInt or bytes, or a schema that rebuilds the value",
  );
}

function untagged(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (!Array.isArray(value)) return mapFields(value as Fields, untagged);
  const [type, content] = value;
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
      return content.map(untagged);
    case "Set":
      return new Set(content.map(untagged));
    case "Map":
      return new Map(content.map((pair: unknown[]) => pair.map(untagged)));
    case "Dictionary":
      return Object.setPrototypeOf(mapFields(content, untagged), null);
    case "Buffer":
      return Buffer.from(content, "base64");
    case "Uint8Array":
      return new Uint8Array(Buffer.from(content, "base64"));
    default:
      throw new OttlaError("INVALID_RECORD", `the stored JSON has the unknown type ${type}`);
  }
}

function mapFields(fields: Fields, map: (value: unknown, key: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, map(value, key)]));
}

function refusal(key: string, value: unknown, expected: string): OttlaError {
  const field = "the input of codecs.json";
  const isShown =
    typeof value === "number" || value === null || value === undefined || typeOf(value) === "Date";
  const found = isShown
    ? String(value)
    : `an instance of ${(value as object).constructor?.name ?? "Object"}`;
  const problem =
    key === "" ? `is ${found}` : `has ${found} in ${JSON.stringify(key.slice(0, 100))}`;
  return new OttlaError("INVALID_ARGUMENT", `${field} ${problem}; expected ${expected}`, { field });
}
