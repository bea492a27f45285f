/**
 * Reads an Avro schema into its model, and accepts what Java's parser accepts. Unlike avsc's types,
 * the model keeps every attribute.
 */
import { LosslessNumber } from "lossless-json";
import {
  errorAt,
  type ResolvedReference,
  type SchemaError,
} from "../../core/model/schema-types.ts";
import { inReference } from "../format.ts";
import { isJsonObject, type JsonObject, numberOf, parseJson, shown } from "../json-text.ts";
import { withoutComments } from "./comments.ts";
import { isSameDefinition } from "./meaning.ts";
import {
  type AvroField,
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
const NAMED_KINDS: readonly unknown[] = ["record", "error", "enum", "fixed"];

export function parseAvro(text: string, references: readonly ResolvedReference[]): AvroSchema {
  const plain = withoutComments(text);
  const json = parseJson(plain, "schema");
  const schema = new Parser(json, importedTypes(references)).parse();
  return plain === text ? schema : { ...schema, isJavaOnly: true };
}

/** References come in any order, so one that fails is tried again after the others. */
function importedTypes(references: readonly ResolvedReference[]): Map<string, NamedType> {
  const imported = new Map<string, NamedType>();
  let waiting = references.map(({ name, schema }) => ({
    name,
    json: inReference(name, () => parseJson(withoutComments(schema), "schema")),
  }));
  while (waiting.length > 0) {
    const failures: unknown[] = [];
    const failed = waiting.filter(({ json, name }) => {
      try {
        const { defined } = inReference(name, () => new Parser(json, imported).parse());
        for (const type of defined) imported.set(type.name, type);
        return false;
      } catch (thrown) {
        failures.push(thrown);
        return true;
      }
    });
    if (failed.length === waiting.length) throw failures[0];
    waiting = failed.reverse();
  }
  return imported;
}

interface Definition {
  readonly json: JsonObject;
  readonly namespace: string;
}

class Parser {
  readonly #json: unknown;
  readonly #imported: ReadonlyMap<string, NamedType>;
  readonly #defined = new Map<string, NamedType>();
  /** A forward reference parses a definition before its turn. */
  readonly #parsed = new Map<JsonObject, NamedType>();
  readonly #repeated: { readonly type: NamedType; readonly path: string }[] = [];
  #definitions: ReadonlyMap<string, Definition> | undefined;
  #isJavaOnly = false;
  #badName: SchemaError | undefined;

  constructor(json: unknown, imported: ReadonlyMap<string, NamedType>) {
    this.#json = json;
    this.#imported = imported;
  }

  parse(): AvroSchema {
    const root = this.#type(this.#json, "", "");
    for (const { path, type } of this.#repeated) {
      if (isSameDefinition(type, this.#defined.get(type.name)!)) continue;
      throw invalid(path, `the type ${type.name} is defined twice, in different ways; rename one`);
    }
    const defined = new Set(this.#defined.values());
    return { root, defined, isJavaOnly: this.#isJavaOnly, badName: this.#badName };
  }

  #type(json: unknown, namespace: string, path: string): AvroType {
    if (typeof json === "string") return this.#byName(json, {}, namespace, path);
    if (Array.isArray(json)) return this.#union(json, namespace, path);
    if (!isJsonObject(json)) {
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
      return { kind, properties, items: this.#type(json[key], namespace, `${path}[]`) };
    }
    if (!NAMED_KINDS.includes(kind)) return this.#byName(kind, properties, namespace, path);
    const parsed = this.#parsed.get(json);
    if (parsed !== undefined) return parsed;
    const named = this.#named(json, properties, namespace, path);
    const at = path || simpleName(named.name);
    if (kind === "enum") return this.#define(json, this.#enum(json, named, at), at);
    if (kind !== "fixed") return this.#record(json, named, at);
    const size = numberOf(json["size"]) ?? -1;
    if (!Number.isInteger(size) || size < 0 || size >= 2 ** 31) {
      throw invalid(at, `"size" must be a number of bytes, not ${shown(json["size"])}`);
    }
    return this.#define(json, { ...named, kind, size }, at);
  }

  #byName(name: string, properties: JsonObject, namespace: string, path: string): AvroType {
    const kind = PRIMITIVES.find((primitive) => primitive === name);
    if (kind !== undefined) return { kind, properties };
    for (const candidate of [qualified(name, namespace), name]) {
      const type = this.#defined.get(candidate) ?? this.#imported.get(candidate);
      if (type !== undefined) return type;
    }
    this.#definitions ??= definitionsIn(this.#json, "", new Map());
    const later = this.#definitions.get(qualified(name, namespace));
    if (later !== undefined) {
      this.#isJavaOnly = true;
      return this.#type(later.json, later.namespace, path);
    }
    throw invalid(
      path,
      `the type ${shown(name)} is not defined; use one of ${PRIMITIVES.join(", ")}, define it, or add a reference to its schema`,
    );
  }

  /** Returns the first definition of the name. */
  #define(json: JsonObject, type: NamedType, path: string): NamedType {
    const first = this.#defined.get(type.name) ?? type;
    this.#defined.set(type.name, first);
    this.#parsed.set(json, first);
    if (first !== type) {
      this.#repeated.push({ type, path });
      this.#isJavaOnly = true;
    }
    return first;
  }

  #union(json: readonly unknown[], namespace: string, path: string): AvroType {
    const branches = json.map((branch) => this.#type(branch, namespace, path));
    if (branches.some(({ kind }) => kind === "union")) {
      throw invalid(path, "a union cannot directly contain another union");
    }
    const repeated = duplicateOf(branches.map(branchName));
    if (repeated !== undefined) throw invalid(path, `the union contains ${repeated} twice`);
    return { kind: "union", branches };
  }

  #record(json: JsonObject, named: Named, path: string): NamedType {
    const fields = new Map<string, AvroField>();
    const isError = json["type"] === "error";
    const record = this.#define(json, { ...named, kind: "record", isError, fields }, path);
    if (!Array.isArray(json["fields"])) throw invalid(path, 'a record needs an array of "fields"');
    for (const field of json["fields"] as unknown[]) {
      if (!isJsonObject(field))
        throw invalid(path, `a field must be an object, not ${shown(field)}`);
      const name = this.#name(field["name"], `the name of field ${fields.size + 1}`, path);
      const at = `${path}.${name}`;
      if (fields.has(name)) throw invalid(at, "the record has two fields with this name");
      if (field["type"] === undefined) throw invalid(at, 'the field has no "type"');
      const order = String(field["order"] ?? "ascending").toLowerCase();
      if (!["ascending", "descending", "ignore"].includes(order)) {
        throw invalid(at, `"order" must be ascending, descending or ignore, not ${shown(order)}`);
      }
      const type = this.#type(field["type"], namespaceOf(named.name), at);
      fields.set(name, {
        name,
        type,
        doc: this.#text(field, "doc"),
        default: defaultOf(type, field["default"]),
        order: order === "ascending" ? undefined : order,
        aliases: aliasesOf(field, at),
        properties: without(field, RESERVED_IN_FIELD),
      });
    }
    return record;
  }

  #named(json: JsonObject, properties: JsonObject, outer: string, path: string): Named {
    const given = json["name"];
    const simple = typeof given === "string" ? simpleName(given) : given;
    this.#name(simple, `the name of the ${json["type"]}`, path);
    const name = qualified(given as string, this.#text(json, "namespace") ?? outer);
    const namespace = namespaceOf(name);
    if (!NAMESPACE.test(namespace)) {
      const problem = `the namespace ${shown(namespace)} must be names separated by dots`;
      this.#badName ??= invalid(path, problem);
    }
    if (PRIMITIVES.some((primitive) => primitive === name)) {
      throw invalid(path, `${name} is a primitive type, and cannot name another`);
    }
    const aliases = aliasesOf(json, path).map((alias) => qualified(alias, namespace));
    return { name, aliases, doc: this.#text(json, "doc"), properties };
  }

  #enum(json: JsonObject, named: Named, path: string): NamedType {
    if (!Array.isArray(json["symbols"])) throw invalid(path, 'an enum needs an array of "symbols"');
    const symbols = json["symbols"].map((symbol) => this.#name(symbol, "a symbol", path));
    const repeated = duplicateOf(symbols);
    if (repeated !== undefined) throw invalid(path, `the enum has the symbol ${repeated} twice`);
    const fallback = this.#text(json, "default");
    if (fallback !== undefined && !symbols.includes(fallback)) {
      throw invalid(path, `the enum's default ${shown(fallback)} is not one of its symbols`);
    }
    return { ...named, kind: "enum", symbols, default: fallback };
  }

  #name(name: unknown, what: string, path: string): string {
    if (typeof name === "string" && NAME.test(name)) return name;
    if (name === undefined) throw invalid(path, `${what} is missing`);
    const problem = `${what} is ${shown(name)}; use letters, digits and _, and do not start with a digit`;
    if (typeof name !== "string") throw invalid(path, problem);
    this.#badName ??= invalid(path, problem);
    return name;
  }

  /** Java ignores a value that is not a string. */
  #text(json: JsonObject, key: string): string | undefined {
    const text = json[key] ?? undefined;
    if (text === undefined || typeof text === "string") return text;
    this.#isJavaOnly = true;
    return undefined;
  }
}

/** Finds the first definition of each name. It skips what is malformed, which the parser reports. */
function definitionsIn(
  json: unknown,
  namespace: string,
  found: Map<string, Definition>,
): Map<string, Definition> {
  if (Array.isArray(json)) for (const branch of json) definitionsIn(branch, namespace, found);
  if (!isJsonObject(json)) return found;
  const { fields, items, name, namespace: own, type, values } = json;
  if (type === "array" || type === "map")
    return definitionsIn(type === "array" ? items : values, namespace, found);
  if (!NAMED_KINDS.includes(type) || typeof name !== "string") return found;
  const fullName = qualified(name, typeof own === "string" ? own : namespace);
  if (!found.has(fullName)) found.set(fullName, { json, namespace });
  if ((type !== "record" && type !== "error") || !Array.isArray(fields)) return found;
  for (const field of fields.filter(isJsonObject))
    definitionsIn(field["type"], namespaceOf(fullName), found);
  return found;
}

/** Java reads a number in quotes as the default of a float or a double. */
function defaultOf({ kind }: AvroType, given: unknown): unknown {
  if ((kind !== "float" && kind !== "double") || typeof given !== "string") return given;
  const [, digits] =
    /^([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)[fd]?$/i.exec(given.trim()) ?? [];
  const number = Number(digits);
  if (!Number.isFinite(number)) return given;
  return new LosslessNumber(Number.isInteger(number) ? number.toFixed(1) : String(number));
}

function aliasesOf(json: JsonObject, path: string): string[] {
  const aliases = json["aliases"] ?? [];
  if (Array.isArray(aliases) && aliases.every((alias) => typeof alias === "string")) {
    return [...new Set(aliases)];
  }
  throw invalid(path, '"aliases" must be an array of names');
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
