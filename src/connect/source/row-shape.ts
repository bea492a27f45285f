/** Prints the tuples of one list of columns as keys, rows and headers. */
import { JSON_NULLS_HEADER, TYPES_HEADER } from "../core/row-headers.ts";
import { type Tuple, UNCHANGED } from "./core/pgoutput.ts";
import { type Format, type ToJson, toJsonOf } from "./values.ts";

export interface TypedColumn {
  readonly name: string;
  readonly type: string;
  readonly typeModifier: number;
}

/**
 * Equal for two keys that spell each row alike. Another spelling is another key in the topic, but may be
 * the same row in a sink, where the old key's tombstone would then delete it.
 */
export function keyFormOf(columns: readonly TypedColumn[], key: readonly string[]): string {
  const parts = key.map((name) => {
    const { type = "missing", typeModifier = -1 } =
      columns.find((each) => each.name === name) ?? {};
    if (type === "bpchar" && typeModifier > 0) return `${name} char(${typeModifier - 4})`;
    return `${name} ${type
      .replace(/^int\d$/, "integer")
      .replace("varchar", "text")
      .replace(/\(\d\)/, "")}`;
  });
  return parts.join(", ");
}

type Headers = readonly { readonly key: string; readonly value: Buffer | string }[];

interface Field extends TypedColumn {
  /** In the tuple. */
  readonly index: number;
  /** The text before the value. */
  readonly label: string;
  readonly toJson: ToJson;
}

export interface ShapeOptions {
  readonly key: readonly string[];
  /** Default: all. */
  readonly only?: readonly string[] | undefined;
  readonly format: Format;
}

export class RowShape {
  readonly columns: readonly TypedColumn[];
  readonly #fields: readonly Field[];
  readonly #keyFields: readonly Field[];
  readonly #jsonFields: readonly Field[];
  readonly #headers: Headers;

  constructor(columns: readonly TypedColumn[], { format, key, only }: ShapeOptions) {
    const fieldsOf = (names: readonly string[]): Field[] =>
      names
        .map((name) => columns.findIndex((column) => column.name === name))
        .filter((index) => index >= 0)
        .map((index, place) => {
          const column = columns[index]!;
          const label = `${place === 0 ? "{" : ","}${JSON.stringify(column.name)}:`;
          return { ...column, index, label, toJson: toJsonOf(column.type, format) };
        });
    this.columns = columns;
    this.#fields = fieldsOf(
      columns.map(({ name }) => name).filter((name) => only?.includes(name) ?? true),
    );
    this.#keyFields = fieldsOf(key);
    const isRow = format === "row";
    this.#jsonFields = this.#fields.filter(({ type }) => isRow && /^jsonb?$/.test(type));
    const types = Object.fromEntries(this.#fields.map(({ name, type }) => [name, type]));
    this.#headers = isRow ? [{ key: TYPES_HEADER, value: Buffer.from(JSON.stringify(types)) }] : [];
  }

  /** Of the columns that it prints. */
  get names(): string[] {
    return this.#fields.map(({ name }) => name);
  }

  hasKey(tuple: Tuple): boolean {
    return this.#keyFields.every(({ index }) => typeof tuple[index] === "string");
  }

  key(tuple: Tuple): string {
    return print(this.#keyFields, tuple)!;
  }

  /** Undefined if the tuple lacks a value. */
  row(tuple: Tuple): string | undefined {
    return print(this.#fields, tuple);
  }

  headers(tuple: Tuple): Headers {
    if (this.#jsonFields.length === 0) return this.#headers;
    const nulls = this.#jsonFields.filter(({ index }) => tuple[index]?.trim() === "null");
    if (nulls.length === 0) return this.#headers;
    const value = JSON.stringify(nulls.map(({ name }) => name));
    return [...this.#headers, { key: JSON_NULLS_HEADER, value }];
  }
}

function print(fields: readonly Field[], tuple: Tuple): string | undefined {
  let json = "";
  for (const field of fields) {
    const text = tuple[field.index];
    if (text === UNCHANGED) return undefined;
    json += field.label + (text === null ? "null" : field.toJson(text));
  }
  return `${json}}`;
}
