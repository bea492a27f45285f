/** The types of `google.protobuf` that have a form of their own in the JSON mapping. */
import type { DescMessage } from "@bufbuild/protobuf";
import { isJsonObject } from "../json-text.ts";
import { library } from "../library.ts";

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
const SECONDS = { min: -62_135_596_800n, max: 253_402_300_799n };

export function wellKnownKind(type: DescMessage): WellKnownKind | undefined {
  return KINDS.get(type.typeName);
}

/** Such a message is under the key `value` in an `Any`. */
export function hasOwnJson(type: DescMessage): boolean {
  return KINDS.has(type.typeName);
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

export function isTimestampInRange(seconds: bigint, nanos: number): boolean {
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

/** The fields of the message that a string stands for. */
export function parseWellKnown(kind: TextKind, text: string): Record<string, unknown> {
  const { $typeName: _, ...fields } = library("buf").fromJson(schemaOf(kind), text);
  return fields;
}
