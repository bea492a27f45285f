import { listOf, NIL_UUID, type Referenced, Walk } from "./walk.ts";

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly default?: unknown;
  readonly examples?: readonly unknown[];
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema | readonly Schema[];
  readonly prefixItems?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly format?: string;
  readonly minimum?: number;
  readonly exclusiveMinimum?: number | boolean;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** It fills in the shape. Patterns and lengths are left to the user. */
export function jsonTemplate(text: string, referenced: Referenced, nowMs: number): unknown {
  const documents = new Map([...referenced].map(([name, each]) => [name, JSON.parse(each)]));
  const now = new Date(nowMs).toISOString();
  const formats = new Map<unknown, string>([
    ["date-time", now],
    ["date", now.slice(0, 10)],
    ["uuid", NIL_UUID],
    ["email", "name@example.com"],
    ["uri", "https://example.com/"],
  ]);
  const walk = new Walk();
  function sample(schema: Schema | undefined, root: Schema): unknown {
    if (!isObject(schema)) return undefined;
    return walk.into(schema, () => {
      const { $ref, allOf = [], anyOf, oneOf, ...own }: Schema = schema;
      const preset = own.const ?? own.examples?.[0] ?? own.default ?? own.enum?.[0];
      if (preset !== undefined) return preset;
      const branch = (oneOf ?? anyOf)?.find(({ type }) => type !== "null");
      const parts = [
        $ref === undefined ? undefined : followed($ref, root),
        ...[...allOf, branch].map((each) => sample(each, root)),
        typed(own, root),
      ].filter((part) => part !== undefined);
      const objects = parts.filter(isObject);
      return objects.length > 0 ? Object.fromEntries(objects.flatMap(Object.entries)) : parts[0];
    });
  }
  function followed(reference: string, root: Schema): unknown {
    const [name = "", pointer = ""] = reference.split("#");
    const document = name === "" ? root : documents.get(name);
    let target = document;
    for (const step of pointer.split("/").slice(1)) {
      target = target?.[decodeURIComponent(step).replaceAll("~1", "/").replaceAll("~0", "~")];
    }
    return sample(target, document);
  }
  function typed(schema: Schema, root: Schema): unknown {
    const { exclusiveMinimum: above, items, minimum = 0, properties } = schema;
    const types = [schema.type ?? (properties ? "object" : [])].flat();
    switch (types.find((type) => type !== "null") ?? types[0]) {
      case "object":
        return Object.fromEntries(
          Object.entries(properties ?? {}).map(([name, each]) => [name, sample(each, root)]),
        );
      case "array":
        return (schema.prefixItems ?? [items].flat()).flatMap((each) => listOf(sample(each, root)));
      case "string":
        return formats.get(schema.format) ?? "";
      case "integer":
      case "number":
        return typeof above === "number" ? above + 1 : minimum + Number(above === true);
      case "boolean":
        return false;
      case "null":
        return null;
      default:
        return undefined;
    }
  }
  const root: Schema = JSON.parse(text);
  return sample(root, root) ?? {};
}
