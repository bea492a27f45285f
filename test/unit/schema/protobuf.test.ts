import { toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema, file_google_protobuf_type } from "@bufbuild/protobuf/wkt";
import protobufjs from "protobufjs";
import { describe, expect, it } from "vitest";
import { canRead, parseSchema } from "../../../src/schema/formats.ts";
import { frame, frameInHeader, unframe } from "../../../src/schema/framing.ts";

const proto = (schema: string, references: Record<string, string> = {}) =>
  parseSchema({
    type: "PROTOBUF",
    schema,
    references: Object.entries(references).map(([name, each]) => ({ name, schema: each })),
  });
const proto3 = (body: string, references = {}) => proto(`syntax = "proto3"; ${body}`, references);

const ORDER = `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "google/type/money.proto";
import "confluent/meta.proto";

option java_package = "com.shop";

message Order {
  reserved 9 to 11;
  reserved "old";

  int64 order_id = 1 [(confluent.field_meta) = { params: { key: "a", value: "b" }, tags: "PII" }];
  map<string, Line> lines = 2;
  optional bytes note = 3 [(unknown.option) = 1];
  google.protobuf.Timestamp at = 4;
  State state = 7;

  oneof payment {
    google.type.Money cash = 5;
    string card = 6;
  }

  message Line {
    repeated sint32 counts = 1 [packed = false];
  }
}
enum State {
  NEW = 0;
  PAID = 1;
}

service Shop {
  rpc Place (stream Order) returns (Order.Line);
}
`;

describe("parsing Protobuf", () => {
  it("prints what it read", () => {
    expect(proto(`// A comment.\n${ORDER.replaceAll("\n", "  ")}`).describe().text).toBe(ORDER);
  });

  it.each([
    ORDER,
    'message A { required string a = 1 [default = "x\\"\\n"]; optional bytes b = 2 [default = "\\377"]; extensions 5 to max; } extend A { optional int32 c = 5; }',
    'edition = "2023"; message A { int32 a = 1 [features.field_presence = IMPLICIT, json_name = "b"]; }',
    Buffer.from(toBinary(FileDescriptorProtoSchema, file_google_protobuf_type.proto)).toString(
      "base64",
    ),
  ])("gives one key to the text and the descriptor of schema %#", (source) => {
    const { key, normalized, normalizedKey, serialized, text } = proto(source).describe();
    expect(proto(serialized!).describe().key).toBe(key);
    expect(proto(text).describe().key).toBe(key);
    expect(proto(normalized).describe().normalizedKey).toBe(normalizedKey);
  });

  it("imports the built-in files", () => {
    const names =
      "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month phone_number postal_address quaternion timeofday";
    const imports = names.split(" ").map((name) => `import "google/type/${name}.proto";`);
    const schema = proto3(
      `${imports.join("")} import "confluent/type/decimal.proto"; message A { confluent.type.Decimal d = 1; }`,
    );
    expect(schema.describe().name).toBe("A");
  });

  it.each([
    ["message A {\n int32 a 1; }", /^line 2: expected "="/],
    ["message A { B b = 1; }", /^A\.b: the type B is not defined/],
    ["message A { int32 a = 1; int32 b = 1; }", /^A\.b: the number 1 is already used by a/],
    ['import "x.proto";', /"x.proto" is unknown/],
    ['import "a.proto";', /in the reference a.proto: .*circular/],
    ["message A {".repeat(300), /more than 200 levels/],
  ])("refuses bad schema %#", (body, message) => {
    expect(() => proto3(body, { "a.proto": 'import "a.proto";' }).describe()).toThrow(message);
  });
});

describe("Protobuf values", () => {
  const order = proto(ORDER);

  it("keeps every digit, and fills in defaults", () => {
    const value = {
      order_id: 2n ** 63n - 1n,
      lines: { a: { counts: [-1] } },
      note: Buffer.of(1),
      at: new Date(5),
    };
    const payload = order.encode(value);
    expect(order.decode(payload)).toEqual({ ...value, state: "NEW" });
    expect(order.encodeJson(order.decodeJson(payload))).toEqual(payload);
    expect(order.decodeJson(order.encodeJson('{"orderId":9223372036854775807}'))).toContain(
      "9223372036854775807",
    );
  });

  it("writes message indexes, and bytes that protobufjs reads", () => {
    const payload = order.encode({ counts: [1, -2] }, { messageName: "Order.Line" });
    expect([...payload.subarray(0, 3)]).toEqual([4, 0, 0]);
    const line = protobufjs.parse(ORDER).root.lookupType("Line");
    expect(line.decode(payload.subarray(3)).toJSON()).toEqual({ counts: [1, -2] });
    expect(unframe(frame(7, payload))).toEqual({ id: 7, payload });
    const guid = "00112233-4455-6677-8899-aabbccddeeff";
    const { data, header } = frameInHeader(guid, payload, "PROTOBUF");
    expect([header.length, unframe(data, header)]).toEqual([20, { guid, payload }]);
  });

  it("prints a float without the digits of a double", () => {
    const schema = proto3("message A { float f = 1; }");
    expect(schema.decodeJson(schema.encode({ f: 0.1 }))).toBe('{"f":0.1}');
  });

  it("says what does not fit", () => {
    expect(() => order.encode({ card: 1 })).toThrow(/shop\.Order\.card/);
    expect(() => order.encode({ cart: "" })).toThrow(/"cart" is unknown/);
    expect(() => order.decode(Uint8Array.of(2, 8))).toThrow(/no message at the indexes 4/);
  });

  it("treats JavaScript's special names as any other", () => {
    const schema = proto3("message constructor { string toString = 1; string constructor = 2; }");
    const json = '{"toString":"a","constructor":"b"}';
    expect(schema.decodeJson(schema.encodeJson(json))).toBe(json);
  });
});

describe("Protobuf compatibility", () => {
  it.each([
    ["int32 a = 1;", "uint64 b = 1; string c = 2;", []],
    ["int32 a = 1;", "sint32 a = 1;", ["FIELD_TYPE_CHANGED"]],
    ["map<string, int32> a = 1;", "map<string, string> a = 1;", ["FIELD_TYPE_CHANGED"]],
    ["repeated int32 a = 1;", "int32 a = 1;", ["FIELD_NUMERIC_LABEL_CHANGED"]],
    ["repeated string a = 1;", "bytes a = 1;", []],
    ["message B {}", "", ["MESSAGE_REMOVED"]],
    ["int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", []],
    [
      "int32 a = 1; int32 b = 2;",
      "oneof o { int32 a = 1; int32 b = 2; }",
      ["MULTIPLE_FIELDS_MOVED_TO_ONEOF"],
    ],
    ["oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", ["ONEOF_FIELD_REMOVED"]],
  ])("from { %s } to { %s }", (old, next, rules) => {
    const differences = canRead(proto3(`message A { ${next} }`), proto3(`message A { ${old} }`));
    expect(differences.map(({ rule }) => rule)).toEqual(rules);
  });

  it("compares the messages of references", () => {
    const using = (type: string) =>
      proto3('import "b"; message A { B b = 1; }', { b: `message B { optional ${type} n = 1; }` });
    expect(canRead(using("string"), using("int32"))).toMatchObject([{ path: "B.n" }]);
  });
});
