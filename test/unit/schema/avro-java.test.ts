/** Where Avro's Java library and Confluent's clients go beyond the specification. */
import { describe, expect, it } from "vitest";
import { parseSchema } from "../../../src/schema/formats.ts";

const avro = (schema: string, ...references: string[]) =>
  parseSchema({
    type: "AVRO",
    schema,
    references: references.map((each, at) => ({ name: `r${at}`, schema: each })),
  });
const record = (name: string, ...types: string[]) =>
  `{"type":"record","name":"${name}","fields":[${types.map((type, at) => `{"name":"f${at}","type":${type}}`)}]}`;
const UNIT = '{"type":"enum","name":"Unit","symbols":["KG"]}';
const PLAIN = record("A", UNIT, '"Unit"');

describe("Java's syntax", () => {
  it.each([
    `// a "quote\r\n/* and // */${PLAIN}// end`,
    record("A", UNIT, UNIT),
    record("A", UNIT, UNIT.replace("{", '{"doc":"again",')),
    record("A", '"Unit"', UNIT),
    record("A", '{"type":"Unit"}', UNIT),
    record("A", `${UNIT},"doc":["a","b"]`, '"Unit"'),
  ])("is stored in the form that every parser reads: %s", (text) => {
    expect(avro(text).describe()).toMatchObject({ text: PLAIN, needsReprint: true });
  });

  it("leaves comment marks in strings alone", () => {
    const text = '{"type":"fixed","name":"F","doc":"\\"http://a /* b */\\\\","size":1}';
    expect(avro(text).describe()).toMatchObject({ text, needsReprint: false });
  });

  it("lets later types refer to each other, in their own namespace", () => {
    const schema = avro(
      `[${record("a.A", '"B"')},${record("a.B", '["null","A"]')},${record("b.B")}]`,
    );
    const json = '{"f0":{"f0":{"f0":{"f0":null}}}}';
    expect(schema.decodeJson(schema.encodeJson(json))).toBe(json);
    const { key, text } = schema.describe();
    expect(avro(text).describe()).toMatchObject({ key, needsReprint: false });
  });

  it("reads a quoted default of a double as a number", () => {
    const schema = avro(record("A", '"double","default":"1.5"'));
    expect(schema.describe().text).toContain('"default":1.5');
    expect(schema.decode(schema.encode({}))).toEqual({ f0: 1.5 });
  });

  it.each([`${UNIT},"default":""`, '["null",{"type":"fixed","name":"F","size":4}],"default":"0"'])(
    "takes any string as the default of %s",
    (type) => expect(avro(record("A", type)).describe().name).toBe("A"),
  );

  const chain = Array.from({ length: 100 }, (_, at) => record(`R${at}`, `"R${(at + 1) % 100}"`));
  it.each([
    [record("A", UNIT, UNIT.replace("KG", "LB")), /^A\.f1: the type Unit is defined twice/],
    [`[${UNIT},${UNIT}]`, /contains Unit twice/],
    [`/* a\nb */ {"type": }`, /line 2, column 15/],
    [`"int" /* open`, /not valid JSON/],
    [`[${chain}]`, /more than 200 levels/],
  ])("still refuses bad schema %#", (text, message) => {
    expect(() => avro(text).describe()).toThrow(message);
  });
});

it.each([
  record("my-record", '"string"'),
  record("a b.A", '"string"'),
  record("A", '"string"').replace("f0", "1st"),
  record("A", '"string","default":null'),
])("describes and decodes a stored schema that a new one may not equal: %s", (text) => {
  const schema = avro(text);
  expect(schema.describe({ lenient: true }).key).toMatch(/^[0-9a-f]{64}$/);
  expect(() => schema.describe()).toThrow();
  expect(Object.values(schema.decode(Buffer.from([2, 97])) as object)).toEqual(["a"]);
});

describe("the meaning of a schema", () => {
  const meaning = (text: string, ...references: string[]) =>
    avro(text, ...references).describe().meaningKey;
  const withDefault = (type: string, value: string) =>
    meaning(record("A", `${type},"default":${value}`));

  it("does not depend on where a type is defined", () => {
    const line = record("Line", '"Unit"');
    const inlined = record("A", record("Line", UNIT), '"Unit"');
    const referring = record("A", '"Line"', '"Unit"');
    expect(meaning(referring, line, UNIT)).toBe(meaning(inlined));
    expect(meaning(record("A", '"Line"', UNIT), line, UNIT)).toBe(meaning(inlined));
    expect(meaning(referring, line, UNIT.replace("KG", "LB"))).not.toBe(meaning(inlined));
    expect(avro(referring, line, UNIT).inlined()).toBe(inlined);
  });

  it.each([
    ['"double"', "1", "1.00", "1.01"],
    ['["null","double"]', "1e-07", "1.0E-7", "1e-8"],
    ['"double"', "9007199254740993", "9.007199254740992E15", "9007199254740994"],
    ['"float"', "0.1", "0.10000000149011612", "0.1000001"],
    ['"long"', "9007199254740993", "9007199254740993.0", "9007199254740992"],
    ['{"type":"array","items":"double"}', "[0.1234567890123456789]", "[0.12345678901234568]", "[]"],
  ])("of %s is the same for %s and %s, but not for %s", (type, one, same, other) => {
    expect(withDefault(type, same)).toBe(withDefault(type, one));
    expect(withDefault(type, other)).not.toBe(withDefault(type, one));
  });

  it("includes docs, aliases and a null default", () => {
    const variants = ["", ',"doc":"a"', ',"aliases":["a"]', ',"default":null', ',"order":"ignore"'];
    const meanings = variants.map((each) => meaning(record("A", `"null"${each}`)));
    expect(new Set(meanings).size).toBe(variants.length);
  });

  it("ignores the spelling of numbers in a JSON Schema, and no digit", () => {
    const json = (maximum: string) =>
      parseSchema({ type: "JSON", schema: `{"maximum":${maximum}}` }).describe().meaningKey;
    expect(new Set(["150", "150.0", "1.5E+2", "1500e-1"].map(json)).size).toBe(1);
    expect(json("9007199254740993")).not.toBe(json("9007199254740992"));
  });
});

describe('the schema "bytes"', () => {
  it.each(['"bytes"', '{"type":"bytes","connect.name":"a"}'])("is raw as %s", (text) => {
    for (const value of [Buffer.from([4, 104, 105]), Buffer.alloc(0)]) {
      expect(avro(text).encode(value)).toEqual(value);
      expect(avro(text).decode(value)).toEqual(value);
    }
    expect(avro(text).decode(Buffer.from("hi"), { reader: avro('"string"') })).toBe("hi");
  });

  it("has a length inside a union", () => {
    expect([...avro('["null","bytes"]').encode(Buffer.from("a"))]).toEqual([2, 2, 97]);
  });
});
