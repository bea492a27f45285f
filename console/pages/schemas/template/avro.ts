import { listOf, NIL_UUID, type Referenced, Walk } from "./walk.ts";

type Type = string | readonly Type[] | Definition;

interface Definition {
  readonly type: Type;
  readonly name?: string;
  readonly namespace?: string;
  readonly fields?: readonly { name: string; type: Type; default?: unknown }[];
  readonly symbols?: readonly string[];
  readonly items?: Type;
  readonly values?: Type;
  readonly size?: number;
  readonly logicalType?: string;
}

const PRIMITIVES = new Map<unknown, unknown>([
  ["null", null],
  ["boolean", false],
  ["string", ""],
  ["bytes", ""],
  ...["int", "long", "float", "double"].map((name) => [name, 0] as const),
]);
const MAX_FIXED_SIZE = 1024;

const isUnion = (type: Type): type is readonly Type[] => Array.isArray(type);
const fullName = (name: string, space: string): string =>
  name.includes(".") || space === "" ? name : `${space}.${name}`;

export function avroTemplate(text: string, referenced: Referenced, nowMs: number): unknown {
  const named = new Map<string, Definition>();
  const spaces = new Map<Definition, string>();
  function collect(type: Type | undefined, outer: string): void {
    if (type === undefined || typeof type === "string") return;
    if (isUnion(type)) {
      for (const branch of type) collect(branch, outer);
      return;
    }
    const name = type.name && fullName(type.name, type.namespace ?? outer);
    const space = name ? name.split(".").slice(0, -1).join(".") : outer;
    if (name) named.set(name, type);
    spaces.set(type, space);
    for (const field of type.fields ?? []) collect(field.type, space);
    collect(type.items ?? type.values, space);
  }
  const walk = new Walk();
  function sample(type: Type | undefined, space: string): unknown {
    if (type === undefined) return undefined;
    if (typeof type === "string") {
      if (PRIMITIVES.has(type)) return PRIMITIVES.get(type);
      return sample(named.get(fullName(type, space)) ?? named.get(type), space);
    }
    if (!isUnion(type)) return walk.into(type, () => defined(type, spaces.get(type) ?? ""));
    // An optional field shows its type, which says more than null.
    const branch = type.find((each) => each !== "null");
    return sample(branch, space) ?? (type.includes("null") ? null : undefined);
  }
  function defined(type: Definition, space: string): unknown {
    if (type.logicalType === "decimal") return 0;
    if (type.logicalType === "uuid" && type.type === "string") return NIL_UUID;
    if (type.logicalType === "timestamp-millis") return nowMs;
    if (type.logicalType === "timestamp-micros") return nowMs * 1000;
    if (type.type === "enum") return type.symbols?.[0];
    if (type.type === "array") return listOf(sample(type.items, space));
    if (type.type === "map") return { key: sample(type.values, space) };
    if (type.type === "fixed") return "0".repeat(Math.min(type.size ?? 0, MAX_FIXED_SIZE));
    if (type.fields === undefined) return sample(type.type, space);
    return Object.fromEntries(
      type.fields.map((field) => {
        const preset = PRIMITIVES.has(field.type) ? field.default : undefined;
        return [field.name, preset ?? sample(field.type, space)];
      }),
    );
  }
  const root: Type = JSON.parse(text);
  for (const each of referenced.values()) collect(JSON.parse(each), "");
  collect(root, "");
  return sample(root, "");
}
