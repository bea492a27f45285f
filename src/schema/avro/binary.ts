/**
 * Avro's binary encoding, by avsc. avsc generates code from names, so it gets a schema with the same
 * encoding and none of the user's names: types are T0, T1, ..., fields are f0, f1, ..., an enum is
 * its index, and a map is an array of `{ k, v }`.
 */
import type { Schema, Type } from "avsc";
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { SCHEMA_LIMITS } from "../../core/model/schema-limits.ts";
import { Mismatch } from "../format.ts";
import { library } from "../library.ts";
import { type AvroType, isNamed } from "./model.ts";

/** The parts of avsc that read an array. */
interface Tap {
  readLong(): number;
}
interface Reader {
  _read(tap: Tap): unknown;
}

export class AvroBinary {
  readonly #names = new Map<AvroType, string>();
  readonly #type: Type;
  /** Confluent's clients write the schema `"bytes"` without Avro's length. */
  readonly #isRaw: boolean;
  #itemsLeft = 0;

  constructor(root: AvroType) {
    this.#isRaw = root.kind === "bytes";
    const { Type, types } = library("avsc");
    const long = types.LongType.__with({
      fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
      toBuffer: (value: bigint) => {
        const bytes = Buffer.allocUnsafe(8);
        bytes.writeBigInt64LE(value);
        return bytes;
      },
      fromJSON: BigInt,
      toJSON: Number,
      isValid: (value: unknown) => typeof value === "bigint",
      compare: (a: bigint, b: bigint) => Number(a - b),
    });
    this.#type = Type.forSchema(this.#anonymous(root) as Schema, {
      wrapUnions: true,
      omitRecordMethods: true,
      registry: { long },
      typeHook: (schema, options) => {
        if ((schema as { type?: unknown }).type !== "array") return undefined;
        const array = new types.ArrayType(schema, options);
        const items = array.itemsType as unknown as Reader;
        return Object.create(array, {
          _read: { value: (tap: Tap) => this.#readArray(tap, items) },
        });
      },
    });
  }

  /** The key under which avsc holds a value of this branch of a union. */
  keyOf(branch: AvroType): string {
    return this.#names.get(branch) ?? branch.kind;
  }

  write(value: unknown): Buffer {
    return this.#isRaw ? (value as Buffer) : this.#type.toBuffer(value);
  }

  read(payload: Uint8Array): unknown {
    if (this.#isRaw) return Buffer.from(payload);
    this.#itemsLeft = payload.length + SCHEMA_LIMITS.emptyItems;
    const bytes = bufferOf(payload);
    const { offset, value } = this.#type.decode(bytes);
    if (offset < 0) throw new Mismatch("the record ends before all fields of the schema are read");
    if (offset === bytes.length) return value;
    throw new Mismatch(
      `${bytes.length - offset} bytes are left after the last field of the schema`,
    );
  }

  /** avsc trusts an array's count, so five corrupt bytes would make it fill the heap. */
  #readArray(tap: Tap, items: Reader): unknown[] {
    const values: unknown[] = [];
    for (let count = tap.readLong(); count !== 0; count = tap.readLong()) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) tap.readLong();
      this.#itemsLeft -= Math.abs(count);
      if (!(this.#itemsLeft >= 0))
        throw new Mismatch("an array claims more items than the record can hold");
      for (let left = Math.abs(count); left > 0; left--) values.push(items._read(tap));
    }
    return values;
  }

  #anonymous(type: AvroType): unknown {
    if (type.kind === "union") return type.branches.map((branch) => this.#anonymous(branch));
    if (type.kind === "array") return { type: "array", items: this.#anonymous(type.items) };
    if (!isNamed(type) && type.kind !== "map") return type.kind;
    const known = this.#names.get(type);
    if (known !== undefined) return known;
    const name = `T${this.#names.size}`;
    this.#names.set(type, name);
    if (type.kind === "fixed") return { type: "fixed", name, size: type.size };
    return { type: "record", name, fields: this.#fields(type, name) };
  }

  /** Enums and maps are wrapped in a record, so that a union can tell them from ints and arrays. */
  #fields(type: AvroType, name: string): unknown[] {
    if (type.kind === "record") {
      const fields = [...type.fields.values()];
      return fields.map((field, index) => ({
        name: `f${index}`,
        type: this.#anonymous(field.type),
      }));
    }
    if (!("items" in type)) return [{ name: "index", type: "int" }];
    const fields = [
      { name: "k", type: "string" },
      { name: "v", type: this.#anonymous(type.items) },
    ];
    const items = { type: "record", name: `${name}Entry`, fields };
    return [{ name: "entries", type: { type: "array", items } }];
  }
}
