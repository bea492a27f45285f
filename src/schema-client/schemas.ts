/** Fetches schemas with their references, parses them and caches the result. */
import { invalidArgument } from "../client/arguments.ts";
import { OttlaError } from "../model/errors.ts";
import { parseSchema } from "../schema/formats.ts";
import { SCHEMA_LIMITS } from "../schema/limits.ts";
import type { ParsedSchema, ResolvedReference } from "../schema/types.ts";
import { LookupCache } from "./cache.ts";
import { codecError } from "./errors.ts";
import type { SchemaRegistry } from "./registry.ts";
import type { Schema } from "./types.ts";

const instances = new WeakMap<SchemaRegistry, Schemas>();

/** All serializers and deserializers of one client share its cache. */
export function schemasOf(registry: SchemaRegistry): Schemas {
  if (typeof registry?.getByGuid !== "function") {
    throw invalidArgument("registry", registry, "a SchemaRegistry");
  }
  const schemas = instances.get(registry) ?? new Schemas(registry);
  instances.set(registry, schemas);
  return schemas;
}

export class Schemas {
  readonly #registry: SchemaRegistry;
  readonly #parsed: LookupCache<number | string, ParsedSchema>;

  constructor(registry: SchemaRegistry) {
    this.#registry = registry;
    this.#parsed = new LookupCache(registry.cacheCapacity);
  }

  /** Takes an id or a GUID. Returns a promise only if the schema is not cached. */
  get(key: number | string): ParsedSchema | Promise<ParsedSchema> {
    return this.#parsed.get(key, async () => {
      const registry = this.#registry;
      const schema = await (typeof key === "number"
        ? registry.getById(key)
        : registry.getByGuid(key));
      return await this.parse(schema, `schema ${key}`);
    });
  }

  /** `label` names the schema in errors. */
  async parse(schema: Schema, label: string): Promise<ParsedSchema> {
    const references = await this.#resolve(schema);
    try {
      return parseSchema({ type: schema.schemaType, schema: schema.schema, references });
    } catch (thrown) {
      throw codecError(thrown, label);
    }
  }

  async #resolve(root: Schema): Promise<ResolvedReference[]> {
    const found = new Map<string, ResolvedReference>();
    const queue = [...(root.references ?? [])];
    for (const { name, subject, version } of queue) {
      if (found.has(name)) continue;
      if (found.size === SCHEMA_LIMITS.references) {
        const message = `the schema has more than ${found.size} direct and indirect references`;
        throw new OttlaError("INVALID_SCHEMA", message);
      }
      // Old records must stay readable after a soft deletion.
      const { references = [], schema } = await this.#registry.getVersion(subject, version, {
        deleted: true,
      });
      found.set(name, { name, schema });
      queue.push(...references);
    }
    return [...found.values()];
  }
}
