/**
 * Makes for a pair of types a function that reads the writer's bytes as a value of the reader's type.
 * Without a reader's schema, both types are the same.
 */
import { LosslessNumber } from "lossless-json";
import { below, Mismatch } from "../format.ts";
import { type JsonObject, setProperty, shortestFloat, shown } from "../json-text.ts";
import type { Tap } from "../library.ts";
import { objectBuilder } from "../objects.ts";
import { decodeWith, type Layout, type Read, readCount, readLong } from "./binary.ts";
import { branchFor, promotes } from "./compare.ts";
import { decimalText } from "./decimal.ts";
import {
  type AvroEnum,
  type AvroField,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  decimalOf,
  typeName,
} from "./model.ts";
import { AvroValues, Branches, onlyKeyOf } from "./values.ts";
import { AvroWriters } from "./write.ts";

export class AvroReaders {
  readonly #values: AvroValues;
  readonly #layout: Layout;
  readonly #known = new Map<AvroType, Map<AvroType, Read>>();
  readonly #branches = new Map<AvroUnion, Branches>();
  #defaults: { readonly writers: AvroWriters; readonly readers: AvroReaders } | undefined;

  /** With `json`, the values are for `printJson`. */
  constructor(notation: "value" | "json", layout: Layout = {}) {
    this.#values = new AvroValues(notation);
    this.#layout = layout;
  }

  /** If the types do not match, only a record that has such a value fails. */
  of(reader: AvroType, writer = reader): Read {
    const known = this.#known.get(reader) ?? new Map<AvroType, Read>();
    this.#known.set(reader, known);
    if (!known.has(writer)) known.set(writer, this.#make(reader, writer));
    return known.get(writer)!;
  }

  #make(reader: AvroType, writer: AvroType): Read {
    if (writer.kind === "union") return this.#fromUnion(reader, writer);
    const branch = reader.kind === "union" ? branchFor(reader, writer) : undefined;
    if (branch !== undefined) return this.#toUnion(reader as AvroUnion, branch, writer);
    if (reader.kind === "record" && writer.kind === "record") {
      // Made at the first value, because a record can contain itself.
      let read: Read | undefined;
      return (tap) => {
        read ??= this.#record(reader, writer);
        return read(tap);
      };
    }
    if (reader.kind === "array" && writer.kind === "array")
      return arrayOf(this.of(reader.items, writer.items));
    if (reader.kind === "map" && writer.kind === "map")
      return mapOf(this.of(reader.items, writer.items));
    if (reader.kind === "enum" && writer.kind === "enum") return this.#enum(reader, writer);
    if (reader.kind === writer.kind || promotes(writer, reader))
      return this.#scalar(reader, writer);
    return failing(`${typeName(writer)} cannot be read as ${typeName(reader)}`);
  }

  #scalar(reader: AvroType, writer: AvroType): Read {
    const isJson = this.#values.notation === "json";
    switch (reader.kind) {
      case "null":
        return () => null;
      case "boolean":
        return (tap) => tap.readBoolean();
      case "int":
        return (tap) => tap.readLong();
      case "long":
        return readLong;
      case "string":
        return this.#layout.isRaw ? (tap) => String(readRest(tap)) : (tap) => tap.readString();
      case "float":
      case "double": {
        const read = this.#float(writer);
        if (!isJson) return read;
        return (tap) => {
          const number = read(tap);
          if (!Number.isFinite(number)) return String(number);
          if (Object.is(number, -0)) return new LosslessNumber("-0");
          return reader.kind === "float" ? shortestFloat(number) : number;
        };
      }
      default: {
        const read = this.#bytes(writer);
        const decimal = decimalOf(reader);
        if (decimal === undefined) return isJson ? (tap) => read(tap).toString("latin1") : read;
        if (isJson) return (tap) => new LosslessNumber(decimalText(read(tap), decimal));
        return (tap) => decimalText(read(tap), decimal);
      }
    }
  }

  #float({ kind }: AvroType): (tap: Tap) => number {
    if (kind === "int" || kind === "long") return (tap) => Number(readLong(tap));
    if (kind === "float" && !this.#layout.hasWideFloats) return (tap) => tap.readFloat();
    return (tap) => tap.readDouble();
  }

  #bytes(writer: AvroType): (tap: Tap) => Buffer {
    if (writer.kind === "fixed") return (tap) => tap.readFixed(writer.size);
    return this.#layout.isRaw ? readRest : (tap) => tap.readBytes();
  }

  #enum(reader: AvroEnum, writer: AvroEnum): Read {
    const known = new Set(reader.symbols);
    const symbols = writer.symbols.map((symbol) => (known.has(symbol) ? symbol : reader.default));
    return (tap) => {
      const index = tap.readLong();
      if (symbols[index] !== undefined) return symbols[index];
      const written = writer.symbols[index];
      throw new Mismatch(
        written === undefined
          ? `the enum ${writer.name} has no symbol at index ${index}`
          : `expected ${this.#values.expected(reader)}, but got ${shown(written)}`,
      );
    };
  }

  #fromUnion(reader: AvroType, writer: AvroUnion): Read {
    const reads = writer.branches.map((branch) =>
      reader === writer ? this.#toUnion(writer, branch, branch) : this.of(reader, branch),
    );
    return (tap) => {
      const index = tap.readLong();
      const read = reads[index];
      if (read !== undefined) return read(tap);
      throw new Mismatch(`the union ${typeName(writer)} has no branch at index ${index}`);
    };
  }

  /** The value is bare unless writing it again would select another branch. */
  #toUnion(union: AvroUnion, branch: AvroType, writer: AvroType): Read {
    const read = this.of(branch, writer);
    const isObject = branch.kind === "record" || branch.kind === "map";
    const hasRival = union.branches.some((other) => other !== branch && other.kind !== "null");
    if (branch.kind === "null" || (!isObject && !hasRival)) return read;
    const branches = this.#branches.get(union) ?? new Branches(union, this.#values);
    this.#branches.set(union, branches);
    const own = union.branches.indexOf(branch);
    const name = branchName(branch);
    return (tap) => {
      const value = read(tap);
      const key = isObject ? onlyKeyOf(value as JsonObject) : undefined;
      if (key !== undefined && branches.named(value as JsonObject, key) >= 0)
        return { [name]: value };
      const first = branches.fitting(value, 0, isObject ? own : -1);
      return first === own || first < 0 ? value : { [name]: value };
    };
  }

  #record(reader: AvroRecord, writer: AvroRecord): Read {
    const fields = [...reader.fields.values()];
    const names = fields.map(({ name }) => name);
    const written = [...writer.fields.values()];
    const sources = fields.map(({ aliases, name }) =>
      [name, ...aliases].map((each) => writer.fields.get(each)).find(Boolean),
    );
    const reads = fields.map((field, at) =>
      sources[at] === undefined ? this.#default(field) : this.of(field.type, sources[at].type),
    );
    const taken = sources.filter((source) => source !== undefined);
    if (taken.length === written.length && taken.every((source, at) => source === written[at]))
      return objectBuilder(names, reads);

    // The bytes have another order than the result, or fields that the reader ignores or takes twice.
    const takers = Map.groupBy(fields.keys(), (at) => sources[at]);
    const steps = written.flatMap((source) => {
      const positions = takers.get(source) ?? [fields.length];
      return positions.map((at, index) => ({
        at,
        read: reads[at] ?? this.of(source.type),
        name: names[at] ?? source.name,
        isRepeat: index > 0,
      }));
    });
    const build = objectBuilder<Tap, unknown[]>(
      names,
      reads.map((read, at) => (sources[at] === undefined ? read : (_, values) => values[at])),
    );
    return (tap) => {
      const values = new Array<unknown>(fields.length + 1);
      let start = tap.pos;
      for (const { at, isRepeat, name, read } of steps) {
        if (isRepeat) tap.pos = start;
        start = tap.pos;
        try {
          values[at] = read(tap);
        } catch (thrown) {
          throw below(name, thrown);
        }
      }
      return build(tap, values);
    };
  }

  /** A default is decoded for each record, so that no two records share an object. */
  #default(field: AvroField): Read {
    if (field.default === undefined)
      return failing("the record lacks this field, and the reader's schema has no default");
    this.#defaults ??= {
      writers: new AvroWriters("default", { hasWideFloats: true }),
      readers: new AvroReaders("value", { hasWideFloats: true }),
    };
    const { readers, writers } = this.#defaults;
    const read = readers.of(field.type);
    let bytes: Buffer | undefined;
    return () => {
      bytes ??= writers.encodeDefault(field);
      return decodeWith(read, bytes);
    };
  }
}

function arrayOf(read: Read): Read {
  return (tap) => {
    let left = readCount(tap);
    const items = new Array<unknown>(left);
    for (let at = 0; left > 0; at++, left = left - 1 || readCount(tap)) {
      try {
        items[at] = read(tap);
      } catch (thrown) {
        throw below(at, thrown);
      }
    }
    return items;
  };
}

function mapOf(read: Read): Read {
  return (tap) => {
    const object: JsonObject = {};
    for (let left = readCount(tap); left > 0; left = left - 1 || readCount(tap)) {
      const key = tap.readString();
      try {
        setProperty(object, key, read(tap));
      } catch (thrown) {
        throw below([key], thrown);
      }
    }
    return object;
  };
}

function readRest(tap: Tap): Buffer {
  return tap.readFixed(tap.buf.length - tap.pos);
}

function failing(problem: string): Read {
  return () => {
    throw new Mismatch(problem);
  };
}
