import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { parseSchema } from "../../../src/schema/formats.ts";

const IMPORTS = ["any", "duration", "field_mask", "struct", "timestamp", "wrappers"]
  .map((name) => `import "google/protobuf/${name}.proto";`)
  .join("");

/** A message whose field `v` has the number 1. */
const schemaOf = (field: string, syntax = "proto3") =>
  parseSchema({
    type: "PROTOBUF",
    schema: `syntax = "${syntax}"; package google.protobuf.test; ${IMPORTS}
      message M { ${field} } message Paid { optional int64 cents = 1; }`,
  });

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const nested = (number: number, ...parts: (Buffer | string)[]) => {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.of(number * 8 + 2, bytes.length), bytes]);
};
const MINUS_ONE = "ff ff ff ff ff ff ff ff ff 01";
const NAN = hex("11 00 00 00 00 00 00 f8 7f");
const PAID = "x/google.protobuf.test.Paid";

/** Decodes, and checks that both forms of the value encode to the same bytes again. */
function roundTrip(schema: ReturnType<typeof schemaOf>, bytes: Buffer): Record<string, unknown> {
  const payload = Buffer.concat([Buffer.of(0), bytes]);
  const value = schema.decode(payload);
  expect(schema.encode(value)).toEqual(payload);
  expect(schema.encodeJson(schema.decodeJson(payload))).toEqual(payload);
  return value as Record<string, unknown>;
}

describe("Protobuf's well-known types", () => {
  it.each<[string, (Buffer | string)[], unknown]>([
    ["Any", [], {}],
    ["Any", [nested(1, PAID), nested(2, hex("08 07"))], { "@type": PAID, cents: "7" }],
    ["Any", [nested(1, PAID), nested(2, hex("10 07"))], { "@type": PAID }],
    ["Any", [nested(1, PAID), nested(2, hex("08"))], { type_url: PAID, value: hex("08") }],
    [
      "Any",
      [nested(1, "x/Other"), nested(2, hex("08 07"))],
      { type_url: "x/Other", value: hex("08 07") },
    ],
    ["Any", [nested(2, hex("01"))], { type_url: "", value: hex("01") }],
    [
      "Any",
      [nested(1, "x/google.protobuf.Duration"), nested(2, hex("08 07"))],
      { "@type": "x/google.protobuf.Duration", value: "7s" },
    ],
    ["Timestamp", [hex("08 01 10 c1 84 3d")], new Date(1001)],
    ["Timestamp", [hex(`08 ${MINUS_ONE} 10 01`)], new Date(-1000)],
    ["Timestamp", [hex("08 80 80 80 80 80 80 80 80 40")], { seconds: 2n ** 62n, nanos: 0 }],
    ["Timestamp", [hex(`10 ${MINUS_ONE}`)], { seconds: 0, nanos: -1 }],
    ["Duration", [hex(`10 ${MINUS_ONE}`)], "-0.000000001s"],
    ["Duration", [hex(`08 01 10 ${MINUS_ONE}`)], { seconds: 1, nanos: -1 }],
    ["Duration", [hex("10 80 94 eb dc 03")], { seconds: 0, nanos: 1e9 }],
    ["FieldMask", [nested(1, "a.b_c"), nested(1, "d")], "a.bC,d"],
    ["FieldMask", [nested(1, "line_1"), nested(1, "userId")], { paths: ["line_1", "userId"] }],
    ["FieldMask", [nested(1, "a,b")], { paths: ["a,b"] }],
    ["FieldMask", [nested(1, "")], { paths: [""] }],
    ["Value", [NAN], Number.NaN],
    ["Value", [nested(3, "NaN")], "NaN"],
    ["Value", [hex("08 00")], null],
    ["Value", [], { $value: {} }],
    [
      "Value",
      [nested(5, nested(1, nested(1, "$value"), nested(2, nested(5))))],
      { $value: { struct_value: { $value: {} } } },
    ],
    ["Struct", [nested(1, nested(1, "__proto__"), nested(2, NAN))], { ["__proto__"]: Number.NaN }],
    ["ListValue", [nested(1, hex("11 00 00 00 00 00 00 00 80"))], [-0]],
    ["BoolValue", [], false],
    ["UInt64Value", [hex(`08 ${MINUS_ONE}`)], 2n ** 64n - 1n],
  ])("keeps the %s of case %#", (type, parts, expected) => {
    expect(roundTrip(schemaOf(`${type} v = 1;`), nested(1, ...parts))).toEqual({ v: expected });
  });

  it("drops a Date's nanoseconds once the Date is changed", () => {
    const schema = schemaOf("Timestamp v = 1;");
    const value = schema.decode(schema.encode({ v: "1970-01-01T00:00:00.001000001Z" }));
    (value as { v: Date }).v.setTime(2);
    expect(schema.decodeJson(schema.encode(value))).toBe('{"v":"1970-01-01T00:00:00.002Z"}');
  });
});

describe("Protobuf's binary format", () => {
  const ENUM = "enum E { A = 0; }";

  it.each<[string, string, string, unknown]>([
    ["proto3", "int32 v = 2;", "08 01 10 02 1b 08 01 1c", { v: 2 }],
    ["proto3", "string v = 1;", "08 01", { v: "" }],
    ["proto3", "int32 v = 1;", "0a 01 08", { v: 0 }],
    ["proto3", `${ENUM} E v = 1;`, "08 05", { v: 5 }],
    ["proto2", `${ENUM} required E v = 1;`, "08 05", {}],
    ["proto2", `${ENUM} repeated E v = 1;`, "08 05 08 00", { v: [5, "A"] }],
    ["proto2", `${ENUM} map<bool, E> v = 1;`, "0a 04 08 01 10 05", { v: { true: 5 } }],
    ["proto2", "optional string v = 1;", "0a 04 61 e9 c3 a9", { v: "a\udce9é" }],
    ["proto2", "optional int32 a_b = 1; optional int32 aB = 2;", "08 01 10 02", { a_b: 1, aB: 2 }],
    [
      "proto2",
      "repeated group V = 1 { optional M m = 2; }",
      "0b 12 00 0c",
      { v: [{ m: { v: [] } }] },
    ],
    [
      "proto2",
      "extensions 5; extend M { repeated sint64 x = 5; }",
      "28 01",
      { "[google.protobuf.test.M.x]": [-1] },
    ],
    ["proto3", "float v = 1;", "0d 00 00 00 80", { v: -0 }],
    ["proto3", "float v = 1;", "0d ff ff 7f 7f", { v: 3.4028234663852886e38 }],
  ])("keeps all of %s { %s } in %s", (syntax, field, bytes, expected) => {
    expect(roundTrip(schemaOf(field, syntax), hex(bytes))).toEqual(expected);
  });

  it("merges a message that occurs twice, and takes the last field of a oneof", () => {
    const schema = schemaOf("M v = 1; repeated int32 n = 2; oneof o { bool a = 3; bool b = 4; }");
    const bytes = [hex("00"), nested(1, hex("10 01 18 01")), nested(1, hex("12 01 02 20 01"))];
    expect(schema.decode(Buffer.concat(bytes))).toEqual({ v: { n: [1, 2], b: true }, n: [] });
  });

  it("lets a field override an unknown one of its number", () => {
    const schema = schemaOf("int32 v = 1;");
    expect(schema.decode(schema.encode({ v: 2, $unknown: hex("08 01") }))).toEqual({ v: 2 });
  });

  it("reads 400 levels, and refuses a value that contains itself", () => {
    const schema = schemaOf("M v = 1;");
    let value: { v?: object } = {};
    for (let depth = 0; depth < 400; depth++) value = { v: value };
    expect(schema.decode(schema.encode(value))).toEqual(value);
    value.v = value;
    expect(() => schema.encode(value)).toThrow(/nested too deeply/);
  });

  it.each([
    ["proto3", "M v = 1; int32 n = 2;", "0a 01 10 01", /end in the middle/],
    ["proto3", "string v = 1;", "0a 01 e9", /M\.v is not valid UTF-8/],
    ["proto2", "optional group V = 1 {}", "0b", /has no end/],
    ["proto2", "required int32 v = 1;", "", /required field .*M\.v is not set/],
  ])("refuses for %s { %s } the bytes %s", (syntax, field, bytes, message) => {
    expect(() => schemaOf(field, syntax).decode(hex(`00${bytes}`))).toThrow(message);
  });

  it.each<[string, unknown, RegExp]>([
    [
      "repeated uint32 v = 1;",
      [1, -1],
      /M\.v\[1\]: expected an integer from 0 to 4294967295, but got -1/,
    ],
    ["map<int32, bool> v = 1;", { 1: 1 }, /M\.v\["1"\]: expected true or false/],
    ["float v = 1;", 1e39, /fits a float/],
    ["string v = 1;", "\udce9", /lone surrogates/],
    ["Any v = 1;", { "@type": "x/Other" }, /type_url, value/],
    ["Duration v = 1;", "soon", /such as "1.5s"/],
    ["M v = 1; oneof o { bool a = 2; bool b = 3; }", { a: true, b: true }, /set twice, by a and b/],
    ["M v = 1;", { $unknown: hex("08") }, /v\.\$unknown: expected the bytes of encoded fields/],
  ])("refuses for { %s } the value %j", (field, v, message) => {
    expect(() => schemaOf(field).encode({ v })).toThrow(message);
  });

  it("encodes again whatever it decodes", async () => {
    const schema = schemaOf(
      "Value a = 1; Any b = 2; Timestamp c = 3; Duration d = 4; M e = 5; FieldMask f = 6; map<string, float> g = 7;",
    );
    const { message } = fc.letrec<{ message: Buffer }>((tie) => ({
      message: fc
        .array(
          fc.oneof(
            { maxDepth: 3 },
            fc.tuple(fc.nat(6), fc.nat(127)).map(([at, n]) => Buffer.of(at * 8 + 8, n)),
            fc.constant(NAN),
            fc.tuple(fc.nat(6), tie("message")).map(([at, each]) => nested(at + 1, each)),
          ),
          { maxLength: 3 },
        )
        .map((parts) => Buffer.concat(parts)),
    }));
    let decoded = 0;
    const check = (bytes: Buffer): void => {
      const payload = Buffer.concat([Buffer.of(0), bytes]);
      let json: string;
      try {
        json = schema.decodeJson(payload);
      } catch (thrown) {
        expect(thrown).toMatchObject({ kind: "UNDECODABLE" });
        return;
      }
      decoded++;
      expect(schema.decodeJson(schema.encodeJson(json))).toBe(json);
      expect(schema.decodeJson(schema.encode(schema.decode(payload)))).toBe(json);
    };
    await fc.assert(fc.property(message, check), { numRuns: 2000, seed: 39 });
    expect(decoded).toBeGreaterThan(1000);
  });
});
