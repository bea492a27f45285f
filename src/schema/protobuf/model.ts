/** A Protobuf schema is a `FileDescriptorProto`, whichever form it arrived in. */

import type { DescExtension, DescField, DescFile, FileRegistry } from "@bufbuild/protobuf";
import type { SchemaError } from "../../core/model/schema-types.ts";

export interface ProtobufSchema {
  readonly file: DescFile;
  /** The file and all that it imports. */
  readonly registry: FileRegistry;
  /** Type names as the text spells them, by the field or method that uses them. */
  readonly spellings: ReadonlyMap<object, readonly string[]>;
  /** The file's own unknown imports. The schema uses no type of theirs. */
  readonly unresolved: readonly SchemaError[];
}

export type Field = DescField | DescExtension;

export type Scalar =
  | `${"int" | "uint" | "sint" | "fixed" | "sfixed"}${32 | 64}`
  | ("double" | "float" | "bool" | "string" | "bytes");

/** An enum is its number, and a 64-bit integer is a bigint only if it is not safe. */
export type ScalarItem = number | bigint | boolean | string | Uint8Array;

/** The scalar types by their number in `FieldDescriptorProto.Type`. */
export const SCALARS = new Map<number, Scalar>([
  [1, "double"],
  [2, "float"],
  [3, "int64"],
  [4, "uint64"],
  [5, "int32"],
  [6, "fixed64"],
  [7, "fixed32"],
  [8, "bool"],
  [9, "string"],
  [12, "bytes"],
  [13, "uint32"],
  [15, "sfixed32"],
  [16, "sfixed64"],
  [17, "sint32"],
  [18, "sint64"],
]);
export const TYPE = { group: 10, message: 11, enum: 14 } as const;
export const LABEL = { optional: 1, required: 2, repeated: 3 } as const;
export const PRESENCE = { implicit: 2, required: 3 } as const;
export const VISIBILITIES = new Map([
  ["local", 1],
  ["export", 2],
]);
export const EDITIONS = new Map([
  ["2023", 1000],
  ["2024", 1001],
  ["2026", 1002],
]);
export const MAX_FIELD_NUMBER = 2 ** 29 - 1;
/** Only the extensions of a message set go beyond `MAX_FIELD_NUMBER`. */
export const MAX_EXTENSION_NUMBER = 2 ** 31 - 2;
export const MAX_ENUM_NUMBER = 2 ** 31 - 1;
export const MAIN_FILE = "default";

export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

export function isSet(descriptor: object, field: string): boolean {
  // An unset proto2 field is inherited from the message's prototype.
  return Object.hasOwn(descriptor, field);
}

/** The type of the values of a field that is not a message. An enum is written as an int32. */
export function scalarOf(field: Field): Scalar {
  return SCALARS.get(field.scalar ?? 0) ?? "int32";
}

export function isMap(field: Field): field is DescField & { fieldKind: "map" } {
  return field.fieldKind === "map";
}

export function isDelimited(field: Field): boolean {
  return (field as { delimitedEncoding?: boolean }).delimitedEncoding === true;
}

/** A field's key in a value or an option. */
export function keyOfField(field: Field): string {
  return field.kind === "extension" ? `[${field.typeName}]` : field.name;
}

export function join(scope: string, name: string): string {
  return scope === "" || name === "" ? scope + name : `${scope}.${name}`;
}

/** The full names that a name can mean, from the innermost scope outward. */
export function scopedNames(name: string, scope: string): string[] {
  if (name.startsWith(".")) return [name.slice(1)];
  const parts = scope.split(".").filter(Boolean);
  return [
    ...parts.map((_, index) => [...parts.slice(0, parts.length - index), name].join(".")),
    name,
  ];
}
