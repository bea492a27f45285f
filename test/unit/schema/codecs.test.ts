/** The encoders and decoders of all formats: against other implementations, and their shared buffers. */
import { create, createFileRegistry, fromBinary, fromJson, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import avsc from "avsc";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { SchemaType } from "../../../src/core/model/schema-types.ts";
import { parseSchema } from "../../../src/schema/formats.ts";

const RUNS = { numRuns: 300, seed: 7 };

const parse = (type: SchemaType, schema: unknown) =>
  parseSchema({ type, schema: type === "PROTOBUF" ? (schema as string) : JSON.stringify(schema) });
const record = (...fields: object[]) => parse("AVRO", { type: "record", name: "R", fields });

/** Integers on both sides of every power of two, as the decoders return them. */
function integers(bits: number, isSigned: boolean): fc.Arbitrary<number | bigint> {
  return fc
    .tuple(fc.bigInt(0n, BigInt(bits)), fc.bigInt(-2n, 2n), fc.constantFrom(1n, -1n))
    .map(([power, by, sign]) => sign * 2n ** power + by)
    .map((integer) => BigInt[isSigned ? "asIntN" : "asUintN"](bits, integer))
    .map((integer) => (Number.isSafeInteger(Number(integer)) ? Number(integer) : integer));
}

describe("Protobuf", () => {
  const finite = { noNaN: true, noDefaultInfinity: true };
  const SCALARS: Record<string, fc.Arbitrary<unknown>> = {
    ...Object.fromEntries(
      ["int", "uint", "sint", "fixed", "sfixed"].flatMap((kind) =>
        [32, 64].map((bits) => [`${kind}${bits}`, integers(bits, !/^[uf]/.test(kind))]),
      ),
    ),
    double: fc.double(finite).map((number) => number + 0),
    float: fc.float(finite).map((number) => number + 0),
    bool: fc.boolean(),
    string: fc.string({ unit: "grapheme", size: "medium" }),
    bytes: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    E: fc.constantFrom("A", "B"),
  };
  const fields = fc.constantFrom(...Object.entries(SCALARS)).chain(([type, item]) => {
    const list = fc.array(item, { maxLength: 20 });
    const map = fc.dictionary(fc.constantFrom("0", "7", "-1"), item, { noNullPrototype: true });
    return fc.oneof(
      fc.record({ type: fc.constantFrom(type, `optional ${type}`), value: item }),
      fc.record({ type: fc.constant(`repeated ${type}`), value: list }),
      fc.record({ type: fc.constant(`map<sint64, ${type}>`), value: map }),
    );
  });

  function asJson(value: unknown): unknown {
    if (Buffer.isBuffer(value)) return value.toString("base64");
    if (typeof value !== "object") return typeof value === "bigint" ? String(value) : value;
    if (Array.isArray(value)) return value.map(asJson);
    return Object.fromEntries(Object.entries(value!).map(([key, each]) => [key, asJson(each)]));
  }

  it("writes the bytes that Protobuf-ES writes, and reads the value back", async () => {
    await fc.assert(
      fc.property(fc.array(fields, { maxLength: 6 }), (chosen) => {
        const body = chosen.map(({ type }, at) => `${type} f${at} = ${3 + 9 ** (5 - at)};`);
        const schema = parse(
          "PROTOBUF",
          `syntax = "proto3"; enum E { A = 0; B = 1; }
          message M { ${body.join(" ")} M one = 1; repeated M many = 2; }`,
        );
        const proto = Buffer.from(schema.describe().serialized!, "base64");
        const file = [fromBinary(FileDescriptorProtoSchema, proto)];
        const type = createFileRegistry(create(FileDescriptorSetSchema, { file })).getMessage("M")!;
        const own = Object.fromEntries(chosen.map(({ value }, at) => [`f${at}`, value]));
        const inner = { ...own, many: [] };
        const value = { ...own, one: inner, many: [inner, inner] };
        const bytes = Buffer.of(0, ...toBinary(type, fromJson(type, asJson(value) as never)));
        expect(schema.encode(value)).toEqual(bytes);
        expect(schema.encodeJson(JSON.stringify(asJson(value)))).toEqual(bytes);
        expect(schema.decode(bytes)).toStrictEqual(value);
      }),
      RUNS,
    );
  });

  it("follows each record's own message indexes", () => {
    const schema = parse(
      "PROTOBUF",
      "message A { optional bool a = 1; } message B { optional bool b = 1; }",
    );
    for (const key of ["a", "b", "b", "a"]) {
      const bytes = schema.encode({ [key]: true }, { messageName: key.toUpperCase() });
      expect(schema.decode(bytes)).toEqual({ [key]: true });
    }
  });
});

describe("Avro", () => {
  it("writes every long as avsc does with bigints", async () => {
    const theirs = avsc.types.LongType.__with({
      fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
      toBuffer: (long: bigint) => Buffer.from(BigInt64Array.of(long).buffer),
      fromJSON: BigInt,
      toJSON: Number,
      isValid: () => true,
      compare: () => 0,
    });
    const ours = parse("AVRO", "long");
    await fc.assert(
      fc.property(integers(64, true), (long) => {
        const bytes = theirs.toBuffer(BigInt(long));
        expect(ours.encode(long)).toEqual(bytes);
        expect(ours.decode(bytes)).toBe(long);
      }),
      { ...RUNS, numRuns: 2_000 },
    );
  });

  it("reads an array of several blocks, with and without their sizes", () => {
    const schema = parse("AVRO", { type: "array", items: "int" });
    expect(schema.decode(Buffer.of(2, 2, 3, 4, 4, 6, 0))).toEqual([1, 2, 3]);
  });

  it("runs no code from the names of a stored schema", () => {
    const names = ['"', "'", "`", "*/", "\n", "\\", "]"].map(
      (end) => `${end};globalThis.injected=1;//`,
    );
    const schema = record(...names.map((name) => ({ name, type: "string" })));
    const value = Object.fromEntries(names.map((name) => [name, name]));
    expect(schema.decode(schema.encode(value))).toStrictEqual(value);
    expect("injected" in globalThis).toBe(false);
  });

  it("gives each record its own copy of a reader's default, with all its digits", () => {
    const writer = record();
    const reader = record({ name: "a", type: { type: "array", items: "float" }, default: [0.1] });
    const read = () => writer.decode(Buffer.of(), { reader }) as { a: number[] };
    read().a.push(1);
    expect(read()).toEqual({ a: [0.1] });
  });

  it("does not count the items of a reader's default against the record's size", () => {
    const listOf = (...fields: object[]) =>
      parse("AVRO", { type: "array", items: { type: "record", name: "R", fields } });
    const writer = listOf();
    const type = { type: "array", items: "int" };
    const reader = listOf({ name: "a", type, default: Array(100).fill(1) });
    expect(writer.decode(writer.encode(Array(2_000).fill({})), { reader })).toHaveLength(2_000);
  });

  it("reads one field for two of the reader's", () => {
    const writer = record({ name: "a", type: "int" }, { name: "z", type: "string" });
    const reader = record(
      { name: "b", aliases: ["a"], type: "double" },
      { name: "a", type: "int" },
    );
    expect(writer.decode(writer.encode({ a: 3, z: "" }), { reader })).toEqual({ b: 3, a: 3 });
  });
});

describe("JSON Schema", () => {
  const closed = parse("JSON", {
    properties: { a: { type: "string" } },
    required: ["a"],
    additionalProperties: false,
  });

  it("validates what it writes, and not what else the value has", () => {
    const text = (value: object) => Buffer.from(closed.encode(value)).toString();
    expect(text({ a: new Date(0), b: undefined, c() {} })).toBe('{"a":"1970-01-01T00:00:00.000Z"}');
    class Getter {
      get a(): string {
        return "";
      }
    }
    const hidden = Object.defineProperty({}, "a", { value: "" });
    for (const value of [
      hidden,
      new Getter(),
      Object.create({ a: "" }),
      { a: "", toJSON: () => ({}) },
    ])
      expect(() => text(value)).toThrow("the required property a is missing");
    expect(() => parse("JSON", { required: ["toString"] }).encode({})).toThrow("is missing");
  });

  it("refuses invalid UTF-8, and takes a byte order mark", () => {
    expect(() => closed.decode(Buffer.of(34, 0xe9, 34))).toThrow(/not valid/);
    expect(closed.decode(Buffer.from('\ufeff"\ufffd"'))).toBe("\ufffd");
  });
});

describe.each([
  ["Avro", record({ name: "text", type: "string" })],
  ["Protobuf", parse("PROTOBUF", 'syntax = "proto3"; message M { string text = 1; }')],
  ["JSON Schema", parse("JSON", {})],
])("the bytes of %s", (_, schema) => {
  it("survive later values of any size, and a failure", () => {
    const values = [1, 60, 5_000, 3_000_000, 2].map((size) => ({ text: "é".repeat(size) }));
    const records = values.map((value) => {
      expect(() => schema.encode({ text: new Set() })).toThrow("text: expected");
      return schema.encode(value, {}, 5);
    });
    expect(records.map((bytes) => schema.decode(bytes, {}, 5))).toEqual(values);
  });

  it("survive a getter that encodes another value", () => {
    const value = {
      get text() {
        return String(schema.encode({ text: "inner" }, {}, 0).length > 0);
      },
    };
    expect(schema.decode(schema.encode(value))).toEqual({ text: "true" });
  });
});

it("Avro writes half of a surrogate pair as the replacement character", () => {
  const schema = parse("AVRO", { type: "map", values: "string" });
  expect(schema.encode({ "\ud83d": "a\ud83d" })).toEqual(schema.encode({ "\ufffd": "a\ufffd" }));
});
