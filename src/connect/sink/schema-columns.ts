/** Gives the fields of an Avro record the types and the spelling that a source's row has. */
import type { ParsedSchema } from "../../core/model/schema-types.ts";
import { type AvroType, decimalOf } from "../../schema/avro/model.ts";
import { parseAvro } from "../../schema/avro/parse.ts";
import { fieldsOf, plainText, type Types } from "./core/json-values.ts";

/** From JSON to JSON. */
type Respell = (json: string) => string;

export interface AvroColumns {
  readonly types: Types;
  readonly respell: Respell;
}

const PLAIN: Partial<Record<AvroType["kind"], string>> = {
  boolean: "bool",
  int: "int4",
  long: "int8",
  float: "float4",
  double: "float8",
  string: "text",
  enum: "text",
};

/** Each type, its unit in microseconds, and its part of an ISO 8601 time. */
const TIMES: ReadonlyMap<unknown, readonly [string, bigint, RegExp]> = new Map([
  ["int date", ["date", 86_400_000_000n, /^[^T]*/]],
  ["int time-millis", ["time", 1_000n, /(?<=T)[^Z]*/]],
  ["long time-micros", ["time", 1n, /(?<=T)[^Z]*/]],
  ["long timestamp-millis", ["timestamptz", 1_000n, /.*/]],
  ["long timestamp-micros", ["timestamptz", 1n, /.*/]],
  ["long local-timestamp-millis", ["timestamp", 1_000n, /^[^Z]*/]],
  ["long local-timestamp-micros", ["timestamp", 1n, /^[^Z]*/]],
]);

const known = new WeakMap<ParsedSchema, AvroColumns>();

/** Undefined for the other formats, whose JSON needs no schema to be understood. */
export function avroColumnsOf(schema: ParsedSchema): AvroColumns | undefined {
  if (schema.type !== "AVRO") return undefined;
  if (!known.has(schema)) known.set(schema, columnsOf(parseAvro(schema.inlined()!, []).root));
  return known.get(schema);
}

function columnsOf(root: AvroType): AvroColumns {
  const types = new Map<string, string>();
  if (root.kind !== "record") return { types, respell: columnOf(root).respell ?? String };
  const respells = new Map<string, Respell>();
  for (const [name, field] of root.fields) {
    const { respell, type } = columnOf(field.type);
    types.set(name, type);
    if (respell !== undefined) respells.set(name, respell);
  }
  const respell: Respell = (json) => {
    const { names, values } = fieldsOf(json);
    const printed = names.map((name, at) => {
      const value = values[at]!;
      return `${JSON.stringify(name)}:${value === "null" ? value : (respells.get(name)?.(value) ?? value)}`;
    });
    return `{${printed}}`;
  };
  return { types, respell: respells.size > 0 ? respell : String };
}

function columnOf(type: AvroType): { readonly type: string; readonly respell?: Respell } {
  if (type.kind === "union") {
    const [only, ...others] = type.branches.filter(({ kind }) => kind !== "null");
    return only === undefined || others.length > 0 ? { type: "jsonb" } : columnOf(only);
  }
  const decimal = decimalOf(type);
  if (decimal !== undefined) return { type: `numeric(${decimal.precision},${decimal.scale})` };
  if (type.kind === "bytes" || type.kind === "fixed")
    return {
      type: "bytea",
      respell: (json) => `"\\\\x${Buffer.from(plainText(json), "latin1").toString("hex")}"`,
    };
  const time = TIMES.get(`${type.kind} ${type.properties["logicalType"]}`);
  if (time === undefined) return { type: PLAIN[type.kind] ?? "jsonb" };
  const [name, unitUs, part] = time;
  const respell: Respell = (json) => {
    const us = BigInt(json) * unitUs;
    const rest = ((us % 1_000n) + 1_000n) % 1_000n;
    const iso = new Date(Number((us - rest) / 1_000n)).toJSON() ?? "";
    // A value that has no such spelling stays a number, which a column of times refuses.
    if (!(name === "time" ? /^1970-01-01/ : /^(?!0000)\d/).test(iso)) return json;
    return `"${part.exec(iso.replace("Z", `${String(rest).padStart(3, "0")}Z`))![0]}"`;
  };
  return { type: name, respell };
}
