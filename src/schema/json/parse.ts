/** Reads a JSON Schema into its model, and resolves every `$ref` among the given documents. */

import { errorAt, type ResolvedReference, SchemaError } from "../../core/model/schema-types.ts";
import { inReference } from "../format.ts";
import { isJsonObject, type JsonObject, parseJson, shown } from "../json-text.ts";
import type { Draft, JsonSchema, Node } from "./model.ts";

/** Relative names are resolved against this address. It is never contacted. */
const BASE = "schema://references/";
const DRAFTS: readonly (readonly [string, Draft])[] = [
  ["draft-04", 4],
  ["draft-06", 6],
  ["2019-09", 2019],
  ["2020-12", 2020],
];
const ONE_SCHEMA = [
  "not",
  "if",
  "then",
  "else",
  "items",
  "additionalItems",
  "contains",
  "additionalProperties",
  "propertyNames",
  "unevaluatedItems",
  "unevaluatedProperties",
];
const SCHEMA_LISTS = ["allOf", "anyOf", "oneOf", "prefixItems"];
const SCHEMA_MAPS = ["properties", "patternProperties", "dependentSchemas"];
const PLAIN = [
  "enum",
  "multipleOf",
  "minimum",
  "maximum",
  "exclusiveMinimum",
  "exclusiveMaximum",
  "minLength",
  "maxLength",
  "pattern",
  "format",
  "minItems",
  "maxItems",
  "uniqueItems",
  "minContains",
  "maxContains",
  "minProperties",
  "maxProperties",
  "required",
  "dependentRequired",
  "default",
];

interface Place {
  readonly base: string;
  readonly draft: Draft;
  readonly path: string;
}

interface Resource extends Place {
  readonly json: unknown;
}

export function parseJsonSchema(
  text: string,
  references: readonly ResolvedReference[],
): JsonSchema {
  const parser = new Parser();
  for (const { name, schema } of references) inReference(name, () => parser.document(name, schema));
  const { draft, root } = parser.document("", text);
  parser.link();
  return {
    text,
    draft,
    root,
    patterns: parser.patterns,
    unresolved: parser.faults(),
  };
}

class Parser {
  readonly patterns = new Map<string, string>();
  /** By the node whose `$ref` leads nowhere. */
  readonly unresolved = new Map<Node, SchemaError>();
  /** Documents, `$id`s and anchors by address. */
  readonly #resources = new Map<string, Resource>();
  readonly #nodes = new Map<unknown, Node>();
  /** The nodes that are not in a reference. */
  readonly #own: Node[] = [];
  readonly #links: (() => void)[] = [];

  document(name: string, text: string): { draft: Draft; root: Node } {
    parseJson(text, "schema");
    const json: unknown = JSON.parse(text);
    const declared = isJsonObject(json) ? String(json["$schema"]) : "";
    const draft = DRAFTS.find(([mark]) => declared.includes(mark))?.[1] ?? 7;
    const place = { base: addressOf(name, BASE), draft, path: `${name}#` };
    this.#resources.set(place.base, { ...place, json });
    return { draft, root: this.#node(json, place) };
  }

  link(): void {
    // A link can add more links, which this loop then visits.
    for (const link of this.#links) link();
    for (const [, node] of this.#nodes) {
      const seen = new Set<Node>();
      for (let at = node; typeof at === "object" && at.$ref !== undefined; at = at.$ref()) {
        if (this.unresolved.has(at)) break;
        if (seen.has(at))
          throw errorAt(
            "INVALID_SCHEMA",
            "$ref",
            "references form a circle that contains no schema",
          );
        seen.add(at);
      }
    }
  }

  /** The `$ref`s that lead nowhere, except in the unused parts of references. */
  faults(): SchemaError[] {
    if (this.unresolved.size === 0) return [];
    const used = new Set<unknown>(this.#own);
    for (const part of used) {
      if (typeof part === "function") used.add(part());
      else if (typeof part === "object" && part !== null && !this.unresolved.has(part as Node))
        for (const child of Object.values(part)) used.add(child);
    }
    return [...this.unresolved].filter(([node]) => used.has(node)).map(([, error]) => error);
  }

  #node(json: unknown, outer: Place): Node {
    if (typeof json === "boolean") return json;
    if (!isJsonObject(json)) {
      throw errorAt(
        "INVALID_SCHEMA",
        outer.path,
        `a schema must be an object or a boolean, not ${shown(json)}`,
      );
    }
    const known = this.#nodes.get(json);
    if (known !== undefined) return known;
    const node: JsonObject = {};
    this.#nodes.set(json, node);
    if (outer.path.startsWith("#")) this.#own.push(node);
    const place = this.#register(json, outer);
    const child = (value: unknown, ...steps: (string | number)[]): Node =>
      this.#node(value, { ...place, path: [place.path, ...steps].join("/") });
    const children = (key: string, entries = entriesOf(json[key])) =>
      Object.fromEntries(entries.map(([name, value]) => [name, child(value, key, name)]));
    children("definitions");
    children("$defs");

    // Dynamic references are resolved statically, which differs only if another document extends this one.
    const ref = json["$ref"] ?? json["$dynamicRef"] ?? json["$recursiveRef"];
    if (typeof ref === "string") {
      let target: Node | SchemaError;
      this.#links.push(() => {
        target = this.#resolve(ref, place);
        if (target instanceof SchemaError) this.unresolved.set(node, target);
      });
      node["$ref"] = () => {
        if (target instanceof SchemaError) throw target;
        return target;
      };
      if (place.draft <= 7) return node;
    }
    for (const key of PLAIN) if (json[key] !== undefined) node[key] = json[key];
    for (const key of SCHEMA_MAPS) if (json[key] !== undefined) node[key] = children(key);
    for (const key of [...ONE_SCHEMA, ...SCHEMA_LISTS]) {
      const value = json[key];
      if (value === undefined) continue;
      const isList = Array.isArray(value) && (key === "items" || SCHEMA_LISTS.includes(key));
      node[key] = isList ? value.map((each, index) => child(each, key, index)) : child(value, key);
    }
    if (json["dependencies"] !== undefined) {
      const entries = entriesOf(json["dependencies"]);
      const schemas = entries.filter(([, value]) => !Array.isArray(value));
      node["dependentRequired"] = Object.fromEntries(
        entries.filter(([, value]) => Array.isArray(value)),
      );
      if (schemas.length > 0) node["dependentSchemas"] = children("dependencies", schemas);
    }
    restate(json, node);
    // The path in a reference starts with its name.
    for (const pattern of place.path.startsWith("#") ? patternsOf(json) : [])
      this.patterns.set(pattern, place.path);
    return node;
  }

  #register(json: JsonObject, outer: Place): Place {
    const id = json[outer.draft === 4 ? "id" : "$id"];
    const address = typeof id === "string" ? addressOf(id, outer.base) : undefined;
    const place = { ...outer, base: address?.split("#")[0] ?? outer.base };
    const anchors = [json["$anchor"], json["$dynamicAnchor"]].filter(
      (anchor) => typeof anchor === "string",
    );
    for (const name of [address ?? [], anchors.map((anchor) => `${place.base}#${anchor}`)].flat()) {
      this.#resources.set(name, { ...place, json });
    }
    return place;
  }

  #resolve(ref: string, from: Place): Node | SchemaError {
    // A reference's name is matched as written too, even if an `$id` has changed the base.
    for (const address of [addressOf(ref, from.base), addressOf(ref, BASE)]) {
      const [document = "", fragment = ""] = address.split("#");
      const isPointer = fragment.startsWith("/");
      const resource = this.#resources.get(isPointer ? document : address);
      if (resource === undefined) continue;
      let { json } = resource;
      for (const step of isPointer ? decodeURIComponent(fragment).split("/").slice(1) : []) {
        const key = step.replaceAll("~1", "/").replaceAll("~0", "~");
        json = Object.hasOwn(Object(json), key) ? (json as JsonObject)[key] : undefined;
      }
      if (json !== undefined) return this.#node(json, resource);
      break;
    }
    const problem = `"$ref" names ${shown(ref)}, which is not in the schema or its references; nothing is fetched from the network`;
    return errorAt("INVALID_SCHEMA", from.path, problem);
  }
}

/** Leaves one way to say each thing. */
function restate(json: JsonObject, node: JsonObject): void {
  if (json["type"] !== undefined) node["type"] = [json["type"]].flat();
  if (json["const"] !== undefined) node["enum"] = [json["const"]];
  if (Array.isArray(node["items"])) {
    node["prefixItems"] = node["items"];
    node["items"] = node["additionalItems"] ?? true;
  }
  delete node["additionalItems"];
  for (const [exclusive, bound] of [
    ["exclusiveMinimum", "minimum"],
    ["exclusiveMaximum", "maximum"],
  ] as const) {
    if (node[exclusive] === true) node[exclusive] = node[bound];
    if (typeof node[exclusive] !== "number") delete node[exclusive];
  }
}

function patternsOf(json: JsonObject): string[] {
  const patterns = entriesOf(json["patternProperties"]).map(([pattern]) => pattern);
  return typeof json["pattern"] === "string" ? [...patterns, json["pattern"]] : patterns;
}

function entriesOf(value: unknown): [string, unknown][] {
  return isJsonObject(value) ? Object.entries(value) : [];
}

function addressOf(name: string, base: string): string {
  const fallback = name.startsWith("#") ? base + name : name;
  return (URL.canParse(name, base) ? new URL(name, base).href : fallback).replace(/#$/, "");
}
