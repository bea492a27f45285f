/**
 * Makes a user's value of a message's fields. It follows Protobuf's JSON mapping where that can
 * express the message. Elsewhere a well-known type is an object of its fields, like any message.
 */
import { LosslessNumber } from "lossless-json";
import { type JsonObject, shortestFloat } from "../json-text.ts";
import { objectBuilder } from "../objects.ts";
import { type Fields, type Layout, layoutOfUrl, type Slot } from "./layout.ts";
import { type Form, readFields } from "./read.ts";
import {
  isMarked,
  isTimestampInRange,
  textOfWellKnown,
  UNKNOWN_KEY,
  VALUE_KEY,
} from "./well-known.ts";

/** The message begins at `start`. With `json`, the result is for `printJson`. */
export function decodeMessage(
  layout: Layout,
  bytes: Uint8Array,
  start: number,
  target: "js" | "json",
): unknown {
  return (target === "js" ? FOR_JS : FOR_JSON).decode(layout, bytes, start, 0);
}

/** Each `depth` counts the messages around the message or item at hand. */
class Presenter implements Form {
  readonly takesAnyStrings = false;
  readonly #isText: boolean;
  /** The content of an `Any` has the JSON mapping's strings in JavaScript too. */
  readonly #isInAny: boolean;
  readonly #isMapping: boolean;
  readonly #inAny: Presenter;
  /** Its place in `Layout.builders`. */
  readonly #index: number;

  constructor(isText: boolean, isInAny: boolean) {
    this.#isText = isText;
    this.#isInAny = isInAny;
    this.#isMapping = isText || isInAny;
    this.#inAny = isInAny ? this : new Presenter(isText, true);
    this.#index = Number(isText) + 2 * Number(isInAny);
  }

  decode(layout: Layout, bytes: Uint8Array, start: number, depth: number): unknown {
    return this.#message(layout, readFields(layout, bytes, this, start, depth), depth);
  }

  keeps({ enum: enumType, isMessage, scalar }: Slot): boolean {
    if (isMessage || enumType !== undefined || scalar === "bytes") return false;
    return !this.#isMapping || scalar === "string" || scalar === "bool";
  }

  item(slot: Slot, item: unknown, depth: number): unknown {
    if (slot.isMessage) {
      // Python leaves an empty Value behind when a program only looks at a key of a Struct.
      if (slot.owner.kind === "Struct" && firstSet(slot.message, item as Fields) === undefined)
        return null;
      return this.#message(slot.message, item as Fields, depth);
    }
    if (slot.enum !== undefined) {
      if (slot.isNullable && item === 0) return null;
      return slot.enum.value[item as number]?.jsonName ?? item;
    }
    if (slot.scalar === "bytes") {
      const copy = Buffer.from(item as Uint8Array);
      return this.#isMapping ? copy.toString("base64") : copy;
    }
    if (!this.#isMapping || typeof item === "string" || typeof item === "boolean") return item;
    if (slot.scalar.endsWith("64") || !Number.isFinite(item)) return String(item);
    const isShortened = !this.#isInAny && slot.scalar === "float";
    return this.#number(isShortened ? shortestFloat(item as number) : (item as number));
  }

  #message(layout: Layout, fields: Fields, depth: number): unknown {
    const special = layout.kind === undefined ? undefined : this.#wellKnown(layout, fields, depth);
    return special === undefined ? this.#object(layout, fields, depth) : special;
  }

  #object(layout: Layout, fields: Fields, depth: number): JsonObject {
    const missing = layout.missingIn(fields);
    if (missing !== undefined) throw new Error(`the required ${missing.field} is not set`);
    const build = layout.builders[this.#index] ?? this.#builderOf(layout);
    const object = build(fields, depth);
    const unknown = layout.unknownOf(fields);
    if (unknown === undefined) return object;
    const bytes = Buffer.concat(unknown.map((each) => each.bytes));
    if (!this.#isText) return hide(object, UNKNOWN_KEY, bytes);
    return Object.assign(object, { [UNKNOWN_KEY]: bytes.toString("base64") });
  }

  #builderOf({ builders, slots }: Layout): Layout["builders"][number] {
    const parts = slots.map((slot) => {
      const { index } = slot;
      const isAlwaysThere = slot.isImplicit && slot.field.kind === "field";
      if (slot.shape === "single" && this.keeps(slot)) {
        const zero = isAlwaysThere ? slot.zero : undefined;
        return (fields: Fields) => fields[index] ?? zero;
      }
      return (fields: Fields, depth: number) =>
        isAlwaysThere || fields[index] !== undefined ? this.#field(slot, fields, depth) : undefined;
    });
    const build = objectBuilder<Fields, number>(
      slots.map(({ key }) => key),
      parts,
    );
    builders[this.#index] = build;
    return build;
  }

  /** A field that is not set has its zero value. */
  #field(slot: Slot, fields: Fields, depth: number): unknown {
    const value = fields[slot.index];
    if (slot.shape === "list") return value ?? [];
    if (slot.shape === "map") return value ?? {};
    const item = value ?? (slot.isMessage ? slot.message.emptyFields() : slot.zero);
    return this.item(slot, item, depth + 1);
  }

  #number(number: number): unknown {
    return this.#isText && Object.is(number, -0) ? new LosslessNumber("-0") : number;
  }

  /** Returns undefined if the message has no special form. */
  #wellKnown(layout: Layout, fields: Fields, depth: number): unknown {
    const kind = layout.kind!;
    switch (kind) {
      case "wrapper":
      case "ListValue":
      case "Struct":
        return this.#field(layout.slots[0]!, fields, depth);
      case "Value":
        return this.#value(layout, fields, depth);
      case "Any":
        return this.#any(layout, fields, depth);
      case "FieldMask":
        return textOfWellKnown(kind, { paths: fields[0] ?? [] });
    }
    const seconds = (fields[0] ?? 0) as number | bigint;
    const nanos = (fields[1] ?? 0) as number;
    if (kind === "Duration" || this.#isMapping)
      return textOfWellKnown(kind, { seconds: BigInt(seconds), nanos });
    if (!isTimestampInRange(seconds, nanos)) return undefined;
    const date = new Date(Number(seconds) * 1000 + Math.floor(nanos / 1e6));
    return nanos % 1e6 === 0 ? date : hide(date, "nanos", nanos);
  }

  /** Any JSON is a `Value`, so one that JSON cannot express needs a marker. */
  #value(layout: Layout, fields: Fields, depth: number): unknown {
    const slot = firstSet(layout, fields);
    if (slot === undefined) return { [VALUE_KEY]: {} };
    if (slot.key === "number_value") {
      const number = fields[slot.index] as number;
      if (!this.#isText || Number.isFinite(number)) return this.#number(number);
      return { [VALUE_KEY]: { number_value: String(number) } };
    }
    const value = this.#field(slot, fields, depth);
    const isAmbiguous = slot.enum ? value !== null : isMarked(value);
    return isAmbiguous ? { [VALUE_KEY]: { [slot.key]: value } } : value;
  }

  #any({ registry }: Layout, fields: Fields, depth: number): unknown {
    const [url = "", bytes = new Uint8Array()] = fields as [string?, Uint8Array?];
    if (url === "") return bytes.length === 0 ? {} : undefined;
    const layout = layoutOfUrl(url, registry);
    if (layout === undefined) return undefined;
    try {
      const value = this.#inAny.decode(layout, bytes, 0, depth + 1);
      return Object.assign(layout.kind ? { value } : (value as object), { "@type": url });
    } catch {
      // The record is valid whatever an Any holds, so its bytes are passed on.
      return undefined;
    }
  }
}

const FOR_JS = new Presenter(false, false);
const FOR_JSON = new Presenter(true, false);

function firstSet({ slots }: Layout, fields: Fields): Slot | undefined {
  return slots.find(({ index }) => fields[index] !== undefined);
}

/** Adds a property that comparisons and `JSON.stringify` do not see. */
function hide<Target extends object>(target: Target, key: string, value: unknown): Target {
  return Object.defineProperty(target, key, { value, writable: true, configurable: true });
}
