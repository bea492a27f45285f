import avsc from "avsc";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { SchemaError, type SchemaType } from "../../src/core/model/schema-types.ts";
import { canRead, parseSchema } from "../../src/schema/formats.ts";

const parse = (type: SchemaType, schema: unknown) =>
  parseSchema({ type, schema: JSON.stringify(schema) });

/** A schema, and values that between them use every branch and symbol. */
interface Sampled {
  readonly schema: unknown;
  readonly kind: string;
  readonly values: readonly unknown[];
}

const SAMPLES = {
  null: null,
  boolean: true,
  int: -7,
  long: 2 ** 40,
  float: 1.5,
  double: 0.25,
  string: "é",
};

/** Types are named after their place, so that two schemas often have names in common. */
function avroType(name: string, depth: number): fc.Arbitrary<Sampled> {
  const primitives = Object.entries(SAMPLES).map(([kind, value]) => ({
    schema: kind,
    kind,
    values: [value],
  }));
  const enums = fc
    .tuple(fc.subarray(["A", "B", "C"], { minLength: 1 }), fc.boolean())
    .map(([symbols, hasDefault]) => ({
      schema: {
        type: "enum",
        name: `${name}E`,
        symbols,
        default: hasDefault ? symbols[0] : undefined,
      },
      kind: `${name}E`,
      values: symbols,
    }));
  const leaf = fc.oneof(fc.constantFrom<Sampled>(...primitives), enums);
  if (depth === 0) return leaf;
  const array = avroType(`${name}I`, depth - 1).map(({ schema, values }) => ({
    schema: { type: "array", items: schema },
    kind: "array",
    values: [values],
  }));
  const branch = fc.oneof(leaf, array, avroRecord(name, depth));
  const union = fc.uniqueArray(branch, {
    minLength: 1,
    maxLength: 3,
    selector: ({ kind }) => kind,
  });
  return fc.oneof(
    branch,
    union.map((branches) => ({
      schema: branches.map(({ schema }) => schema),
      kind: "union",
      values: branches.flatMap(({ kind, values }) =>
        values.map((value) => (value === null ? null : { [kind]: value })),
      ),
    })),
  );
}

function avroRecord(name: string, depth: number): fc.Arbitrary<Sampled> {
  const fields = ["a", "b"].map((field) =>
    fc
      .tuple(avroType(name + field, depth - 1), fc.boolean(), fc.boolean())
      .map(([type, present, hasDefault]) => {
        const fallback = hasDefault && typeof type.schema === "string" ? type.values[0] : undefined;
        return present ? [{ field, type, fallback }] : [];
      }),
  );
  return fc.tuple(...fields).map((lists) => {
    const all = lists.flat();
    const length = Math.max(1, ...all.map(({ type }) => type.values.length));
    return {
      schema: {
        type: "record",
        name,
        fields: all.map(({ fallback, field, type }) => ({
          name: field,
          type: type.schema,
          default: fallback,
        })),
      },
      kind: name,
      values: Array.from({ length }, (_, index) =>
        Object.fromEntries(
          all.map(({ field, type }) => [field, type.values[index % type.values.length]]),
        ),
      ),
    };
  });
}

const plainAvsc = (schema: unknown) =>
  avsc.Type.forSchema(JSON.parse(JSON.stringify(schema)), { wrapUnions: true });

function succeeds(work: () => unknown): boolean {
  try {
    work();
    return true;
  } catch {
    return false;
  }
}

describe("Avro", () => {
  it("writes the bytes that avsc writes, and reads them back", async () => {
    await fc.assert(
      fc.property(avroType("T", 3), ({ schema, values }) => {
        const ours = parse("AVRO", JSON.parse(parse("AVRO", schema).describe().text));
        for (const value of values) {
          const bytes = plainAvsc(schema).toBuffer(value);
          expect(ours.encode(value)).toEqual(bytes);
          expect(ours.encode(ours.decode(bytes))).toEqual(bytes);
          expect(ours.encodeJson(ours.decodeJson(bytes))).toEqual(bytes);
        }
      }),
    );
  });

  it("is compatible exactly when avsc can decode every value with the reader's schema", async () => {
    const verdicts = new Set<boolean>();
    await fc.assert(
      fc.property(avroType("T", 2), avroType("T", 2), (reader, writer) => {
        const [read, written] = [plainAvsc(reader.schema), plainAvsc(writer.schema)];
        const decodes = succeeds(() => {
          const resolver = read.createResolver(written);
          for (const value of writer.values) read.fromBuffer(written.toBuffer(value), resolver);
        });
        verdicts.add(decodes);
        const [ours, options] = [
          parse("AVRO", writer.schema),
          { reader: parse("AVRO", reader.schema) },
        ];
        expect(
          succeeds(() =>
            writer.values.map((value) => ours.decode(written.toBuffer(value), options)),
          ),
        ).toBe(decodes);
        expect(
          canRead(parse("AVRO", reader.schema), parse("AVRO", writer.schema)).length === 0,
        ).toBe(decodes);
      }),
      { numRuns: 500 },
    );
    expect(verdicts.size).toBe(2);
  });

  it("decodes any bytes or says why not", async () => {
    await fc.assert(
      fc.property(avroType("T", 3), fc.uint8Array(), ({ schema }, bytes) => {
        try {
          JSON.parse(parse("AVRO", schema).decodeJson(bytes));
        } catch (thrown) {
          expect(thrown).toBeInstanceOf(SchemaError);
        }
      }),
    );
  });
});

describe("JSON Schema", () => {
  const VALUES = [
    null,
    0,
    1,
    1.5,
    2,
    "",
    "ab",
    [],
    [1],
    ["ab", 1],
    {},
    { a: 1 },
    { a: "" },
    { b: 1.5 },
    { a: 2, b: "" },
  ];
  const { node } = fc.letrec((tie) => ({
    node: fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom<unknown>(
        ...[
          true,
          false,
          { enum: [1, "ab"] },
          { minimum: 1 },
          { exclusiveMinimum: 1 },
          { maxLength: 1 },
          { multipleOf: 2 },
        ],
        ...["integer", "number", "string", ["string", "null"]].map((type) => ({ type })),
      ),
      fc.record({ items: tie("node") }),
      fc.record({ anyOf: fc.tuple(tie("node"), tie("node")) }),
      fc.record({ allOf: fc.tuple(tie("node"), tie("node")) }),
      fc.record({ not: tie("node") }),
      fc.record(
        {
          properties: fc.record({ a: tie("node") }),
          additionalProperties: tie("node"),
          required: fc.constant(["a"]),
        },
        { requiredKeys: [] },
      ),
    ),
  }));

  it("is compatible only if the reader accepts what the writer accepts", async () => {
    await fc.assert(
      fc.property(node, node, (readerSchema, writerSchema) => {
        const [reader, writer] = [parse("JSON", readerSchema), parse("JSON", writerSchema)];
        expect(canRead(writer, parse("JSON", writerSchema))).toEqual([]);
        if (canRead(reader, writer).length > 0) return;
        const written = VALUES.filter((value) => succeeds(() => writer.encode(value)));
        expect(written.filter((value) => !succeeds(() => reader.encode(value)))).toEqual([]);
      }),
      { numRuns: 400 },
    );
  });
});

describe("Protobuf", () => {
  const fields = fc.array(
    fc.constantFrom<[string, unknown]>(
      ["sint64", -(2n ** 63n)],
      ["fixed64", 2n ** 64n - 1n],
      ["optional double", Number.NaN],
      ["repeated bytes", [Buffer.of(255)]],
      ["map<int32, E>", { 1: "B" }],
      ["Inner", { text: "é" }],
    ),
  );

  it("reads with the descriptor what it wrote with the text", async () => {
    await fc.assert(
      fc.property(fields, (chosen) => {
        const body = chosen.map(([type], index) => `${type} f_${index} = ${100 - index};`).join("");
        const schema = `syntax = "proto3"; package p; message M { ${body} message Inner { string text = 1; } } enum E { A = 0; B = 1; }`;
        const text = parseSchema({ type: "PROTOBUF", schema });
        const descriptor = parseSchema({ type: "PROTOBUF", schema: text.describe().serialized! });
        const value = Object.fromEntries(chosen.map(([, sample], index) => [`f_${index}`, sample]));
        expect(descriptor.describe().key).toBe(text.describe().key);
        expect(descriptor.decode(text.encode(value))).toEqual(value);
        expect(canRead(descriptor, text)).toEqual([]);
      }),
      { numRuns: 50 },
    );
  });
});
