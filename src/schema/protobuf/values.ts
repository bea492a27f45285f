/** Converts between a user's values and Protobuf's JSON mapping, which the library reads and writes. */
import type { DescField, DescMessage } from "@bufbuild/protobuf";
import { LosslessNumber } from "lossless-json";
import {
  integerOf,
  isDate,
  isObject,
  type JsonObject,
  numberIfSafe,
  setProperty,
  shortestFloat,
} from "../json-text.ts";
import { SCALARS } from "./model.ts";

const TIMESTAMP = "google.protobuf.Timestamp";
const WRAPPER = /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bytes)Value$/;
/** Messages whose JSON is not an object of their fields. */
const SPECIAL = /^google\.protobuf\.(Any|Duration|FieldMask|Struct|Timestamp|\w*Value)$/;

/** The mapping accepts any number as a string, which keeps its digits. */
export function toMapping(value: unknown): unknown {
  if (typeof value === "bigint" || value instanceof LosslessNumber) {
    const integer = integerOf(value);
    if (integer === undefined || Math.abs(Number(integer)) > 2 ** 64) return Number(String(value));
    return Number.isSafeInteger(Number(integer)) ? Number(integer) : String(integer);
  }
  if (typeof value === "number") return Number.isFinite(value) ? value : String(value);
  if (isDate(value)) return value.toISOString();
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("base64");
  if (Array.isArray(value)) return value.map(toMapping);
  if (!isObject(value)) return value;
  const json: JsonObject = {};
  for (const [key, item] of value instanceof Map ? value : Object.entries(value)) {
    if (item !== undefined) setProperty(json, String(key), toMapping(item));
  }
  return json;
}

/** Makes a JavaScript value of a message's JSON. */
export function fromMapping(type: DescMessage, json: unknown): unknown {
  if (type.typeName === TIMESTAMP) return new Date(json as string);
  return mapFields(type, json, (field, item) => {
    if (field.message !== undefined) return fromMapping(field.message, item);
    const scalar = SCALARS.get(field.scalar ?? 0) ?? "enum";
    if (scalar === "bytes") return Buffer.from(item as string, "base64");
    if (scalar === "float" || scalar === "double") return Number(item);
    return scalar.endsWith("64") ? numberIfSafe(BigInt(item as string)) : item;
  });
}

export function withShortFloats(type: DescMessage, json: unknown): unknown {
  return mapFields(type, json, (field, item) => {
    if (field.message !== undefined) return withShortFloats(field.message, item);
    const isFloat = SCALARS.get(field.scalar ?? 0) === "float" && typeof item === "number";
    return isFloat ? shortestFloat(item) : item;
  });
}

/** Converts each value of a message's fields, including those in lists and maps. */
function mapFields(
  type: DescMessage,
  json: unknown,
  convert: (field: DescField, item: unknown) => unknown,
): unknown {
  if (WRAPPER.test(type.typeName)) return convert(type.fields[0]!, json);
  if (SPECIAL.test(type.typeName)) return json;
  const value: JsonObject = {};
  for (const field of type.fields) {
    if (!Object.hasOwn(json as JsonObject, field.name)) continue;
    let item = (json as JsonObject)[field.name];
    if (field.fieldKind === "list") item = (item as unknown[]).map((each) => convert(field, each));
    else if (field.fieldKind !== "map") item = convert(field, item);
    else
      item = Object.fromEntries(
        Object.entries(item as JsonObject).map(([key, each]) => [key, convert(field, each)]),
      );
    setProperty(value, field.name, item);
  }
  return value;
}
