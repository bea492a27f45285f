/**
 * Makes a user's value of a message's fields. It follows Protobuf's JSON mapping where that can
 * express the message. Elsewhere a well-known type is an object of its fields, like any message.
 */
import type { DescMessage, Registry } from "@bufbuild/protobuf";
import { LosslessNumber } from "lossless-json";
import { type JsonObject, numberIfSafe, setProperty, shortestFloat } from "../json-text.ts";
import { type Field, keyOfField, PRESENCE, scalarOf } from "./model.ts";
import {
  hasOwnJson,
  isMarked,
  isTimestampInRange,
  NULL_VALUE,
  textOfWellKnown,
  UNKNOWN_KEY,
  VALUE_KEY,
  wellKnownKind,
} from "./well-known.ts";
import { type Fields, type Item, readFields, zeroOf } from "./wire.ts";

/** With `json`, the result is for `printJson`. */
export function toValue(
  type: DescMessage,
  fields: Fields,
  registry: Registry,
  target: "js" | "json",
): unknown {
  return new Presenter(registry, target === "json", false).message(type, fields, 0);
}

class Presenter {
  readonly #registry: Registry;
  readonly #isText: boolean;
  /** The content of an `Any` has the JSON mapping's strings in JavaScript too. */
  readonly #isInAny: boolean;

  constructor(registry: Registry, isText: boolean, isInAny: boolean) {
    this.#registry = registry;
    this.#isText = isText;
    this.#isInAny = isInAny;
  }

  get #isMapping(): boolean {
    return this.#isText || this.#isInAny;
  }

  message(type: DescMessage, fields: Fields, depth: number): unknown {
    const special = this.#wellKnown(type, fields, depth);
    return special === undefined ? this.#object(type, fields, depth) : special;
  }

  #object(type: DescMessage, { unknown, values }: Fields, depth: number): JsonObject {
    const object: JsonObject = {};
    for (const field of type.fields) {
      const value = values.get(field);
      if (value !== undefined || field.presence === PRESENCE.implicit)
        setProperty(object, field.name, this.#field(field, value, depth));
      else if (
        field.presence === PRESENCE.required &&
        !unknown.some(({ number }) => number === field.number)
      )
        throw new Error(`the required ${field} is not set`);
    }
    for (const [field, value] of type.proto.extensionRange.length > 0 ? values : []) {
      if (field.kind === "extension") object[keyOfField(field)] = this.#field(field, value, depth);
    }
    if (unknown.length === 0) return object;
    const bytes = Buffer.concat(unknown.map((each) => each.bytes));
    if (!this.#isText) return hide(object, UNKNOWN_KEY, bytes);
    return Object.assign(object, { [UNKNOWN_KEY]: bytes.toString("base64") });
  }

  #field(field: Field, value: unknown, depth: number): unknown {
    if (field.fieldKind === "list")
      return ((value ?? []) as Item[]).map((item) => this.#item(field, item, depth));
    if (field.fieldKind !== "map")
      return this.#item(field, (value as Item) ?? zeroOf(field), depth);
    const object: JsonObject = {};
    for (const [key, item] of (value ?? []) as Map<Item, Item>)
      setProperty(object, String(key), this.#item(field, item, depth));
    return object;
  }

  #item(field: Field, item: Item, depth: number): unknown {
    if (field.message !== undefined) return this.message(field.message, item as Fields, depth + 1);
    if (field.enum?.typeName === NULL_VALUE && item === 0) return null;
    if (field.enum !== undefined) return field.enum.value[item as number]?.jsonName ?? item;
    if (typeof item === "bigint") return this.#isMapping ? String(item) : numberIfSafe(item);
    if (typeof item === "object") {
      const copy = Buffer.from(item as Uint8Array);
      return this.#isMapping ? copy.toString("base64") : copy;
    }
    if (typeof item !== "number" || !this.#isMapping) return item;
    if (!Number.isFinite(item)) return String(item);
    return this.#number(!this.#isInAny && scalarOf(field) === "float" ? shortestFloat(item) : item);
  }

  #number(number: number): unknown {
    return this.#isText && Object.is(number, -0) ? new LosslessNumber("-0") : number;
  }

  /** Returns undefined if the message has no special form. */
  #wellKnown(type: DescMessage, fields: Fields, depth: number): unknown {
    const kind = wellKnownKind(type);
    if (kind === undefined) return undefined;
    const [first, second] = type.fields.map((field) => fields.values.get(field));
    switch (kind) {
      case "wrapper":
      case "ListValue":
        return this.#field(type.fields[0]!, first, depth);
      case "Struct":
        return this.#struct(type.fields[0]!, first as Map<string, Fields> | undefined, depth);
      case "Value":
        return this.#value(fields, depth);
      case "Any":
        return this.#any(first as string | undefined, second as Uint8Array | undefined, depth);
      case "FieldMask":
        return textOfWellKnown(kind, { paths: first ?? [] });
    }
    const [seconds, nanos] = [(first ?? 0n) as bigint, (second ?? 0) as number];
    if (kind === "Duration" || this.#isMapping) return textOfWellKnown(kind, { seconds, nanos });
    if (!isTimestampInRange(seconds, nanos)) return undefined;
    const date = new Date(Number(seconds) * 1000 + Math.floor(nanos / 1e6));
    return nanos % 1e6 === 0 ? date : hide(date, "nanos", nanos);
  }

  #struct(field: Field, entries: Map<string, Fields> | undefined, depth: number): JsonObject {
    const object: JsonObject = {};
    for (const [key, value] of entries ?? []) {
      // Python leaves an empty Value behind when a program only looks at a key.
      setProperty(object, key, value.values.size === 0 ? null : this.#item(field, value, depth));
    }
    return object;
  }

  /** Any JSON is a `Value`, so one that JSON cannot express needs a marker. */
  #value(fields: Fields, depth: number): unknown {
    for (const [field, item] of fields.values) {
      if (field.name === "number_value") {
        if (!this.#isText || Number.isFinite(item)) return this.#number(item as number);
        return { [VALUE_KEY]: { number_value: String(item) } };
      }
      const value = this.#item(field, item as Item, depth);
      const isAmbiguous = field.enum ? value !== null : isMarked(value);
      if (!isAmbiguous) return value;
      return { [VALUE_KEY]: { [field.name]: value } };
    }
    return { [VALUE_KEY]: {} };
  }

  #any(url: string | undefined, bytes: Uint8Array | undefined, depth: number): unknown {
    if (url === undefined) return bytes === undefined ? {} : undefined;
    const registry = this.#registry;
    const type = registry.getMessage(url.slice(url.lastIndexOf("/") + 1));
    if (type === undefined) return undefined;
    try {
      const fields = readFields(type, bytes ?? new Uint8Array(), { registry, depth: depth + 1 });
      const value = new Presenter(registry, this.#isText, true).message(type, fields, depth + 1);
      return Object.assign(hasOwnJson(type) ? { value } : (value as object), { "@type": url });
    } catch {
      // The record is valid whatever an Any holds, so its bytes are passed on.
      return undefined;
    }
  }
}

/** Adds a property that comparisons and `JSON.stringify` do not see. */
function hide<Target extends object>(target: Target, key: string, value: unknown): Target {
  return Object.defineProperty(target, key, { value, writable: true, configurable: true });
}
