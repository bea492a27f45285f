/** Prints an Avro schema as Avro's Java library does, because a schema's GUID is a hash of its text. */
import { type JsonObject, printJson } from "../json-text.ts";
import {
  type AvroSchema,
  type AvroType,
  isNamed,
  type NamedType,
  namespaceOf,
  simpleName,
} from "./model.ts";

/** `normalize` sorts the aliases and the attributes that the specification does not reserve. */
export function printAvro(
  { defined, root }: Pick<AvroSchema, "defined" | "root">,
  normalize: boolean,
): string {
  const unprinted = new Set(defined);

  /** Takes values that are already printed, so that the keys stay in the given order. */
  const object = (...parts: Record<string, string | undefined>[]): string => {
    const entries = parts.flatMap(Object.entries).filter(([, text]) => text !== undefined);
    return `{${entries.map(([key, text]) => `${JSON.stringify(key)}:${text}`).join(",")}}`;
  };
  const json = (value: unknown) => (value === undefined ? undefined : printJson(value, normalize));
  const ordered = (names: readonly string[]) => (normalize ? names.toSorted() : names);
  const aliases = (names: readonly string[]) => ({
    aliases: names.length === 0 ? undefined : json(ordered(names)),
  });
  const extras = (properties: JsonObject) =>
    Object.fromEntries(ordered(Object.keys(properties)).map((key) => [key, json(properties[key])]));

  function print(type: AvroType, outer: string): string {
    if (type.kind === "union")
      return `[${type.branches.map((each) => print(each, outer)).join(",")}]`;
    if (isNamed(type)) {
      return unprinted.delete(type)
        ? definition(type, outer)
        : printJson(relative(type.name, outer));
    }
    const head = { type: json(type.kind) };
    if ("items" in type) {
      const key = type.kind === "array" ? "items" : "values";
      return object(head, { [key]: print(type.items, outer) }, extras(type.properties));
    }
    const plain = Object.keys(type.properties).length === 0;
    return plain ? printJson(type.kind) : object(head, extras(type.properties));
  }

  function definition(type: NamedType, outer: string): string {
    const namespace = namespaceOf(type.name);
    const head = {
      type: json(type.kind === "record" && type.isError ? "error" : type.kind),
      name: json(simpleName(type.name)),
      namespace: namespace === outer ? undefined : json(namespace),
      doc: json(type.doc),
    };
    const names = type.aliases.map((alias) =>
      namespace !== "" && !alias.includes(".") ? `.${alias}` : relative(alias, namespace),
    );
    return object(head, body(type, namespace), extras(type.properties), aliases(names));
  }

  function body(type: NamedType, namespace: string): Record<string, string | undefined> {
    if (type.kind === "fixed") return { size: json(type.size) };
    if (type.kind === "enum") return { symbols: json(type.symbols), default: json(type.default) };
    const fields = [...type.fields.values()].map((field) =>
      object(
        { name: json(field.name), type: print(field.type, namespace), doc: json(field.doc) },
        { default: json(field.default), order: json(field.order) },
        aliases(field.aliases),
        extras(field.properties),
      ),
    );
    return { fields: `[${fields.join(",")}]` };
  }

  return print(root, "");
}

function relative(name: string, namespace: string): string {
  return namespaceOf(name) === namespace ? simpleName(name) : name;
}
