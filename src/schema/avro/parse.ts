/** Reads an Avro schema into its model. Unlike avsc's types, the model keeps every attribute. */
import { inReference } from "../format.ts";
import { isObject, type JsonObject, numberOf, parseJson, shown } from "../json-text.ts";
import { errorAt, type ResolvedReference, type SchemaError } from "../types.ts";
import {
  type AvroField,
  type AvroRecord,
  type AvroSchema,
  type AvroType,
  branchName,
  type Named,
  type NamedType,
  namespaceOf,
  PRIMITIVES,
  simpleName,
} from "./model.ts";

const NAME = /^[\p{L}_][\p{L}\p{N}_]*$/u;
/** Java accepts more than the specification here, and connectors put host names in namespaces. */
const NAMESPACE = /^[\p{L}\p{N}_.$-]*$/u;
const RESERVED = [
  "type",
  "name",
  "namespace",
  "doc",
  "aliases",
  "fields",
  "items",
  "values",
  "size",
  "symbols",
];
const RESERVED_IN_FIELD = ["type", "name", "doc", "aliases", "default", "order"];

export function parseAvro(text: string, references: readonly ResolvedReference[]): AvroSchema {
  const json = parseJson(text, "schema");
  const parser = new Parser(importedTypes(references));
  const root = parser.type(json, "", "");
  return { root, defined: new Set(parser.defined.values()) };
}

/** References come in any order, so one that fails is tried again after the others. */
function importedTypes(references: readonly ResolvedReference[]): Map<string, NamedType> {
  const imported = new Map<string, NamedType>();
  let waiting = references.map(({ name, schema }) => ({
    name,
    json: inReference(name, () => parseJson(schema, "schema")),
  }));
  while (waiting.length > 0) {
    const failures: unknown[] = [];
    const failed = waiting.filter(({ json, name }) => {
      const parser = new Parser(imported);
      try {
        inReference(name, () => parser.type(json, "", ""));
      } catch (thrown) {
        failures.push(thrown);
        return true;
      }
      for (const type of parser.defined.values()) imported.set(type.name, type);
      return false;
    });
    if (failed.length === waiting.length) throw failures[0];
    waiting = failed.reverse();
  }
  return imported;
}

class Parser {
  readonly defined = new Map<string, NamedType>();
  readonly #imported: ReadonlyMap<string, NamedType>;

  constructor(imported: ReadonlyMap<string, NamedType>) {
    this.#imported = imported;
  }

  type(json: unknown, namespace: string, path: string): AvroType {
    if (typeof json === "string") return this.#byName(json, {}, namespace, path);
    if (Array.isArray(json)) return this.#union(json, namespace, path);
    if (!isObject(json)) {
      throw invalid(path, `a type must be a name, an object or an array, not ${shown(json)}`);
    }
    const kind = json["type"];
    if (typeof kind !== "string") {
      throw invalid(path, `"type" must be the name of a type, not ${shown(kind)}`);
    }
    const properties = without(json, kind === "enum" ? [...RESERVED, "default"] : RESERVED);
    if (kind === "array" || kind === "map") {
      const key = kind === "array" ? "items" : "values";
      if (json[key] === undefined) throw invalid(path, `the ${kind} has no "${key}"`);
      return { kind, properties, items: this.type(json[key], namespace, `${path}[]`) };
    }
    if (!["record", "error", "enum", "fixed"].includes(kind)) {
      return this.#byName(kind, properties, namespace, path);
    }
    const named = namedOf(json, properties, namespace, path);
    const at = path || simpleName(named.name);
    if (kind === "enum") return this.#define(enumOf(json, named, at), at);
    if (kind !== "fixed") return this.#record(json, named, at);
    const size = numberOf(json["size"]) ?? -1;
    if (!Number.isInteger(size) || size < 0 || size >= 2 ** 31) {
      throw invalid(at, `"size" must be a number of bytes, not ${shown(json["size"])}`);
    }
    return this.#define({ ...named, kind, size }, at);
  }

  #byName(name: string, properties: JsonObject, namespace: string, path: string): AvroType {
    const kind = PRIMITIVES.find((primitive) => primitive === name);
    if (kind !== undefined) return { kind, properties };
    for (const candidate of [qualified(name, namespace), name]) {
      const type = this.defined.get(candidate) ?? this.#imported.get(candidate);
      if (type !== undefined) return type;
    }
    throw invalid(
      path,
      `the type ${shown(name)} is not defined; use one of ${PRIMITIVES.join(", ")}, define it earlier, or add a reference to its schema`,
    );
  }

  #define<Type extends NamedType>(type: Type, path: string): Type {
    if (this.defined.has(type.name)) {
      throw invalid(path, `the type ${type.name} is defined twice; use its name the second time`);
    }
    this.defined.set(type.name, type);
    return type;
  }

  #union(json: readonly unknown[], namespace: string, path: string): AvroType {
    const branches = json.map((branch) => this.type(branch, namespace, path));
    if (branches.some(({ kind }) => kind === "union")) {
      throw invalid(path, "a union cannot directly contain another union");
    }
    const repeated = duplicateOf(branches.map(branchName));
    if (repeated !== undefined) throw invalid(path, `the union contains ${repeated} twice`);
    return { kind: "union", branches };
  }

  #record(json: JsonObject, named: Named, path: string): AvroRecord {
    const fields = new Map<string, AvroField>();
    const isError = json["type"] === "error";
    const record = this.#define<AvroRecord>({ ...named, kind: "record", isError, fields }, path);
    if (!Array.isArray(json["fields"])) throw invalid(path, 'a record needs an array of "fields"');
    for (const field of json["fields"] as unknown[]) {
      if (!isObject(field)) throw invalid(path, `a field must be an object, not ${shown(field)}`);
      const name = checkedName(field["name"], `the name of field ${fields.size + 1}`, path);
      const at = `${path}.${name}`;
      if (fields.has(name)) throw invalid(at, "the record has two fields with this name");
      if (field["type"] === undefined) throw invalid(at, 'the field has no "type"');
      const order = optionalText(field, "order", at)?.toLowerCase();
      if (order !== undefined && !["ascending", "descending", "ignore"].includes(order)) {
        throw invalid(at, `"order" must be ascending, descending or ignore, not ${shown(order)}`);
      }
      fields.set(name, {
        name,
        type: this.type(field["type"], namespaceOf(named.name), at),
        doc: optionalText(field, "doc", at),
        default: field["default"],
        order: order === "ascending" ? undefined : order,
        aliases: aliasesOf(field, at),
        properties: without(field, RESERVED_IN_FIELD),
      });
    }
    return record;
  }
}

function namedOf(json: JsonObject, properties: JsonObject, outer: string, path: string): Named {
  const given = json["name"];
  checkedName(
    typeof given === "string" ? simpleName(given) : given,
    `the name of the ${json["type"]}`,
    path,
  );
  const name = qualified(given as string, optionalText(json, "namespace", path) ?? outer);
  const namespace = namespaceOf(name);
  if (!NAMESPACE.test(namespace)) {
    throw invalid(path, `the namespace ${shown(namespace)} must be names separated by dots`);
  }
  if (PRIMITIVES.some((primitive) => primitive === name)) {
    throw invalid(path, `${name} is a primitive type, and cannot name another`);
  }
  const aliases = aliasesOf(json, path).map((alias) => qualified(alias, namespace));
  return { name, aliases, doc: optionalText(json, "doc", path), properties };
}

function enumOf(json: JsonObject, named: Named, path: string): NamedType {
  if (!Array.isArray(json["symbols"])) throw invalid(path, 'an enum needs an array of "symbols"');
  const symbols = json["symbols"].map((symbol) => checkedName(symbol, "a symbol", path));
  const repeated = duplicateOf(symbols);
  if (repeated !== undefined) throw invalid(path, `the enum has the symbol ${repeated} twice`);
  const fallback = optionalText(json, "default", path);
  if (fallback !== undefined && !symbols.includes(fallback)) {
    throw invalid(path, `the enum's default ${shown(fallback)} is not one of its symbols`);
  }
  return { ...named, kind: "enum", symbols, default: fallback };
}

function checkedName(name: unknown, what: string, path: string): string {
  if (typeof name === "string" && NAME.test(name)) return name;
  if (name === undefined) throw invalid(path, `${what} is missing`);
  throw invalid(
    path,
    `${what} is ${shown(name)}; use letters, digits and _, and do not start with a digit`,
  );
}

function aliasesOf(json: JsonObject, path: string): string[] {
  const aliases = json["aliases"] ?? [];
  if (Array.isArray(aliases) && aliases.every((alias) => typeof alias === "string")) {
    return [...new Set(aliases)];
  }
  throw invalid(path, '"aliases" must be an array of names');
}

function optionalText(json: JsonObject, key: string, path: string): string | undefined {
  const text = json[key] ?? undefined;
  if (text === undefined || typeof text === "string") return text;
  throw invalid(path, `"${key}" must be a string, not ${shown(text)}`);
}

function qualified(name: string, namespace: string): string {
  if (name.includes(".")) return name.replace(/^\./, "");
  return namespace === "" ? name : `${namespace}.${name}`;
}

function without(json: JsonObject, keys: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(json).filter(([key]) => !keys.includes(key)));
}

function duplicateOf(names: readonly string[]): string | undefined {
  const seen = new Set<string>();
  return names.find((name) => seen.size === seen.add(name).size);
}

function invalid(path: string, problem: string): SchemaError {
  return errorAt("INVALID_SCHEMA", path, problem);
}
