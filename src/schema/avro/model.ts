/** A parsed Avro schema. A use of a named type is the same object as its definition. */

import type { SchemaError } from "../../core/model/schema-types.ts";
import { type JsonObject, numberOf } from "../json-text.ts";

export const PRIMITIVES = [
  "null",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "bytes",
  "string",
] as const;

interface Annotated {
  /** Attributes that the specification does not reserve, such as `logicalType`. */
  readonly properties: JsonObject;
}

export interface Named extends Annotated {
  /** The full name. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly doc: string | undefined;
}

export interface AvroField extends Named {
  readonly type: AvroType;
  /** The JSON value, or undefined if there is none. */
  readonly default: unknown;
  readonly order: string | undefined;
}

export interface AvroRecord extends Named {
  readonly kind: "record";
  readonly isError: boolean;
  readonly fields: Map<string, AvroField>;
}

export interface AvroEnum extends Named {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly default: string | undefined;
}

export interface AvroUnion {
  readonly kind: "union";
  readonly branches: readonly AvroType[];
}

export type NamedType =
  AvroRecord | AvroEnum | (Named & { readonly kind: "fixed"; readonly size: number });

export type AvroType =
  | (Annotated & { readonly kind: (typeof PRIMITIVES)[number] })
  | (Annotated & { readonly kind: "array" | "map"; readonly items: AvroType })
  | NamedType
  | AvroUnion;

export interface AvroSchema {
  readonly root: AvroType;
  /** The named types that the text itself defines. The others come from references. */
  readonly defined: ReadonlySet<NamedType>;
  /** Whether the text has a comment, a forward reference or other syntax that only Java accepts. */
  readonly isJavaOnly: boolean;
  /** The first name that a new schema may not have. Java does not check those of a stored one. */
  readonly badName: SchemaError | undefined;
}

/** The named types that `root` uses, directly or not. A chain of them can be longer than the stack. */
export function namedTypesOf(root: AvroType): Set<NamedType> {
  const found = new Set([root]);
  for (const type of found) {
    if (type.kind === "union") for (const branch of type.branches) found.add(branch);
    if (type.kind === "record") for (const field of type.fields.values()) found.add(field.type);
    if ("items" in type) found.add(type.items);
  }
  return new Set([...found].filter(isNamed));
}

export function isNamed(type: AvroType): type is NamedType {
  return "name" in type;
}

export function simpleName(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

export function namespaceOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf(".")));
}

/** The name of a type as a branch of a union. */
export function branchName(type: AvroType): string {
  return isNamed(type) ? type.name : type.kind;
}

export function typeName(type: AvroType): string {
  if (type.kind === "union") return `[${type.branches.map(branchName).join(", ")}]`;
  return isNamed(type) ? `${type.kind} ${type.name}` : type.kind;
}

export interface Decimal {
  readonly precision: number;
  readonly scale: number;
}

const MAX_PRECISION = 1000;

/** As the specification requires, an invalid decimal counts as its underlying type. */
export function decimalOf(type: AvroType): Decimal | undefined {
  if (type.kind !== "bytes" && type.kind !== "fixed") return undefined;
  if (type.properties["logicalType"] !== "decimal") return undefined;
  const precision = numberOf(type.properties["precision"]) ?? 0;
  const scale = numberOf(type.properties["scale"]) ?? 0;
  const valid = Number.isInteger(precision) && Number.isInteger(scale) && scale >= 0;
  return valid && precision >= Math.max(1, scale) && precision <= MAX_PRECISION
    ? { precision, scale }
    : undefined;
}
