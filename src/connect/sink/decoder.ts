/** Turns the keys and values of records into JSON text. */
import { isUtf8 } from "node:buffer";
import { isRegistryFault } from "../../client/errors.ts";
import { headerBytes, type RawRecord } from "../../client/index.ts";
import { framedOf, hasSchemaId } from "../../client/schema/deserializers.ts";
import { isMissingPackage } from "../../client/schema/packages.ts";
import { schemasOf } from "../../client/schema/schemas.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { type ParsedSchema, SchemaError } from "../../core/model/schema-types.ts";
import type { Context } from "../connector.ts";
import { TYPES_HEADER } from "../core/row-headers.ts";
import {
  checkJson,
  type Fields,
  fieldsOf,
  Refusal,
  type Types,
  typesOf,
} from "./core/json-values.ts";
import { columnsOf } from "./schema-columns.ts";
import type { Entry } from "./target.ts";

type Field = "key" | "value";

/** The lookups of one batch, so that an unknown id is asked for once. */
type Lookups = Map<string, ParsedSchema | Promise<ParsedSchema>>;

export class Decoder {
  readonly #context: Context;
  #fields: Fields | undefined;
  /** Of the value that was last decoded by its schema. */
  #schemaTypes: Types | undefined;
  #header: { readonly bytes: Buffer; readonly types: Types } | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Rejects if the registry fails, which says nothing about the records. */
  async decode(records: readonly RawRecord[]): Promise<Entry[]> {
    const entries: Entry[] = [];
    const lookups: Lookups = new Map();
    for (const raw of records) {
      const key = hasSchemaId(raw, "key")
        ? await this.#framed(raw, "key", lookups)
        : plain(raw.key);
      const isFramed = raw.value !== null && hasSchemaId(raw, "value");
      const value = isFramed ? await this.#framed(raw, "value", lookups) : plain(raw.value);
      const entry: Entry = {
        raw,
        key: typeof key === "string" ? key : undefined,
        value: null,
        fields: undefined,
        types: (isFramed ? this.#schemaTypes : undefined) ?? this.#typesOf(raw),
        refusal: undefined,
      };
      entries.push(entry);
      if (value === undefined) continue;
      try {
        if (value instanceof Error) throw value;
        // This also removes a byte order mark.
        entry.value = value.trim();
        checkJson(entry.value);
        if (entry.value[0] === "{")
          entry.fields = this.#fields = fieldsOf(entry.value, this.#fields);
      } catch (thrown) {
        entry.refusal = new Refusal(`the value cannot be read: ${(thrown as Error).message}`);
      }
    }
    return entries;
  }

  async #framed(
    raw: RawRecord,
    field: Field,
    lookups: Lookups,
  ): Promise<string | Error | undefined> {
    const bytes = raw[field];
    if (bytes === null) return undefined;
    const schemas = schemasOf(await this.#context.registry());
    try {
      const { key, payload } = framedOf(field, bytes, raw.headers);
      const id = `${field} ${key}`;
      if (!lookups.has(id)) lookups.set(id, schemas.get(key, `${raw.topic}-${field}`));
      const schema = await lookups.get(id)!;
      const json = schema.decodeJson(payload);
      const columns = columnsOf(schema, payload);
      this.#schemaTypes = columns?.types;
      return json === "null" ? json : (columns?.respell(json) ?? json);
    } catch (thrown) {
      const isOfRecord = thrown instanceof SchemaError || thrown instanceof OttlaError;
      if (!isOfRecord || isRegistryFault(thrown) || isMissingPackage(thrown)) throw thrown;
      return thrown as Error;
    }
  }

  #typesOf(raw: RawRecord): Types | undefined {
    const bytes = headerBytes(raw, TYPES_HEADER);
    if (!bytes) return undefined;
    if (!this.#header?.bytes.equals(bytes))
      this.#header = { bytes: Buffer.from(bytes), types: typesOf(bytes.toString()) };
    return this.#header.types;
  }
}

const NOT_TEXT = new Error("not UTF-8, and without a schema id");

function plain(bytes: Buffer | null): string | Error | undefined {
  const text = bytes?.toString();
  return text?.includes("\ufffd") && !isUtf8(bytes!) ? NOT_TEXT : text;
}
