import { fromBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import { describe, expect, it } from "vitest";
import { canRead, parseSchema } from "../../../src/schema/formats.ts";

const RULES = `package rules;
  import "google/protobuf/any.proto";
  import "google/protobuf/descriptor.proto";
  import "google/protobuf/duration.proto";
  import "google/protobuf/wrappers.proto";
  message Rule {
    optional google.protobuf.Duration longest = 1;
    optional google.protobuf.Int32Value most = 2;
    optional google.protobuf.Any any = 3;
    optional string text = 4;
    optional bytes bytes = 5;
    repeated float floats = 6;
    optional bool flag = 7;
    optional Level level = 8;
    optional string note = 9 [retention = RETENTION_SOURCE];
    extensions 100 to 199;
  }
  enum Level { LOW = 1; HIGH = 2; }
  extend Rule { optional int64 more = 100; }
  extend google.protobuf.FieldOptions { optional Rule check = 50100; }`;

const proto = (schema: string, references: Record<string, string> = { "rules.proto": RULES }) =>
  parseSchema({
    type: "PROTOBUF",
    schema,
    references: Object.entries(references).map(([name, each]) => ({ name, schema: each })),
  });

/** Every form of a schema must parse to the same schema. */
function described(schema: string) {
  const description = proto(schema).describe();
  const { key, normalized, normalizedKey, serialized, text } = description;
  expect([text, serialized!].map((each) => proto(each).describe().key)).toEqual([key, key]);
  expect(proto(normalized).describe().normalizedKey).toBe(normalizedKey);
  return description;
}

const descriptorOf = (schema: string) =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(described(schema).serialized!, "base64"));

describe("positions of Protobuf messages", () => {
  const entry = (name: string) =>
    `message ${name}Entry { option map_entry = true; string key = 1; string value = 2; }`;
  const generated = (fields = "") => `syntax = "proto3"; message Shop {
    repeated LabelsEntry labels = 1; repeated TagsEntry tags = 2; ${fields}
    ${entry("Labels")} message Opened { string by = 1; } message Closed { string reason = 1; }
    ${entry("Tags")} }`;
  const written = (fields = "") => `syntax = "proto3"; message Shop {
    map<string, string> labels = 1; map<string, string> tags = 2; ${fields}
    message Opened { string by = 1; } message Closed { string reason = 1; } }`;
  const opened = (schema: string) => [
    ...proto(schema).encode({ by: "a" }, { messageName: "Opened" }).subarray(0, 3),
  ];

  it.each([
    ["with entry types", generated(), 1],
    ["with map<K, V>", written(), 0],
  ])("are the same in every form of a text %s", (_, schema, index) => {
    const { normalized, serialized, text } = described(schema);
    for (const form of [schema, text, normalized, serialized!]) {
      expect(opened(form)).toEqual([4, 0, index * 2]);
      expect(proto(form).decode(Uint8Array.of(4, 0, index * 2 + 2, 10, 1, 97))).toEqual({
        reason: "a",
      });
    }
  });

  it("prints an entry type only if a message follows it", () => {
    const { text } = described(generated());
    expect(text.match(/message \w+|map</g)).toEqual([
      "message Shop",
      "map<",
      "message LabelsEntry",
      "message Opened",
      "message Closed",
    ]);
    expect(proto(text).decode(proto(text).encode({ labels: { a: "b" } }))).toEqual({
      labels: { a: "b" },
      tags: {},
    });
    expect(() => proto(text).decode(Uint8Array.of(4, 0, 0))).toThrow(/no message at the indexes/);
  });

  it("tells the two texts apart, and finds them compatible", () => {
    const [a, b] = [described(generated()), described(written())];
    for (const key of ["key", "normalizedKey", "meaningKey"] as const)
      expect(a[key]).not.toBe(b[key]);
    expect([a.withoutMapEntries, b.withoutMapEntries]).toEqual([b.normalized, undefined]);
    expect(canRead(proto(a.text), proto(b.text))).toEqual([]);
    expect(canRead(proto(b.text), proto(a.text))).toEqual([]);
  });

  it("lets a lookup match if the moved messages are only parts of others", () => {
    const fields = "Opened opened = 3; repeated Closed closed = 4;";
    const [a, b] = [described(generated(fields)), described(written(fields))];
    expect([a.meaningKey === b.meaningKey, a.key === b.key]).toEqual([true, false]);
  });

  it("counts a group where it is defined", () => {
    const schema = `message M {
      message A {} repeated group B = 9 { optional int32 x = 1; } message C {}
      oneof o { group E = 5 {} group D = 4 {} } extend M { optional group F = 100 {} } message G {}
      optional int32 last = 1; extensions 100; }`;
    for (const form of [schema, described(schema).normalized]) {
      const names = descriptorOf(form).messageType[0]!.nestedType.map(({ name }) => name);
      expect(names.join("")).toBe("ABCEDFG");
    }
  });

  it("takes the messages of the only public import", () => {
    const schema = proto('import public "a";', { a: "message A { optional int32 n = 1; }" });
    expect(schema.decode(Uint8Array.of(0, 8, 1))).toEqual({ n: 1 });
  });
});

describe("Protobuf options", () => {
  const withOption = (option: string) =>
    `import "rules.proto"; message Job { optional int64 wait = 1 [${option}]; }`;

  it.each([
    ["(rules.check).longest.seconds = 30", "{ longest: { seconds: 30 } }"],
    ["(.rules.check) = { longest < seconds: 0x1e >; }", "{ longest: { seconds: 30 } }"],
    ['(rules.check) = { longest: "30s", most: 0 }', "{ longest: { seconds: 30 }, most: {  } }"],
    [
      "(rules.check).(rules.more) = - 5, (rules.check).flag = true",
      "{ flag: true, [rules.more]: -5 }",
    ],
    ["(rules.check) = { flag: t level: 2 }", "{ flag: true, level: HIGH }"],
    [
      "(rules.check) = { floats: [.1, -inf, 1E30, -0] }",
      "{ floats: 0.1, floats: -inf, floats: 1e+30, floats: -0.0 }",
    ],
    [
      String.raw`(rules.check).text = "\303" '\251\u00e9\U0001F600\ud83d\ude00'`,
      '{ text: "éé😀😀" }',
    ],
    [String.raw`(rules.check).bytes = "\xff\303\251"`, String.raw`{ bytes: "\377é" }`],
    [
      "(rules.check).any = { [x.com/rules.Rule] { flag: true } }",
      String.raw`{ any: { type_url: "x.com/rules.Rule", value: "8\001" } }`,
    ],
  ])("reads %s", (option, printed) => {
    expect(described(withOption(option)).text).toContain(`[(rules.check) = ${printed}]`);
  });

  it.each([
    ["(rules.check).shortest = 1", /line 1: .*rules.Rule has no field shortest/],
    ["(rules.check).longest.nanos = 3000000000", /expected an integer from -2147483648/],
    ["(rules.check).level = 3", /expected one of LOW, HIGH/],
    ["(rules.check) = 1", /Rule takes \{ fields \}/],
  ])("refuses %s", (option, message) => {
    expect(() => proto(withOption(option))).toThrow(message);
  });

  it("finds an option that the enclosing message defines", () => {
    const { text } = described(`package p; import "google/protobuf/descriptor.proto"; message M {
      extend google.protobuf.FieldOptions { optional int32 size = 50000; }
      optional int32 a = 1 [(size) = 010]; }`);
    expect(text).toContain("[(p.M.size) = 8]");
  });

  it("ignores in a lookup what generated code does not keep", () => {
    const [a, b] = ['{ flag: true, note: "x" }', "{ flag: true }"].map((value) =>
      described(withOption(`(rules.check) = ${value}`)),
    );
    expect([a!.meaningKey === b!.meaningKey, a!.key === b!.key]).toEqual([true, false]);
  });

  it.each([
    ["double", "1.0", "1e0"],
    ["double", "0x10", "16."],
    ["float", "0.100000001", ".1"],
    ["double", "-inf", "-Infinity"],
    ["int32", "-0x10", "-020"],
    ["bytes", '"é"', String.raw`"\303\251"`],
  ])("has one key for the %s defaults %s and %s", (type, ...spellings) => {
    const [a, b] = spellings.map(
      (value) => described(`message M { optional ${type} a = 1 [default = ${value}]; }`).key,
    );
    expect(a).toBe(b);
  });
});

describe("Protobuf's grammar", () => {
  it.each([
    ['edition = "2023"; message M { reserved old; }', "reserved old;"],
    [
      'edition = "2023"; import "google/protobuf/java_features.proto"; option features.(pb.java).legacy_closed_enum = true;',
      "option features = { [pb.java]: { legacy_closed_enum: true } };",
    ],
    [
      'edition = "2024"; export message M { local enum E { A = 0; } }',
      "export message M {\n  local enum",
    ],
    ['edition = "2024"; import option "absent.proto";', 'import option "absent.proto";'],
    ['syntax = "proto3"; message map {} message M { map a = 1; }', "map a = 1;"],
    [
      'syntax = "proto3"; message export {} message M { export message = 1; }',
      "export message = 1;",
    ],
    [
      "\ufeffpackage a.b;\r\nmessage M { optional/**/a . b\r\n.M m = 1// c\r\n; }",
      "optional a.b.M m = 1;",
    ],
    ["enum E { A = - 1; reserved 5 to max; }", "reserved 5 to max;"],
    [
      "message M { option message_set_wire_format = true; extensions 4 to max; }",
      "4 to 2147483646",
    ],
  ])("accepts %j", (schema, printed) => {
    expect(described(schema).text).toContain(printed);
  });

  it.each([
    ["message M {}\n/* open", /^line 2: the comment has no end/],
    ['option a = "open;', /^line 1: the string has no end/],
    ['syntax = "proto3"; message M { group G = 1 {} }', /only proto2 has groups/],
    ["option a 1;", /expected "="/],
  ])("refuses %j", (schema, message) => {
    expect(() => proto(schema)).toThrow(message);
  });

  it("names the oneof of an optional field as protoc does", () => {
    const [message] = descriptorOf(
      'syntax = "proto3"; message M { optional int32 _a = 1; optional int32 b = 2; }',
    ).messageType;
    expect(message!.oneofDecl.map(({ name }) => name)).toEqual(["X_a", "_b"]);
  });

  it("prefers an imported type to one that is only loaded", () => {
    const schema = proto('package a.b; import "near"; message M { optional T t = 1; }', {
      near: 'package a; import "far"; message T { optional int32 near = 1; }',
      far: "package a.b; message T { optional int32 far = 1; }",
    });
    expect(schema.decode(Uint8Array.of(0, 10, 2, 8, 1))).toEqual({ t: { near: 1 } });
  });

  it.each([
    ["features.field_presence = LEGACY_REQUIRED", "REQUIRED_FIELD_ADDED"],
    ["features.message_encoding = DELIMITED", "FIELD_TYPE_CHANGED"],
  ])("compares the feature %s", (feature, rule) => {
    const schema = (options: string) =>
      proto(`edition = "2023"; message M { M m = 1 ${options}; }`);
    expect(canRead(schema(`[${feature}]`), schema(""))).toMatchObject([{ rule }]);
  });
});
