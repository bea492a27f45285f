import { Lru } from "../core/base/lru.ts";
import type { ParsedSchema, SchemaSource } from "../core/model/schema-types.ts";
import { keyOf } from "./format.ts";
import { parseSchema } from "./formats.ts";

/** Parsed schemas by their text. The least recently used are dropped first. */
export class SchemaCache {
  readonly #entries = new Lru<string, ParsedSchema>();
  readonly #maxSchemas: number;
  readonly #maxSize: number;

  constructor(maxSchemas: number, maxSize: number) {
    this.#maxSchemas = maxSchemas;
    this.#maxSize = maxSize;
  }

  parse(source: SchemaSource): ParsedSchema {
    const text = JSON.stringify([source.type, source.schema, source.references ?? []]);
    const key = keyOf(text);
    const known = this.#entries.get(key);
    if (known !== undefined) return known;
    const schema = parseSchema(source);
    this.#entries.trim(this.#maxSize - text.length);
    const [oldest] = this.#entries.keys();
    if (oldest !== undefined && this.#entries.size >= this.#maxSchemas)
      this.#entries.delete(oldest);
    this.#entries.set(key, schema, text.length);
    return schema;
  }
}
