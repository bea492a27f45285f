/**
 * Reads the binary format without losing anything. protobufjs reads the primitive values. The
 * libraries' own messages cannot serve: they misread or drop a field of the wrong wire type, merge
 * fields whose names differ only in underscores, or make code of names.
 */
import $protobuf from "protobufjs/minimal.js";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { type JsonObject, setProperty } from "../json-text.ts";
import {
  type Fields,
  type Layout,
  type Slot,
  type UnknownField,
  WIRE,
  zeroOfScalar,
} from "./layout.ts";
import type { Scalar, ScalarItem } from "./model.ts";
import { textOfBytes } from "./strings.ts";

const TRUNCATED = "the bytes end in the middle of a field";

/**
 * Gives the items of lists and maps their final form as they are read. A single field stays a
 * `ScalarItem` or `Fields`, because later bytes may be merged into it.
 */
export interface Form {
  /** Accept a string that is not UTF-8 even where the schema forbids it. */
  readonly takesAnyStrings: boolean;
  /** Whether `item` would return each item of the slot as it is. */
  keeps(slot: Slot): boolean;
  /** `depth` counts the messages around the item. */
  item(slot: Slot, item: unknown, depth: number): unknown;
}

/** Changes no item. */
export const AS_READ: Form = { takesAnyStrings: true, keeps: () => true, item: (_, item) => item };

/** A list is an array, and a map is an object. `depth` counts the messages around this one. */
export function readFields(
  layout: Layout,
  bytes: Uint8Array,
  form: Form,
  start = 0,
  depth = 0,
): Fields {
  const input = new $protobuf.Reader(bytes);
  input.pos = start;
  const fields = layout.emptyFields();
  try {
    new Reader(input, form, depth).message(layout, fields, bytes.length, undefined);
  } catch (thrown) {
    throw (thrown as Error).message.startsWith("index out of range")
      ? new Error(TRUNCATED)
      : thrown;
  }
  return fields;
}

/** Splits the bytes of fields that no schema describes. */
export function readUnknownFields(bytes: Uint8Array): UnknownField[] {
  const input = new $protobuf.Reader(bytes);
  const fields: UnknownField[] = [];
  while (input.pos < bytes.length) fields.push(readUnknownField(input));
  return fields;
}

function readUnknownField(input: $protobuf.Reader): UnknownField {
  const start = input.pos;
  const tag = input.tag();
  input.skipType(tag & 7, 0, tag >>> 3);
  return { number: tag >>> 3, bytes: input.raw(start, input.pos) };
}

export function checkDepth(depth: number): void {
  if (depth <= SCHEMA_LIMITS.valueDepth) return;
  throw new Error(
    `the value is nested too deeply (more than ${SCHEMA_LIMITS.valueDepth} levels), or contains itself`,
  );
}

class Reader {
  readonly #in: $protobuf.Reader;
  readonly #form: Form;
  #depth: number;

  constructor(input: $protobuf.Reader, form: Form, depth: number) {
    this.#in = input;
    this.#form = form;
    this.#depth = depth;
  }

  /** Reads up to `end`, or to the end tag of `group`. A message that occurs twice is merged. */
  message(layout: Layout, fields: Fields, end: number, group: number | undefined): void {
    checkDepth(++this.#depth);
    const input = this.#in;
    while (this.#isBefore(end) || group !== undefined) {
      const start = input.pos;
      if (start === end) throw new Error(`a group of ${layout.type.typeName} has no end`);
      const tag = input.tag();
      const wireType = tag & 7;
      if (wireType === WIRE.endGroup && tag >>> 3 === group) break;
      const slot = layout.withNumber(tag >>> 3);
      if (slot !== undefined && this.#field(slot, wireType, fields, end)) continue;
      input.pos = start;
      fields[layout.slots.length] ??= [];
      layout.unknownOf(fields)!.push(readUnknownField(input));
    }
    this.#depth--;
  }

  /** Returns false if the bytes are not a value of the field, which makes them an unknown field. */
  #field(slot: Slot, wireType: number, fields: Fields, end: number): boolean {
    const { index, shape } = slot;
    if (shape === "single") {
      if (wireType !== slot.wireType) return false;
      const item = slot.isMessage
        ? this.#nested(slot, fields[index], end)
        : this.#scalar(slot.scalar, slot);
      if (slot.isClosed && slot.enum!.value[item as number] === undefined) return false;
      if (slot.rivals !== undefined)
        for (const rival of slot.rivals) fields[rival.index] = undefined;
      fields[index] = item;
    } else if (shape === "map") {
      if (wireType !== WIRE.length) return false;
      fields[index] ??= {};
      this.#entry(slot, fields[index] as JsonObject, this.#end(end));
    } else if (wireType === slot.wireType) {
      const item = this.#form.item(slot, this.#item(slot, undefined, end), this.#depth);
      if (fields[index] === undefined) fields[index] = [item];
      else (fields[index] as unknown[]).push(item);
    } else {
      if (wireType !== WIRE.length || slot.isMessage) return false;
      const items = this.#packed(slot, end);
      if (fields[index] === undefined) fields[index] = items;
      else for (const item of items) (fields[index] as unknown[]).push(item);
    }
    return true;
  }

  #packed(slot: Slot, outerEnd: number): unknown[] {
    let items: unknown[] = [];
    if (!slot.scalar.endsWith("64")) items = this.#in[slot.packedMethod]();
    else
      for (const end = this.#end(outerEnd); this.#isBefore(end);)
        items.push(this.#scalar(slot.scalar, slot));
    const form = this.#form;
    return form.keeps(slot) ? items : items.map((item) => form.item(slot, item, this.#depth));
  }

  #entry(slot: Slot, entries: JsonObject, end: number): void {
    let key: ScalarItem | undefined;
    let item: unknown;
    while (this.#isBefore(end)) {
      const tag = this.#in.tag();
      if (tag === (1 << 3) + slot.keyWireType) key = this.#scalar(slot.keyScalar, slot);
      else if (tag === (2 << 3) + slot.wireType) item = this.#item(slot, item, end);
      else this.#in.skipType(tag & 7, 0, tag >>> 3);
    }
    item ??= slot.isMessage ? slot.message.emptyFields() : slot.zero;
    const name = String(key ?? zeroOfScalar(slot.keyScalar));
    setProperty(entries, name, this.#form.item(slot, item, this.#depth));
  }

  #item(slot: Slot, earlier: unknown, end: number): unknown {
    return slot.isMessage ? this.#nested(slot, earlier, end) : this.#scalar(slot.scalar, slot);
  }

  #nested(slot: Slot, earlier: unknown, end: number): Fields {
    const layout = slot.message;
    const fields = (earlier as Fields | undefined) ?? layout.emptyFields();
    if (slot.wireType === WIRE.startGroup) this.message(layout, fields, end, slot.number);
    else this.message(layout, fields, this.#end(end), undefined);
    return fields;
  }

  #scalar(scalar: Scalar, slot: Slot): ScalarItem {
    const input = this.#in;
    switch (scalar) {
      case "string":
        return this.#string(slot);
      case "int32":
        return input.int32();
      case "double":
        return input.double();
      case "bool":
        return input.bool();
      case "int64":
      case "uint64":
      case "sint64":
        return readVarint64(input, scalar);
      case "fixed64":
        return joined(input.fixed32(), input.fixed32());
      case "sfixed64":
        return joined(input.fixed32(), input.sfixed32());
      case "uint32":
        return input.uint32();
      case "float":
        return input.float();
      case "bytes":
        return input.bytes();
      default:
        return input[scalar]();
    }
  }

  #string(slot: Slot): string {
    const start = this.#in.pos;
    try {
      return this.#in.stringVerify();
    } catch {
      this.#in.pos = start;
      const bytes = this.#in.bytes();
      if (!slot.isUtf8Only || this.#form.takesAnyStrings) return textOfBytes(bytes);
      throw new Error(`${slot.field} is not valid UTF-8`);
    }
  }

  /** Reads a length, and returns where it ends. */
  #end(outerEnd: number): number {
    const end = this.#in.size() + this.#in.pos;
    if (end > outerEnd) throw new Error(TRUNCATED);
    return end;
  }

  #isBefore(end: number): boolean {
    if (this.#in.pos > end) throw new Error(TRUNCATED);
    return this.#in.pos < end;
  }
}

/** protobufjs rounds these if the application has turned off its `Long`, which is a global setting. */
function readVarint64(input: $protobuf.Reader, scalar: Scalar): number | bigint {
  let low = 0;
  let high = 0;
  for (let shift = 0, byte = 0x80; byte > 0x7f; shift += 7) {
    if (shift > 63) throw new Error("invalid varint encoding");
    if (input.pos >= input.len) throw new Error(TRUNCATED);
    byte = input.buf[input.pos++]!;
    const bits = byte & 0x7f;
    if (shift < 32) low |= bits << shift;
    if (shift >= 28) high |= shift === 28 ? bits >> 4 : bits << (shift - 32);
  }
  if (scalar !== "sint64") return joined(low >>> 0, scalar === "int64" ? high : high >>> 0);
  const sign = -(low & 1);
  return joined((((low >>> 1) | (high << 31)) ^ sign) >>> 0, (high >>> 1) ^ sign);
}

/** `low` is unsigned, and `high` has the sign. */
function joined(low: number, high: number): number | bigint {
  const number = high * 2 ** 32 + low;
  return Number.isSafeInteger(number) ? number : (BigInt(high) << 32n) + BigInt(low);
}
