/** Fetches schemas with their references, parses them and caches the result. */

import { OttlaError } from "../../core/model/errors.ts";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import type {
  ParsedSchema,
  ResolvedReference,
  SchemaSource,
} from "../../core/model/schema-types.ts";
import { keyOf } from "../../schema/format.ts";
import { parseForDecoding, parseSchema } from "../../schema/formats.ts";
import { invalidArgument } from "../arguments.ts";
import { LookupCache } from "./cache.ts";
import { contextPrefix, inContextOf } from "./contexts.ts";
import { codecError, unlessMissing } from "./errors.ts";
import { checkCanRead } from "./packages.ts";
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

/** Many topics can name one schema, and a name takes little memory. */
const NAMES_PER_SCHEMA = 100;

export class Schemas {
  readonly #registry: SchemaRegistry;
  /** An id means different schemas in different contexts, so the key includes the subject. */
  readonly #digests: LookupCache<string, { readonly digest: string }>;
  readonly #parsed: LookupCache<string, ParsedSchema>;

  constructor(registry: SchemaRegistry) {
    this.#registry = registry;
    this.#digests = new LookupCache(registry.cacheCapacity * NAMES_PER_SCHEMA);
    this.#parsed = new LookupCache(registry.cacheCapacity);
  }

  /**
   * Takes an id or a GUID, and the subject that selects its context. Returns a promise only if the
   * schema is not cached.
   */
  get(key: number | string, subject: string | undefined): ParsedSchema | Promise<ParsedSchema> {
    const known = this.#digests.get(`${key} ${subject ?? ""}`, async () => {
      const source = await this.#fetch(key, subject);
      const digest = keyOf(JSON.stringify(source));
      await this.#parsed.get(digest, async () => parse(source, `schema ${key}`));
      return { digest };
    });
    if (known instanceof Promise)
      return known.then(({ digest }) => this.#cached(digest, key, subject));
    return this.#cached(known.digest, key, subject);
  }

  /** `label` names the schema in errors. References without a context are in that of `subject`. */
  async parse(schema: Schema, label: string, subject: string): Promise<ParsedSchema> {
    return parse(await this.#sourceOf(schema, subject), label, parseSchema);
  }

  #cached(
    digest: string,
    key: number | string,
    subject: string | undefined,
  ): ParsedSchema | Promise<ParsedSchema> {
    return this.#parsed.get(digest, async () =>
      parse(await this.#fetch(key, subject), `schema ${key}`),
    );
  }

  async #fetch(key: number | string, subject: string | undefined): Promise<SchemaSource> {
    const registry = this.#registry;
    const schema = await (typeof key === "number"
      ? registry.getById(key, { subject })
      : registry.getByGuid(key));
    const needsContext = schema.references?.some((each) => contextPrefix(each.subject) === "");
    return await this.#sourceOf(schema, needsContext ? await this.#holderOf(key, subject) : "");
  }

  /** A subject in the schema's context. The response with the schema does not name one. */
  async #holderOf(key: number | string, subject = ""): Promise<string> {
    if (typeof key === "number") return (await this.#subjectsOf(key, subject))[0] ?? subject;
    const path = `/schemas/guids/${key}/ids`;
    const ids = await this.#list<{ readonly context: string; readonly id: number }>(path);
    let best = ids[0] === undefined ? subject : `:${ids[0].context}:`;
    // Contexts can share a GUID. The right one is that in which the subject would find the id.
    for (const { context, id } of ids.length > 1 ? ids : []) {
      const prefix = `:${context}:`;
      const holders = (await this.#subjectsOf(id, subject)).map((each) => inContextOf(":.:", each));
      if (holders.includes(inContextOf(prefix, subject)) && holders[0]?.startsWith(prefix))
        return prefix;
      if (holders[0]?.startsWith(prefix)) best = prefix;
    }
    return best;
  }

  #subjectsOf(id: number, subject: string): Promise<string[]> {
    const query = subject === "" ? "" : `&subject=${encodeURIComponent(subject)}`;
    return this.#list(`/schemas/ids/${id}/subjects?deleted=true${query}`);
  }

  async #list<Item>(path: string): Promise<Item[]> {
    const list = await unlessMissing(this.#registry.request("GET", path));
    return Array.isArray(list) ? list : [];
  }

  async #sourceOf(root: Schema, rootSubject: string): Promise<SchemaSource> {
    const found = new Map<string, ResolvedReference>();
    const placed = ({ references = [] }: Schema, from: string) =>
      references.map((each) => ({ ...each, subject: inContextOf(from, each.subject) }));
    const queue = placed(root, rootSubject);
    for (const { name, subject, version } of queue) {
      if (found.has(name)) continue;
      if (found.size === SCHEMA_LIMITS.references) {
        const message = `the schema has more than ${found.size} direct and indirect references`;
        throw new OttlaError("INVALID_SCHEMA", message);
      }
      // Old records must stay readable after a soft deletion.
      const referenced = await this.#registry.getVersion(subject, version, { deleted: true });
      found.set(name, { name, schema: referenced.schema });
      queue.push(...placed(referenced, inContextOf(subject, referenced.subject ?? subject)));
    }
    return { type: root.schemaType, schema: root.schema, references: [...found.values()] };
  }
}

function parse(source: SchemaSource, label: string, parser = parseForDecoding): ParsedSchema {
  checkCanRead(source.type);
  try {
    return parser(source);
  } catch (thrown) {
    throw codecError(thrown, label);
  }
}
