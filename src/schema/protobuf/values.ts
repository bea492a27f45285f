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
} from "../json-text.ts";
import { SCALARS } from "./model.ts";

const TIMESTAMP = "google.protobuf.Timestamp";
const WRAPPER = /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bytes)Value$/;
/** Messages whose JSON is not an object of their fields. */
const SPECIAL = /^google\.protobuf\.(Any|Duration|FieldMask|Struct|\w*Value)$/;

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

export function fromMapping(type: DescMessage, json: unknown): unknown {
  if (type.typeName === TIMESTAMP) return new Date(json as string);
  if (WRAPPER.test(type.typeName)) return fromField(type.fields[0]!, json);
  if (SPECIAL.test(type.typeName)) return json;
  const value: JsonObject = {};
  for (const field of type.fields) {
    if (!Object.hasOwn(json as JsonObject, field.name)) continue;
    const item = (json as JsonObject)[field.name];
    const convert = (each: unknown): unknown => fromField(field, each);
    if (field.fieldKind === "map") {
      const entries = Object.entries(item as JsonObject).map(([key, each]) => [key, convert(each)]);
      setProperty(value, field.name, Object.fromEntries(entries));
    } else
      setProperty(
        value,
        field.name,
        field.fieldKind === "list" ? (item as unknown[]).map(convert) : convert(item),
      );
  }
  return value;
}

function fromField(field: DescField, json: unknown): unknown {
  if (field.message !== undefined) return fromMapping(field.message, json);
  const scalar = SCALARS.get(field.scalar ?? 0) ?? "enum";
  if (scalar === "bytes") return Buffer.from(json as string, "base64");
  if (scalar === "float" || scalar === "double") return Number(json);
  return scalar.endsWith("64") ? numberIfSafe(BigInt(json as string)) : json;
}
