/** The types of `google.protobuf` that have a form of their own in the JSON mapping. */
import type { DescMessage } from "@bufbuild/protobuf";
import { isDate, isJsonObject, type JsonObject, numberOf } from "../json-text.ts";
import { library } from "../library.ts";
import { mismatch, textOf } from "./scalars.ts";

export const NULL_VALUE = "google.protobuf.NullValue";
/** Holds the bytes of the fields that the schema does not describe. No field can have this name. */
export const UNKNOWN_KEY = "$unknown";
/** Holds the fields of a `google.protobuf.Value` that JSON cannot express. */
export const VALUE_KEY = "$value";

/** The types that the mapping writes as strings. */
export type TextKind = "Timestamp" | "Duration" | "FieldMask";
export type WellKnownKind = TextKind | "Any" | "Struct" | "Value" | "ListValue" | "wrapper";

const NAMED = [
  "Timestamp",
  "Duration",
  "FieldMask",
  "Any",
  "Struct",
  "Value",
  "ListValue",
] as const;
const WRAPPED = [
  "Double",
  "Float",
  "Int64",
  "UInt64",
  "Int32",
  "UInt32",
  "Bool",
  "String",
  "Bytes",
];
const KINDS = new Map<string, WellKnownKind>([
  ...NAMED.map((name) => [`google.protobuf.${name}`, name] as const),
  ...WRAPPED.map((name) => [`google.protobuf.${name}Value`, "wrapper"] as const),
]);
/** The years 1 to 9999. */
const SECONDS = { min: -62_135_596_800, max: 253_402_300_799 };
const TEXT_FORMS = {
  Timestamp: 'a Date, a string such as "2024-05-01T12:00:00Z", or { seconds, nanos }',
  Duration: 'a string such as "1.5s", or { seconds, nanos }',
  FieldMask: 'a string such as "user.firstName,photo", or { paths }',
};

export function wellKnownKind(type: DescMessage): WellKnownKind | undefined {
  return KINDS.get(type.typeName);
}

/** Whether an object is the marked form of a `Value`, and not a `Struct`. */
export function isMarked(value: unknown): boolean {
  const fields = isJsonObject(value) ? value[VALUE_KEY] : undefined;
  return (
    isJsonObject(fields) &&
    Object.keys(value as object).length === 1 &&
    Object.keys(fields).every((key) => /^(null|number|struct)_value$/.test(key))
  );
}

export function isTimestampInRange(seconds: number | bigint, nanos: number): boolean {
  return seconds >= SECONDS.min && seconds <= SECONDS.max && nanos >= 0 && nanos < 1e9;
}

function schemaOf(kind: TextKind): DescMessage {
  return library("bufWellKnown")[`${kind}Schema`];
}

/** Returns undefined if no string stands for exactly these fields. */
export function textOfWellKnown(
  kind: TextKind,
  fields: Record<string, unknown>,
): string | undefined {
  const { create, toJson } = library("buf");
  // The mapping joins the paths with commas.
  const paths = (fields["paths"] ?? []) as readonly string[];
  if (paths.some((path) => path.includes(",")) || (paths.length === 1 && paths[0] === ""))
    return undefined;
  try {
    const text = toJson(schemaOf(kind), create(schemaOf(kind), fields)) as string;
    return text.includes("_") ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Restates the special form of a type as an object of its fields. Any other value stays as it is. */
export function fieldsOfWellKnown(kind: WellKnownKind, value: unknown): unknown {
  switch (kind) {
    case "wrapper":
      return { value };
    case "Struct":
      return { fields: value };
    case "ListValue":
      return { values: value };
    case "Value":
      return fieldsOfJson(value);
    case "Any":
      return value;
  }
  if (kind === "Timestamp" && isDate(value)) return fieldsOfDate(value);
  if (typeof value !== "string") return value;
  try {
    const { $typeName: _, ...fields } = library("buf").fromJson(schemaOf(kind), value);
    return fields;
  } catch {
    throw mismatch(TEXT_FORMS[kind], value);
  }
}

/** A decoded Date keeps its nanoseconds, unless its milliseconds have been changed since. */
function fieldsOfDate(date: Date & { nanos?: number }): JsonObject {
  if (Number.isNaN(date.getTime())) throw mismatch("a valid Date", date);
  const seconds = Math.floor(date.getTime() / 1000);
  const ms = date.getTime() - seconds * 1000;
  return { seconds, nanos: Math.floor((date.nanos ?? -1) / 1e6) === ms ? date.nanos : ms * 1e6 };
}

/** The fields of a `google.protobuf.Value`. */
function fieldsOfJson(value: unknown): unknown {
  if (value === null) return { null_value: null };
  if (typeof value === "boolean") return { bool_value: value };
  if (typeof value === "number") return { number_value: value };
  if (Array.isArray(value)) return { list_value: value };
  if (isJsonObject(value)) return isMarked(value) ? value[VALUE_KEY] : { struct_value: value };
  const text = typeof value === "string" ? value : textOf(value);
  if (text !== undefined) return { string_value: text };
  if (numberOf(value) !== undefined) return { number_value: value };
  throw mismatch("a JSON value", value);
}
