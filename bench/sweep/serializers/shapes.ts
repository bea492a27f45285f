/** The messages of the serializers' rows, and the schema of each in the three formats. */
import { orderOf } from "../orders.ts";

export type Type =
  | ("string" | "int" | "long" | "double" | "boolean")
  | { readonly optional: Type }
  | { readonly list: Type }
  | { readonly map: Type }
  | Message;

export interface Message {
  readonly name: string;
  readonly fields: Readonly<Record<string, Type>>;
}

export interface Shape {
  readonly type: Message;
  readonly sample: (index: number) => object;
}

const ORDER: Message = {
  name: "Order",
  fields: {
    ...{ id: "string", customer: "string", status: "string", total: "double", createdAt: "long" },
    note: { optional: "string" },
    items: { list: { name: "Item", fields: { sku: "string", quantity: "int", price: "double" } } },
  },
};
const COLUMNS = Array.from({ length: 60 }, (_, at) => {
  const type = (["string", "int", "double", "boolean", "long"] as const)[at % 5]!;
  return [`column${at}`, type] as const;
});
const LEVELS = 8;

export const SHAPES: Readonly<Record<string, Shape>> = {
  "3 fields": {
    type: { name: "Click", fields: { page: "string", user: "int", at: "long" } },
    sample: (index) => ({ page: `/p/${index}`, user: index * 7, at: 1_800_000_000_000 + index }),
  },
  "60 fields": {
    type: { name: "Row", fields: Object.fromEntries(COLUMNS) },
    sample: (index) =>
      Object.fromEntries(
        COLUMNS.map(([name, type], at) => {
          const int = index * at + 1;
          const others = { int, double: int / 8, boolean: int % 3 > 0, long: int * 1_000_003 };
          return [name, type === "string" ? `text ${int}` : others[type]];
        }),
      ),
  },
  "order with 2 items": { type: ORDER, sample: (index) => orderOf(index) },
  "order with 200 items": { type: ORDER, sample: (index) => orderOf(index, 200) },
  [`${LEVELS} levels with maps`]: {
    type: levelType(LEVELS),
    sample: (index) => level(LEVELS, index),
  },
  "1,000 numbers": {
    type: { name: "Series", fields: { values: { list: "double" }, counts: { list: "int" } } },
    sample: (index) => ({
      values: Array.from({ length: 500 }, (_, at) => (index + at) / 7),
      counts: Array.from({ length: 500 }, (_, at) => (index * at) % 1_000),
    }),
  },
};

function levelType(depth: number): Message {
  const child = depth > 1 ? { child: { optional: levelType(depth - 1) } } : {};
  return { name: `Level${depth}`, fields: { size: "int", labels: { map: "string" }, ...child } };
}

function level(depth: number, index: number): object {
  const child = depth > 1 ? { child: level(depth - 1, index) } : {};
  return { size: index + depth, labels: { zone: `z${index % 3}`, owner: `u${index}` }, ...child };
}

export function avroSchemaOf(type: Type): unknown {
  if (typeof type === "string") return type;
  if ("optional" in type) return ["null", avroSchemaOf(type.optional)];
  if ("list" in type) return { type: "array", items: avroSchemaOf(type.list) };
  if ("map" in type) return { type: "map", values: avroSchemaOf(type.map) };
  const fields = Object.entries(type.fields).map(([name, each]) => ({
    name,
    type: avroSchemaOf(each),
  }));
  return { type: "record", name: type.name, fields };
}

export function jsonSchemaOf(type: Type): { readonly type: unknown; [keyword: string]: unknown } {
  if (type === "int" || type === "long") return { type: "integer" };
  if (typeof type === "string") return { type: type === "double" ? "number" : type };
  if ("optional" in type) {
    const schema = jsonSchemaOf(type.optional);
    return { ...schema, type: [schema.type, "null"] };
  }
  if ("list" in type) return { type: "array", items: jsonSchemaOf(type.list) };
  if ("map" in type) return { type: "object", additionalProperties: jsonSchemaOf(type.map) };
  const properties = Object.entries(type.fields).map(([name, each]) => [name, jsonSchemaOf(each)]);
  return {
    type: "object",
    properties: Object.fromEntries(properties),
    required: Object.keys(type.fields),
  };
}

export function protoFileOf(root: Message): string {
  const messages = new Set([root]);
  const nameOf = (type: Type): string => {
    if (typeof type === "string")
      return { int: "int32", long: "int64", boolean: "bool" }[type as string] ?? type;
    if ("optional" in type) return `optional ${nameOf(type.optional)}`;
    if ("list" in type) return `repeated ${nameOf(type.list)}`;
    if ("map" in type) return `map<string, ${nameOf(type.map)}>`;
    messages.add(type);
    return type.name;
  };
  let text = 'syntax = "proto3";';
  for (const { fields, name } of messages) {
    const lines = Object.entries(fields).map(
      ([key, each], at) => `${nameOf(each)} ${key} = ${at + 1};`,
    );
    text += `\nmessage ${name} { ${lines.join(" ")} }`;
  }
  return text;
}
