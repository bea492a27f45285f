/** Gives the fields of an Avro or Protobuf record the types and the spelling that a source's row has. */
import type { ParsedSchema } from "../../core/model/schema-types.ts";
import { type AvroType, decimalOf } from "../../schema/avro/model.ts";
import { parseAvro } from "../../schema/avro/parse.ts";
import { fieldsOf, plainText, type Types } from "./core/json-values.ts";

/** From JSON to JSON. */
type Respell = (json: string) => string;

export interface SchemaColumns {
  readonly types: Types;
  readonly respell: Respell;
}

interface Column {
  readonly type: string;
  readonly respell?: Respell;
}

const bytea = (encoding: BufferEncoding): Column => ({
  type: "bytea",
  respell: (json) => `"\\\\x${Buffer.from(plainText(json), encoding).toString("hex")}"`,
});

/** A Timestamp stays text, because PostgreSQL and Parquet's readers would round its nanoseconds. */
const PROTOBUF: readonly (readonly [RegExp, Column])[] = [
  [/^(?:int|sint|sfixed)32$/, { type: "int4" }],
  [/^(?:uint|fixed)64$/, { type: "numeric(20,0)" }],
  [/^(?:[su]?int|s?fixed)\d\d$/, { type: "int8", respell: plainText }],
  [/^float$/, { type: "float4" }],
  [/^double$/, { type: "float8" }],
  [/^bool$/, { type: "bool" }],
  [/^bytes$/, bytea("base64")],
  [/^(?:string|enum|google\.protobuf\.(?:Timestamp|Duration|FieldMask))$/, { type: "text" }],
  [/^/, { type: "jsonb" }],
];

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

const known = new WeakMap<object, SchemaColumns>();

/** Undefined for JSON Schema, whose records are understood without it. */
export function columnsOf(schema: ParsedSchema, payload: Uint8Array): SchemaColumns | undefined {
  if (schema.type === "JSON") return undefined;
  const fields = schema.fieldTypes?.(payload);
  const id = fields ?? schema;
  if (!known.has(id)) known.set(id, fields ? ofProtobuf(fields) : ofAvro(schema));
  return known.get(id);
}

function ofProtobuf(fields: ReadonlyMap<string, string>): SchemaColumns {
  return ofFields(
    [...fields].map(([name, type]) => {
      const wrapped = /^google\.protobuf\.(\w+)Value$/.exec(type)?.[1]?.toLowerCase();
      return [name, PROTOBUF.find(([form]) => form.test(wrapped ?? type))![1]];
    }),
  );
}

function ofAvro(schema: ParsedSchema): SchemaColumns {
  const { root } = parseAvro(schema.inlined()!, []);
  if (root.kind !== "record")
    return { types: new Map(), respell: columnOf(root).respell ?? String };
  return ofFields([...root.fields].map(([name, { type }]) => [name, columnOf(type)]));
}

function ofFields(fields: readonly (readonly [string, Column])[]): SchemaColumns {
  const types = new Map(fields.map(([name, { type }]) => [name, type]));
  const respells = new Map(
    fields.flatMap(([name, { respell }]) => (respell ? [[name, respell]] : [])),
  );
  const respell: Respell = (json) => {
    if (json[0] !== "{") return json;
    const { names, values } = fieldsOf(json);
    const printed = names.map((name, at) => {
      const value = values[at]!;
      return `${JSON.stringify(name)}:${value === "null" ? value : (respells.get(name)?.(value) ?? value)}`;
    });
    return `{${printed}}`;
  };
  return { types, respell: respells.size > 0 ? respell : String };
}

function columnOf(type: AvroType): Column {
  if (type.kind === "union") {
    const [only, ...others] = type.branches.filter(({ kind }) => kind !== "null");
    return only === undefined || others.length > 0 ? { type: "jsonb" } : columnOf(only);
  }
  const decimal = decimalOf(type);
  if (decimal !== undefined) return { type: `numeric(${decimal.precision},${decimal.scale})` };
  if (type.kind === "bytes" || type.kind === "fixed") return bytea("latin1");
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
