/** Checks a user's value, and makes a message's fields of it. It accepts all that `toValue` returns. */
import type { DescMessage, Registry } from "@bufbuild/protobuf";
import { below, Mismatch, mapItems } from "../format.ts";
import { isDate, isJsonObject, type JsonObject, listed, numberOf } from "../json-text.ts";
import { type Field, isMap, PRESENCE, SCALARS, scalarOf } from "./model.ts";
import { bytesItem, enumItem, mismatch, scalarItem, textOf } from "./scalars.ts";
import {
  hasOwnJson,
  isMarked,
  NULL_VALUE,
  parseWellKnown,
  UNKNOWN_KEY,
  VALUE_KEY,
  wellKnownKind,
} from "./well-known.ts";
import { checkDepth, Fields, type Item, readUnknownFields, writeFields } from "./wire.ts";

const byKey = new WeakMap<DescMessage, ReadonlyMap<string, Field>>();

export function fromValue(type: DescMessage, value: unknown, registry: Registry): Fields {
  try {
    return new Converter(registry).message(type, value);
  } catch (thrown) {
    throw below(type.typeName, thrown);
  }
}

class Converter {
  readonly #registry: Registry;
  #depth = 0;

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  message(type: DescMessage, value: unknown): Fields {
    checkDepth(++this.#depth);
    const fields = this.#object(type, this.#plain(type, value));
    this.#depth--;
    return fields;
  }

  /** Restates the special form of a well-known type as an object of its fields. */
  #plain(type: DescMessage, value: unknown): unknown {
    const kind = wellKnownKind(type);
    switch (kind) {
      case undefined:
        return value;
      case "wrapper":
        return { value };
      case "Struct":
        return { fields: value };
      case "ListValue":
        return { values: value };
      case "Value":
        return fieldsOfJson(value);
      case "Any":
        return isJsonObject(value) && "@type" in value ? this.#packed(value) : value;
    }
    if (kind === "Timestamp" && isDate(value)) return fieldsOfDate(value);
    if (typeof value !== "string") return value;
    try {
      return parseWellKnown(kind, value);
    } catch {
      throw mismatch(TEXT_FORMS[kind], value);
    }
  }

  #packed(value: JsonObject): JsonObject {
    const { "@type": url, ...content } = value;
    const name = typeof url === "string" ? url.slice(url.lastIndexOf("/") + 1) : "";
    const type = this.#registry.getMessage(name);
    if (type === undefined) {
      throw mismatch(
        'an "@type" that the schema defines or imports, or else { type_url, value } with the encoded message',
        url,
      );
    }
    content[UNKNOWN_KEY] = value[UNKNOWN_KEY];
    const fields = this.message(
      type,
      hasOwnJson(type) && "value" in content ? content["value"] : content,
    );
    return { type_url: url, value: writeFields(fields) };
  }

  #object(type: DescMessage, value: unknown): Fields {
    if (!isJsonObject(value))
      throw mismatch(`an object with the fields of ${type.typeName}`, value);
    const fields = new Fields();
    for (const [key, each] of entriesOf(value)) {
      if (key === UNKNOWN_KEY) continue;
      const field = this.#fieldOf(type, key);
      if (each === null && !(field.fieldKind !== "list" && !isMap(field) && isNullable(field)))
        continue;
      const rival = (field.oneof?.fields ?? [field]).find((other) => fields.values.has(other));
      if (rival === field) throw new Mismatch(`the field ${field.name} is set twice`);
      if (rival !== undefined) {
        const both = `${rival.name} and ${field.name}`;
        throw new Mismatch(`the oneof ${field.oneof?.name} is set twice, by ${both}`);
      }
      try {
        this.#field(field, each, fields);
      } catch (thrown) {
        throw hasOwnJson(type) ? thrown : below(key, thrown);
      }
    }
    if (value[UNKNOWN_KEY] !== undefined) addUnknown(fields, value[UNKNOWN_KEY]);
    for (const field of type.fields) {
      if (field.presence !== PRESENCE.required || fields.values.has(field)) continue;
      if (!fields.unknown.some(({ number }) => number === field.number))
        throw below(field.name, new Mismatch("the required field is not set"));
    }
    return fields;
  }

  #fieldOf(type: DescMessage, key: string): Field {
    let known = byKey.get(type);
    if (known === undefined) {
      known = new Map([
        ...type.fields.map((field) => [field.jsonName, field] as const),
        ...type.fields.map((field) => [field.name, field] as const),
      ]);
      byKey.set(type, known);
    }
    const field = known.get(key);
    if (field !== undefined) return field;
    const extension = this.#registry.getExtension(/^\[(.*)\]$/.exec(key)?.[1] ?? "");
    if (extension?.extendee.typeName === type.typeName) return extension;
    const names = listed(type.fields.map(({ name }) => name)) || "no fields";
    throw new Mismatch(`the key ${JSON.stringify(key)} is unknown; ${type.typeName} has ${names}`);
  }

  #field(field: Field, value: unknown, fields: Fields): void {
    if (isMap(field)) {
      if (!isJsonObject(value)) throw mismatch("an object or a Map", value);
      const keyType = SCALARS.get(field.mapKey)!;
      const items = new Map<Item, Item>();
      for (const [name, each] of entriesOf(value)) {
        try {
          const isBoolean = keyType === "bool" && (name === "true" || name === "false");
          const key = isBoolean ? name === "true" : scalarItem(keyType, name, field.utf8Validation);
          if (items.has(key)) throw new Mismatch("the map has this key twice");
          items.set(key, this.#item(field, each));
        } catch (thrown) {
          throw below([name], thrown);
        }
      }
      fields.values.set(field, items);
    } else if (field.fieldKind === "list") {
      if (!Array.isArray(value)) throw mismatch("an array", value);
      const items = mapItems(value, (each) => this.#item(field, each));
      if (items.length > 0) fields.values.set(field, items);
    } else fields.values.set(field, this.#item(field, value));
  }

  #item(field: Field, value: unknown): Item {
    if (value === null && !isNullable(field)) throw mismatch("a value", value);
    if (field.message !== undefined) return this.message(field.message, value);
    if (field.enum === undefined) return scalarItem(scalarOf(field), value, field.utf8Validation);
    // A list or a map keeps the numbers that a closed enum does not name.
    return enumItem(field.enum, value ?? 0, field.enum.open || field.fieldKind !== "enum");
  }
}

const TEXT_FORMS = {
  Timestamp: 'a Date, a string such as "2024-05-01T12:00:00Z", or { seconds, nanos }',
  Duration: 'a string such as "1.5s", or { seconds, nanos }',
  FieldMask: 'a string such as "user.firstName,photo", or { paths }',
};

/** Null is a value of these types. For all others it means that the field is not set. */
function isNullable(field: Field): boolean {
  return field.message
    ? wellKnownKind(field.message) === "Value"
    : field.enum?.typeName === NULL_VALUE;
}

function entriesOf(value: JsonObject): [string, unknown][] {
  const entries: [string, unknown][] =
    value instanceof Map
      ? [...value].map(([key, each]) => [String(key), each])
      : Object.entries(value);
  return entries.filter(([, each]) => each !== undefined);
}

function addUnknown(fields: Fields, value: unknown): void {
  try {
    for (const field of readUnknownFields(bytesItem(value))) fields.unknown.push(field);
  } catch {
    throw below(UNKNOWN_KEY, mismatch("the bytes of encoded fields", value));
  }
}

/** A decoded Date keeps its nanoseconds, unless its milliseconds have been changed since. */
function fieldsOfDate(date: Date & { nanos?: number }): JsonObject {
  if (Number.isNaN(date.getTime())) throw mismatch("a valid Date", date);
  const seconds = Math.floor(date.getTime() / 1000);
  const ms = date.getTime() - seconds * 1000;
  return { seconds, nanos: Math.floor((date.nanos ?? -1) / 1e6) === ms ? date.nanos : ms * 1e6 };
}

/** The fields of a `google.protobuf.Value`. */
function fieldsOfJson(value: unknown): unknown {
  if (value === null) return { null_value: null };
  if (typeof value === "boolean") return { bool_value: value };
  if (typeof value === "number") return { number_value: value };
  if (Array.isArray(value)) return { list_value: value };
  if (isJsonObject(value)) return isMarked(value) ? value[VALUE_KEY] : { struct_value: value };
  const text = typeof value === "string" ? value : textOf(value);
  if (text !== undefined) return { string_value: text };
  if (numberOf(value) !== undefined) return { number_value: value };
  throw mismatch("a JSON value", value);
}
