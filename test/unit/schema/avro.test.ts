import avsc from "avsc";
import { describe, expect, it } from "vitest";
import { SCHEMA_LIMITS } from "../../../src/core/model/schema-limits.ts";
import { canRead, parseSchema } from "../../../src/schema/formats.ts";

const avro = (schema: unknown, references: Record<string, unknown> = {}) =>
  parseSchema({
    type: "AVRO",
    schema: typeof schema === "string" ? schema : JSON.stringify(schema),
    references: Object.entries(references).map(([name, each]) => ({
      name,
      schema: JSON.stringify(each),
    })),
  });
const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
const field = (name: string, type: unknown, rest = {}) => ({ name, type, ...rest });

describe("parsing Avro", () => {
  it("prints attributes in Java's order, and keeps the digits of a default", () => {
    const { name, text } = avro(`{"z": 1, "fields": [
      {"default": 9223372036854775807, "type": {"type": "long"}, "name": "id", "order": "ascending"},
      {"name": "next", "type": ["null", "shop.Order"]}], "name": "shop.Order", "type": "record"}`).describe();
    expect(name).toBe("shop.Order");
    expect(text).toBe(
      '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long","default":9223372036854775807},{"name":"next","type":["null","Order"]}],"z":1}',
    );
  });

  it("gives one key to two spellings, and another to a changed doc", () => {
    const key = (rest: object) => avro({ ...record("A"), ...rest }).describe().key;
    expect(key({ x: 1, y: 2 })).toBe(key({ y: 2, x: 1 }));
    expect(key({ doc: "a" })).not.toBe(key({ doc: "b" }));
  });

  it("resolves references in any order, and prints them by name", () => {
    const schema = avro(["A"], {
      A: record("A", field("b", "B")),
      B: record("B", field("n", "int")),
    });
    expect(schema.describe().text).toBe('["A"]');
    expect(schema.decodeJson(schema.encodeJson('{"b":{"n":1}}'))).toBe('{"b":{"n":1}}');
  });

  it.each([
    ['{\n"type": }', /line 2, column 9/],
    [record("A", field("b", "strng")), /^A\.b: the type "strng" is not defined/],
    [record("A", field("b", "int"), field("b", "int")), /^A\.b: .*two fields/],
    [record("A", field("b", "int", { default: "1" })), /^A\.b: the default does not fit/],
    [record("A", field("b", ["int", "int"])), /contains int twice/],
    [record("A", field("x;process.exit()", "int")), /use letters, digits and _/],
    [record("a'];process.exit();//.A"), /namespace/],
    ["[".repeat(SCHEMA_LIMITS.schemaDepth + 1), /more than 200 levels/],
    [" ".repeat(SCHEMA_LIMITS.schemaBytes + 1), /the limit is 1048576/],
  ])("refuses bad schema %#", (schema, message) => {
    expect(() => avro(schema).describe()).toThrow(message);
  });

  it("refuses references that need each other", () => {
    const references = { A: record("A", field("b", "B")), B: record("B", field("a", "A")) };
    expect(() => avro('"A"', references)).toThrow(/in the reference A: A\.b/);
  });
});

describe("Avro values", () => {
  const money = { type: "bytes", logicalType: "decimal", precision: 30, scale: 2 };
  const order = avro(
    record(
      "Order",
      field("id", "long"),
      field(
        "lines",
        { type: "array", items: record("Line", field("price", money)) },
        { default: [] },
      ),
      field("at", ["null", { type: "long", logicalType: "timestamp-micros" }]),
    ),
  );

  it("keeps every digit", () => {
    const json =
      '{"id":9223372036854775807,"lines":[{"price":-12345678901234567890.10}],"at":null}';
    expect(order.decodeJson(order.encodeJson(json))).toBe(json);
    expect(order.decode(order.encodeJson(json))).toEqual({
      id: 2n ** 63n - 1n,
      lines: [{ price: "-12345678901234567890.10" }],
      at: null,
    });
  });

  it("fills in defaults, and takes a Date for a timestamp", () => {
    expect(order.decode(order.encode({ id: 1, at: new Date(5) }))).toEqual({
      id: 1,
      lines: [],
      at: 5000,
    });
  });

  it.each([
    [{}, "id: the field is missing"],
    [{ id: 2 ** 60 }, "id: expected a long"],
    [{ id: 1, lines: [{ price: 1 }, { price: "0.001" }] }, "lines[1].price: expected a decimal"],
    [{ id: 1, idd: 2 }, "idd: Order has no such field"],
  ])("names the field that does not fit in %j", (value, message) => {
    expect(() => order.encode(value)).toThrow(message);
  });

  it("wraps a union's value only if the bare value would select another branch", () => {
    const union = avro([
      "null",
      "int",
      "long",
      record("A", field("a", "int")),
      { type: "map", values: "int" },
    ]);
    for (const json of ["null", "1", '{"long":1}', '{"a":1}', '{"map":{"a":1}}', '{"b":1}']) {
      expect(union.decodeJson(union.encodeJson(json))).toBe(json);
    }
  });

  it("treats JavaScript's special names as any other", () => {
    const names = [
      "__proto__",
      "constructor",
      "toString",
      "return",
      "this",
      "isLosslessNumber",
      "toJSON",
    ];
    const map = { type: "map", values: "int" };
    const schema = avro(["null", record("function", ...names.map((name) => field(name, map)))]);
    const json = `{${names.map((name) => `"${name}":{"__proto__":1}`).join(",")}}`;
    expect(schema.decodeJson(schema.encodeJson(json))).toBe(json);
    expect(JSON.stringify(schema.decode(schema.encode(JSON.parse(json))))).toBe(json);
  });

  it("refuses truncated data, trailing data and an impossible count", () => {
    const bytes = order.encode({ id: 1 });
    expect(() => order.decode(bytes.subarray(0, 1))).toThrow(/ends before/);
    expect(() => order.decode(Buffer.concat([bytes, bytes]))).toThrow(/3 bytes are left/);
    const count = avsc.Type.forSchema("long").toBuffer(2 ** 40);
    expect(() => avro({ type: "array", items: "null" }).decode(count)).toThrow(/more items/);
  });
});

describe("Avro compatibility", () => {
  const color = (...symbols: string[]) => ({ type: "enum", name: "Color", symbols });
  const decimal = (scale: number) => ({
    type: "bytes",
    logicalType: "decimal",
    precision: 9,
    scale,
  });

  it("reports every difference with its path", () => {
    const old = record(
      "A",
      field("n", "long"),
      field("c", color("R", "G")),
      field("u", ["null", "string"]),
      field("d", decimal(1)),
    );
    const next = record(
      "B",
      field("n", "int"),
      field("c", color("R")),
      field("u", ["null"]),
      field("d", decimal(2)),
      field("x", "int"),
    );
    expect(canRead(avro(next), avro(old)).map(({ path, rule }) => `${path} ${rule}`)).toEqual([
      "B NAME_MISMATCH",
      "B.n TYPE_MISMATCH",
      "B.c MISSING_ENUM_SYMBOLS",
      "B.u MISSING_UNION_BRANCH",
      "B.d DECIMAL_SCALE_MISMATCH",
      "B.x READER_FIELD_MISSING_DEFAULT_VALUE",
    ]);
  });

  it("follows aliases and recursive types", () => {
    const old = record("A", field("next", ["null", "A"]));
    const next = {
      ...record("B", field("tail", ["null", "B"], { aliases: ["next"] })),
      aliases: ["A"],
    };
    expect(canRead(avro(next), avro(old))).toEqual([]);
  });

  it("decodes with a reader's defaults, aliases and promotions", () => {
    const writer = avro(
      record("A", field("gone", "string"), field("n", "int"), field("c", color("R", "G"))),
    );
    const reader = avro(
      record(
        "A",
        field("c", { ...color("B", "R"), default: "B" }),
        field("count", ["null", "long"], { aliases: ["n"] }),
        field("added", "string", { default: "x" }),
      ),
    );
    const payload = writer.encode({ gone: "", n: 0, c: "G" });
    expect(writer.decode(payload, { reader })).toEqual({ c: "B", count: 0, added: "x" });
    const strict = avro(record("A", field("c", color("R"))));
    expect(() => writer.decode(payload, { reader: strict })).toThrow(/^c: expected one of R/);
  });

  it("words the remedy for the schema that can still change", () => {
    const [reader, writer] = [avro(record("A", field("x", "int"))), avro(record("A"))];
    expect(canRead(reader, writer)[0]?.remedy).toMatch(/^Give the field/);
    expect(canRead(reader, writer, { newer: "writer" })[0]?.remedy).toMatch(/^Keep the field/);
  });
});
