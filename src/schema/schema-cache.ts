import type { ParsedSchema, SchemaSource } from "../core/model/schema-types.ts";
import { keyOf } from "./format.ts";
import { parseSchema } from "./formats.ts";

/** Parsed schemas by their text. The least recently used are dropped first. */
export class SchemaCache {
  readonly #entries = new Map<string, { readonly schema: ParsedSchema; readonly size: number }>();
  readonly #maxSchemas: number;
  readonly #maxSize: number;
  #size = 0;

  constructor(maxSchemas: number, maxSize: number) {
    this.#maxSchemas = maxSchemas;
    this.#maxSize = maxSize;
  }

  parse(source: SchemaSource): ParsedSchema {
    const text = JSON.stringify([source.type, source.schema, source.references ?? []]);
    const key = keyOf(text);
    const entry = this.#entries.get(key) ?? { schema: parseSchema(source), size: text.length };
    if (!this.#entries.delete(key)) this.#size += entry.size;
    for (const [oldest, { size }] of this.#entries) {
      if (this.#entries.size < this.#maxSchemas && this.#size <= this.#maxSize) break;
      this.#entries.delete(oldest);
      this.#size -= size;
    }
    this.#entries.set(key, entry);
    return entry.schema;
  }
}
