/**
 * Checks a user's value, and writes it as a message. It accepts all that `decodeMessage` returns.
 * protobufjs writes the primitive values.
 */
import $protobuf from "protobufjs/minimal.js";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { below, copyOf, Mismatch } from "../format.ts";
import { isJsonObject, type JsonObject, listed } from "../json-text.ts";
import {
  type Fields,
  type Layout,
  layoutOfUrl,
  type Slot,
  type UnknownField,
  WIRE,
} from "./layout.ts";
import type { Scalar, ScalarItem } from "./model.ts";
import { checkDepth, readUnknownFields } from "./read.ts";
import {
  areItems,
  bytesItem,
  enumItem,
  floatItem,
  INT32,
  integerItem,
  mismatch,
  scalarItem,
  stringItem,
} from "./scalars.ts";
import { fieldsOfWellKnown, UNKNOWN_KEY } from "./well-known.ts";

/** Absent while it is in use, because a getter of the value may encode another value. */
let spare: $protobuf.Writer | undefined;

/** In the result, the varints of `prefix` begin at `start`, and the message follows them. */
export function encodeMessage(
  layout: Layout,
  value: unknown,
  prefix: readonly number[],
  start: number,
): Uint8Array {
  const out = spare ?? $protobuf.Writer.create();
  spare = undefined;
  out.pos = start;
  for (const index of prefix) out.uint32(index);
  try {
    new Writer(out, false, 0).message(layout, value);
  } catch (thrown) {
    throw below(layout.type.typeName, thrown);
  }
  if (out.buf.length <= SCHEMA_LIMITS.spareBytes) spare = out;
  return copyOf(out.buf, out.pos);
}

/**
 * For the value of an option. A well-known type is an object of its fields, a required field may be
 * missing, and a string may hold any bytes.
 */
export function encodeOption(layout: Layout, value: unknown): Uint8Array {
  const out = $protobuf.Writer.create();
  new Writer(out, true, 0).message(layout, value);
  return out.finish();
}

class Writer {
  readonly #out: $protobuf.Writer;
  readonly #isOption: boolean;
  #depth: number;

  constructor(out: $protobuf.Writer, isOption: boolean, depth: number) {
    this.#out = out;
    this.#isOption = isOption;
    this.#depth = depth;
  }

  message(layout: Layout, given: unknown): void {
    checkDepth(++this.#depth);
    const value = layout.kind === undefined || this.#isOption ? given : this.#plain(layout, given);
    if (!isJsonObject(value))
      throw mismatch(`an object with the fields of ${layout.type.typeName}`, value);
    const fields = fieldsOf(layout, value);
    this.#fields(layout, fields, value);
    const missing = this.#isOption ? undefined : layout.missingIn(fields);
    if (missing !== undefined)
      throw below(missing.key, new Mismatch("the required field is not set"));
    this.#depth--;
  }

  /** Restates the special form of a well-known type as an object of its fields. */
  #plain({ kind, registry }: Layout, value: unknown): unknown {
    if (kind !== "Any" || !isJsonObject(value) || !("@type" in value))
      return fieldsOfWellKnown(kind!, value);
    const { "@type": url, ...content } = value;
    const layout = typeof url === "string" ? layoutOfUrl(url, registry) : undefined;
    if (layout === undefined) {
      throw mismatch(
        'an "@type" that the schema defines or imports, or else { type_url, value } with the encoded message',
        url,
      );
    }
    content[UNKNOWN_KEY] = value[UNKNOWN_KEY];
    const out = $protobuf.Writer.create();
    const isUnderValue = layout.kind !== undefined && "value" in content;
    new Writer(out, false, this.#depth).message(layout, isUnderValue ? content["value"] : content);
    return { type_url: url, value: out.finish(true) };
  }

  /** Writes in the order of numbers. Unknown fields keep their order, and never override a known one. */
  #fields(layout: Layout, fields: Fields, value: JsonObject): void {
    const unknown = layout.unknownOf(fields);
    const pending = unknown && new PendingFields(unknown, this.#out);
    const slots = layout.inNumberOrder;
    for (let at = 0; at < slots.length; at++) {
      const slot = slots[at]!;
      const each = fields[slot.index];
      if (each === undefined) continue;
      if (pending && (slot.shape !== "list" || (each as unknown[]).length > 0))
        pending.writeUpTo(slot.number);
      try {
        if (slot.shape === "list") this.#list(slot, each);
        else if (slot.shape === "map") this.#map(slot, each);
        else this.#item(slot, slot.number, each, slot.isImplicit);
      } catch (thrown) {
        throw layout.kind === undefined ? below(keyIn(value, slot, each), thrown) : thrown;
      }
    }
    pending?.writeUpTo(Number.POSITIVE_INFINITY);
  }

  #list(slot: Slot, value: unknown): void {
    if (!Array.isArray(value)) throw mismatch("an array", value);
    if (value.length === 0) return;
    const { isPacked, number } = slot;
    const isReady = isPacked && areItems(slot.scalar, value);
    const packed = isReady ? value : [];
    for (let at = 0; !isReady && at < value.length; at++) {
      try {
        if (isPacked) packed.push(asWritten(this.#checked(slot, value[at])));
        else this.#item(slot, number, value[at], false);
      } catch (thrown) {
        throw below(at, thrown);
      }
    }
    if (isPacked) this.#tag(number, WIRE.length)[slot.packedMethod](packed);
  }

  #map(slot: Slot, value: unknown): void {
    if (!isJsonObject(value)) throw mismatch("an object or a Map", value);
    const { keyScalar } = slot;
    const isMap = value instanceof Map;
    // The keys of an object differ as strings, but "1" and "01" are the same number.
    const seen = isMap || keyScalar !== "string" ? new Set<ScalarItem>() : undefined;
    for (const given of isMap ? value.keys() : Object.keys(value)) {
      const each = isMap ? value.get(given) : value[given];
      if (each === undefined) continue;
      const name = isMap ? String(given) : given;
      try {
        const isBoolean = keyScalar === "bool" && (name === "true" || name === "false");
        const key = isBoolean ? name === "true" : scalarItem(keyScalar, name, this.#isStrict(slot));
        if (seen?.has(key)) throw new Mismatch("the map has this key twice");
        seen?.add(key);
        this.#tag(slot.number, WIRE.length).fork();
        writeScalar(this.#tag(1, slot.keyWireType), keyScalar, key);
        this.#item(slot, 2, each, false);
        this.#out.ldelim();
      } catch (thrown) {
        throw below([name], thrown);
      }
    }
  }

  #item(slot: Slot, number: number, value: unknown, omitsZero: boolean): void {
    if (value === null && !slot.isNullable) throw mismatch("a value", value);
    const out = this.#out;
    const tag = (number << 3) | slot.wireType;
    // The most common types are told apart once, and not for each of the three steps.
    if (slot.isMessage) this.#nested(slot, number, value);
    else if (slot.scalar === "string") {
      const text = stringItem(value, this.#isStrict(slot));
      if (typeof text !== "string") out.uint32(tag).bytes(text);
      else if (text.length > 0 || !omitsZero) out.uint32(tag).string(text);
    } else if (slot.scalar === "double") {
      const double = floatItem("double", value);
      if (!Object.is(double, 0) || !omitsZero) out.uint32(tag).double(double);
    } else if (slot.scalar === "int32" && slot.enum === undefined) {
      const int = integerItem(INT32, value) as number;
      if (int !== 0 || !omitsZero) out.uint32(tag).int32(int);
    } else {
      const item = this.#checked(slot, value);
      if (!omitsZero || !slot.isOmitted(item)) writeScalar(out.uint32(tag), slot.scalar, item);
    }
  }

  #nested(slot: Slot, number: number, value: unknown): void {
    const out = this.#tag(number, slot.wireType);
    const isGroup = slot.wireType === WIRE.startGroup;
    if (!isGroup) out.fork();
    this.message(slot.message, value);
    if (isGroup) this.#tag(number, WIRE.endGroup);
    else out.ldelim();
  }

  #checked(slot: Slot, value: unknown): ScalarItem {
    if (value === null && !slot.isNullable) throw mismatch("a value", value);
    if (slot.enum !== undefined) return enumItem(slot.enum, value ?? 0, !slot.isClosed);
    return scalarItem(slot.scalar, value, this.#isStrict(slot));
  }

  #isStrict(slot: Slot): boolean {
    return slot.isUtf8Only && !this.#isOption;
  }

  #tag(number: number, wireType: number): $protobuf.Writer {
    return this.#out.uint32((number << 3) | wireType);
  }
}

function writeScalar(out: $protobuf.Writer, scalar: Scalar, item: ScalarItem): void {
  if (typeof item === "string") out.string(item);
  else if (typeof item === "boolean") out.bool(item);
  else if (typeof item === "object") out.bytes(item);
  // A call by a computed name is several times slower.
  else if (scalar === "int64") out.int64(asWritten(item) as number);
  else if (scalar === "int32") out.int32(item as number);
  else if (scalar === "float") out.float(item as number);
  else out[scalar](asWritten(item) as never);
}

/** The unknown fields of a message that are not written yet. */
class PendingFields {
  readonly #fields: readonly UnknownField[];
  readonly #lastIndexes: ReadonlyMap<number, number>;
  readonly #out: $protobuf.Writer;
  #next = 0;

  constructor(fields: readonly UnknownField[], out: $protobuf.Writer) {
    this.#fields = fields;
    this.#lastIndexes = new Map(fields.map(({ number }, index) => [number, index]));
    this.#out = out;
  }

  writeUpTo(number: number): void {
    const last = this.#lastIndexes.get(number) ?? -1;
    for (; this.#next < this.#fields.length; this.#next++) {
      const field = this.#fields[this.#next]!;
      if (this.#next > last && field.number > number) break;
      this.#out.raw(field.bytes);
    }
  }
}

/** Puts each of the user's values into its slot, still unchecked. */
function fieldsOf(layout: Layout, value: JsonObject): Fields {
  const fields = layout.emptyFields();
  const { slots } = layout;
  let next = 0;
  if (value instanceof Map)
    for (const [key, each] of value) put(layout, fields, String(key), each, 0);
  else {
    for (const key in value) {
      // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes this call from such a loop, but not `Object.hasOwn`.
      if (Object.prototype.hasOwnProperty.call(value, key))
        next = put(layout, fields, key, value[key], next);
    }
  }
  const unknown = value[UNKNOWN_KEY];
  try {
    if (unknown !== undefined) fields[slots.length] = readUnknownFields(bytesItem(unknown));
  } catch {
    throw below(UNKNOWN_KEY, mismatch("the bytes of encoded fields", unknown));
  }
  return fields;
}

/** Keys tend to have the schema's order, so it tries the slot `guess` first, and returns the next guess. */
function put(layout: Layout, fields: Fields, key: string, value: unknown, guess: number): number {
  const { slots } = layout;
  const slot =
    guess < slots.length && slots[guess]!.key === key ? slots[guess] : layout.withKey(key);
  if (slot === undefined) {
    if (value === undefined || key === UNKNOWN_KEY) return guess;
    throw unknownKey(layout, key);
  }
  if (value === undefined || (value === null && !(slot.isNullable && slot.shape === "single")))
    return slot.index + 1;
  if (slot.rivals !== undefined || fields[slot.index] !== undefined) checkIsFirst(slot, fields);
  fields[slot.index] = value;
  return slot.index + 1;
}

function unknownKey({ type }: Layout, key: string): Mismatch {
  const names = listed(type.fields.map(({ name }) => name)) || "no fields";
  return new Mismatch(`the key ${JSON.stringify(key)} is unknown; ${type.typeName} has ${names}`);
}

function checkIsFirst(slot: Slot, fields: Fields): void {
  const rival = (slot.rivals ?? [slot]).find(({ index }) => fields[index] !== undefined);
  if (rival === undefined) return;
  const { name, oneof } = slot.field;
  if (rival === slot) throw new Mismatch(`the field ${name} is set twice`);
  throw new Mismatch(`the oneof ${oneof?.name} is set twice, by ${rival.field.name} and ${name}`);
}

/** An error names the field as the user spelled it. */
function keyIn(object: JsonObject, { field, key }: Slot, value: unknown): string {
  const underKey = object instanceof Map ? object.get(key) : object[key];
  return field.kind === "extension" || Object.is(underKey, value) ? key : field.jsonName;
}

/** protobufjs takes a large integer as its two halves. */
function asWritten(item: ScalarItem): unknown {
  if (typeof item !== "bigint") return item;
  return { low: Number(BigInt.asIntN(32, item)), high: Number(BigInt.asIntN(32, item >> 32n)) };
}
