/**
 * Reads and writes the binary format without losing anything. The library's own messages cannot
 * serve: they misread a field of the wrong wire type, and merge fields whose names differ only in
 * underscores.
 */
import type { DescMessage, Registry } from "@bufbuild/protobuf";
import type { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { library } from "../library.ts";
import { type Field, isMap, PRESENCE, SCALARS, type Scalar, scalarOf } from "./model.ts";
import { bytesOfText, isEncodable, textOfBytes } from "./strings.ts";

/** An enum is its number, and a 64-bit integer is a bigint. */
export type Item = number | bigint | boolean | string | Uint8Array | Fields;

/** The fields that a message has set. A list is an array, and a map is a `Map`. */
export class Fields {
  readonly values = new Map<Field, Item | Item[] | Map<Item, Item>>();
  /** The fields that the schema does not describe, each with its tag. */
  readonly unknown: UnknownField[] = [];

  /** Sets a singular field, which clears the others of its oneof, or appends to a list. */
  add(field: Field, item: Item): void {
    for (const other of field.oneof?.fields ?? []) this.values.delete(other);
    if (field.fieldKind !== "list") this.values.set(field, item);
    else if (this.values.has(field)) (this.values.get(field) as Item[]).push(item);
    else this.values.set(field, [item]);
  }

  put(field: Field, key: Item, item: Item): void {
    if (!this.values.has(field)) this.values.set(field, new Map());
    (this.values.get(field) as Map<Item, Item>).set(key, item);
  }
}

export interface UnknownField {
  readonly number: number;
  readonly bytes: Uint8Array;
}

const WIRE = { varint: 0, bit64: 1, length: 2, startGroup: 3, endGroup: 4, bit32: 5 } as const;
const WIRE_TYPES: Partial<Record<Scalar | "message", number>> = {
  double: WIRE.bit64,
  fixed64: WIRE.bit64,
  sfixed64: WIRE.bit64,
  float: WIRE.bit32,
  fixed32: WIRE.bit32,
  sfixed32: WIRE.bit32,
  string: WIRE.length,
  bytes: WIRE.length,
  message: WIRE.length,
};
const ZEROS: Partial<Record<Scalar, Item>> = { bool: false, string: "", bytes: new Uint8Array() };
const numbered = new WeakMap<DescMessage, ReadonlyMap<number, Field>>();

function wireTypeOf(field: Field): number {
  if (field.message !== undefined && isDelimited(field)) return WIRE.startGroup;
  return WIRE_TYPES[field.message ? "message" : scalarOf(field)] ?? WIRE.varint;
}

export function isDelimited(field: Field): boolean {
  return (field as { delimitedEncoding?: boolean }).delimitedEncoding === true;
}

export function zeroOfScalar(scalar: Scalar): Item {
  return ZEROS[scalar] ?? (scalar.endsWith("64") ? 0n : 0);
}

export function zeroOf(field: Field): Item {
  if (field.message !== undefined) return new Fields();
  return field.enum?.values[0]?.number ?? zeroOfScalar(scalarOf(field));
}

/** A field without presence is not written while it has its zero value. */
function isOmitted(field: Field, item: Item): boolean {
  if (field.presence !== PRESENCE.implicit) return false;
  return item instanceof Uint8Array ? item.length === 0 : Object.is(item, zeroOf(field));
}

export interface ReadOptions {
  readonly registry: Registry;
  /** The depth of the message itself. */
  readonly depth?: number;
  /** Accept a string that is not UTF-8 even where the schema forbids it. */
  readonly anyStrings?: boolean;
}

export function readFields(type: DescMessage, bytes: Uint8Array, options: ReadOptions): Fields {
  const fields = new Fields();
  new Reader(bytes, options).message(type, fields, bytes.length);
  return fields;
}

/** Splits the bytes of fields that no schema describes. */
export function readUnknownFields(bytes: Uint8Array): UnknownField[] {
  const { createRegistry } = library("buf");
  const { EmptySchema } = library("bufWellKnown");
  return readFields(EmptySchema, bytes, { registry: createRegistry() }).unknown;
}

export function checkDepth(depth: number): void {
  if (depth <= SCHEMA_LIMITS.valueDepth) return;
  throw new Error(
    `the value is nested too deeply (more than ${SCHEMA_LIMITS.valueDepth} levels), or contains itself`,
  );
}

class Reader {
  readonly #bytes: Uint8Array;
  readonly #in: BinaryReader;
  readonly #options: ReadOptions;
  #depth: number;

  constructor(bytes: Uint8Array, options: ReadOptions) {
    this.#bytes = bytes;
    this.#in = new (library("bufWire").BinaryReader)(bytes);
    this.#options = options;
    this.#depth = options.depth ?? 0;
  }

  /** Reads up to `end`, or to the end tag of `group`. A message that occurs twice is merged. */
  message(type: DescMessage, fields: Fields, end: number, group?: number): void {
    checkDepth(++this.#depth);
    let known = numbered.get(type);
    if (known === undefined) {
      known = new Map(type.fields.map((field) => [field.number, field]));
      numbered.set(type, known);
    }
    while (this.#isBefore(end) || group !== undefined) {
      if (this.#in.pos === end) throw new Error(`a group of ${type.typeName} has no end`);
      const start = this.#in.pos;
      const [number, wireType] = this.#in.tag();
      if (wireType === WIRE.endGroup && number === group) break;
      const field = known.get(number) ?? this.#options.registry.getExtensionFor(type, number);
      if (field === undefined || !this.#field(field, wireType, fields, end)) {
        this.#in.pos = start;
        this.#in.tag();
        this.#in.skip(wireType, number);
        fields.unknown.push({ number, bytes: this.#bytes.subarray(start, this.#in.pos) });
      }
    }
    this.#depth--;
  }

  /** Returns false if the bytes are not a value of the field, which makes them an unknown field. */
  #field(field: Field, wireType: number, fields: Fields, end: number): boolean {
    const expected = isMap(field) ? WIRE.length : wireTypeOf(field);
    if (wireType !== expected) {
      const isPacked = field.fieldKind === "list" && !field.message && wireType === WIRE.length;
      if (!isPacked) return false;
      for (const last = this.#end(end); this.#isBefore(last);)
        fields.add(field, this.#scalar(scalarOf(field), field));
    } else if (isMap(field)) this.#entry(field, fields, this.#end(end));
    else {
      const earlier = field.fieldKind === "message" ? fields.values.get(field) : undefined;
      const item = this.#item(field, earlier as Item | undefined, end);
      const isClosed = field.fieldKind === "enum" && !field.enum.open;
      if (isClosed && field.enum.value[item as number] === undefined) return false;
      if (field.fieldKind !== "list" && isOmitted(field, item)) fields.values.delete(field);
      else fields.add(field, item);
    }
    return true;
  }

  #entry(field: Field & { mapKey: number }, fields: Fields, end: number): void {
    const keyType = SCALARS.get(field.mapKey)!;
    let key = zeroOfScalar(keyType);
    let item = zeroOf(field);
    while (this.#isBefore(end)) {
      const [number, wireType] = this.#in.tag();
      if (number === 1 && wireType === (WIRE_TYPES[keyType] ?? WIRE.varint))
        key = this.#scalar(keyType, field);
      else if (number === 2 && wireType === wireTypeOf(field)) item = this.#item(field, item, end);
      else this.#in.skip(wireType, number);
    }
    fields.put(field, key, item);
  }

  #item(field: Field, earlier: Item | undefined, end: number): Item {
    if (field.message === undefined) return this.#scalar(scalarOf(field), field);
    const fields = (earlier as Fields | undefined) ?? new Fields();
    if (isDelimited(field)) this.message(field.message, fields, end, field.number);
    else this.message(field.message, fields, this.#end(end));
    return fields;
  }

  #scalar(scalar: Scalar, field: Field): Item {
    if (scalar !== "string") return this.#in[scalar]();
    const start = this.#in.pos;
    try {
      return this.#in.string(true);
    } catch {
      this.#in.pos = start;
      const bytes = this.#in.bytes();
      if (!field.utf8Validation || this.#options.anyStrings) return textOfBytes(bytes);
      throw new Error(`${field} is not valid UTF-8`);
    }
  }

  /** Reads a length, and returns where it ends. */
  #end(outerEnd: number): number {
    const end = this.#in.uint32() + this.#in.pos;
    if (end > outerEnd) throw new Error("the bytes end in the middle of a field");
    return end;
  }

  #isBefore(end: number): boolean {
    if (this.#in.pos > end) throw new Error("the bytes end in the middle of a field");
    return this.#in.pos < end;
  }
}

export function writeFields(fields: Fields): Uint8Array {
  const out = new (library("bufWire").BinaryWriter)();
  writeMessage(out, fields);
  return out.finish();
}

/** Writes in the order of numbers. Unknown fields keep their order, and never override a known one. */
function writeMessage(out: BinaryWriter, { unknown, values }: Fields): void {
  const lastIndexes = new Map(unknown.map(({ number }, index) => [number, index]));
  let next = 0;
  for (const field of [...values.keys()].sort((a, b) => a.number - b.number)) {
    const last = lastIndexes.get(field.number) ?? -1;
    while (next <= last || (next < unknown.length && unknown[next]!.number < field.number))
      out.raw(unknown[next++]!.bytes);
    writeField(out, field, values.get(field)!);
  }
  for (; next < unknown.length; next++) out.raw(unknown[next]!.bytes);
}

function writeField(out: BinaryWriter, field: Field, value: Item | Item[] | Map<Item, Item>): void {
  if (value instanceof Map) {
    const keyType = SCALARS.get((field as { mapKey: number }).mapKey)!;
    for (const [key, item] of value) {
      out.tag(field.number, WIRE.length).fork();
      writeScalar(out.tag(1, WIRE_TYPES[keyType] ?? WIRE.varint), keyType, key);
      writeItem(out, field, 2, item);
      out.join();
    }
  } else if (!Array.isArray(value)) {
    if (!isOmitted(field, value)) writeItem(out, field, field.number, value);
  } else if (field.fieldKind === "list" && field.packed) {
    out.tag(field.number, WIRE.length).fork();
    for (const item of value) writeScalar(out, scalarOf(field), item);
    out.join();
  } else for (const item of value) writeItem(out, field, field.number, item);
}

function writeItem(out: BinaryWriter, field: Field, number: number, item: Item): void {
  out.tag(number, wireTypeOf(field));
  if (!(item instanceof Fields)) writeScalar(out, scalarOf(field), item);
  else if (isDelimited(field)) {
    writeMessage(out, item);
    out.tag(number, WIRE.endGroup);
  } else {
    writeMessage(out.fork(), item);
    out.join();
  }
}

function writeScalar(out: BinaryWriter, scalar: Scalar, item: Item): void {
  if (scalar === "string" && !isEncodable(item as string, true))
    out.bytes(bytesOfText(item as string));
  else out[scalar](item as never);
}
