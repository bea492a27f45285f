import { describe, expect, it } from "vitest";
import { canRead, parseSchema } from "../../../src/schema/formats.ts";

const json = (schema: unknown, references: Record<string, unknown> = {}) =>
  parseSchema({
    type: "JSON",
    schema: JSON.stringify(schema),
    references: Object.entries(references).map(([name, each]) => ({
      name,
      schema: JSON.stringify(each),
    })),
  });
const object = (properties: object, rest = {}) => ({ type: "object", properties, ...rest });
const closed = { additionalProperties: false };
const text = { type: "string" };

describe("JSON Schema", () => {
  it.each([
    [
      "http://json-schema.org/draft-04/schema#",
      { items: [{ minimum: 1, exclusiveMinimum: true }] },
    ],
    ["http://json-schema.org/draft-06/schema#", { items: [{ exclusiveMinimum: 1 }] }],
    ["https://json-schema.org/draft-07/schema", { items: [{ const: 2 }] }],
    [
      "https://json-schema.org/draft/2019-09/schema",
      { items: [{ $ref: "#a" }], $defs: { a: { $anchor: "a", minimum: 2 } } },
    ],
    ["https://json-schema.org/draft/2020-12/schema", { prefixItems: [{ minimum: 2 }] }],
  ])("validates by %s", ($schema, rest) => {
    const schema = json({ $schema, ...rest });
    expect(schema.describe().text).toBe(JSON.stringify({ $schema, ...rest }));
    expect(schema.decode(schema.encode([2, 0]))).toEqual([2, 0]);
    expect(() => schema.encode([1])).toThrow(/^\[0\]: must/);
  });

  it.each([
    [object({ a: { type: "strng" } }), /^#\/properties\/a\/type: must be one of/],
    [
      object({ a: { $ref: "https://example.invalid/a.json" } }),
      /^#\/properties\/a: .*nothing is fetched/,
    ],
    [{ pattern: "(" }, /Invalid regular expression/],
    [{ $ref: "#" }, /circle/],
    [7, /must be an object or a boolean/],
  ])("refuses bad schema %#", (schema, message) => {
    expect(() => json(schema).describe()).toThrow(message);
  });

  it("finds a reference by name despite an $id, and names the field that does not fit", () => {
    const references = { "line.json": object({ n: text }, { required: ["n"] }) };
    const schema = json(
      object({ lines: { items: { $ref: "line.json" } } }, { $id: "https://example.invalid/o" }),
      references,
    );
    expect(() => schema.encode({ lines: [{ n: "" }, {}] })).toThrow(
      "lines[1].n: the required property",
    );
  });

  it("keeps every digit", () => {
    const schema = json({});
    const payload = schema.encodeJson("[9223372036854775807, 0.10]");
    expect(schema.decodeJson(payload)).toBe("[9223372036854775807,0.10]");
    expect(schema.decode(payload)).toEqual([2n ** 63n - 1n, 0.1]);
  });

  it("reads and writes JSON as the SDK's own serializers do", () => {
    const schema = json({});
    const value = { id: -(2n ** 60n) - 1n, at: 1767000000000, card: "12345678901234567890" };
    expect(schema.decode(schema.encode(value))).toEqual(value);
    expect(schema.decode(Buffer.from('{"a":1,"a":9007199254740993}'))).toEqual({
      a: 2n ** 53n + 1n,
    });
    expect(() => schema.decode(Buffer.from("[1e400]"))).toThrow("[0]: expected at most");
    for (const b of [new Set([1]), new Map(), NaN, Infinity])
      expect(() => schema.encode({ a: [{ b }] })).toThrow("a[0].b: expected a value that JSON can");
  });

  it("runs no code from names", () => {
    for (const quote of ['"', "'", "`", "*/", "\u2028", "\\"]) {
      const name = `${quote}];globalThis.injected=1;//`;
      const schema = json(
        object({ [name]: { const: name } }, { $id: name, required: [name], format: name }),
      );
      expect(schema.decode(schema.encode({ [name]: name }))).toEqual({ [name]: name });
      expect(() => schema.encode({})).toThrow(/is missing/);
    }
    expect("injected" in globalThis).toBe(false);
  });

  const tree = (value: object) =>
    object({ value, next: { anyOf: [{ type: "null" }, { $ref: "#" }] } });
  it.each([
    [object({ a: text }), object({}), ["PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"], []],
    [
      object({}, closed),
      object({ a: text }, closed),
      ["PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"],
      [],
    ],
    [object({ a: text }, closed), object({}, closed), [], []],
    [
      object({ a: text }, { required: ["a"] }),
      object({ a: text }),
      ["REQUIRED_PROPERTY_ADDED"],
      undefined,
    ],
    [{ enum: [1] }, { enum: [1, 2] }, ["ENUM_NARROWED"], undefined],
    [{ oneOf: [text, { type: "null" }] }, { type: ["string", "null"] }, [], []],
    [{ maxLength: 2 }, { maxLength: 3 }, ["BOUND_TIGHTENED"], undefined],
    [tree({ type: "number" }), tree({ type: "integer" }), [], []],
    [tree({ type: "integer" }), tree({ type: "number" }), ["TYPE_NARROWED"], undefined],
  ])("compares pair %#", (reader, writer, strict, lenient) => {
    const rules = (policy: "STRICT" | "LENIENT") => [
      ...new Set(canRead(json(reader), json(writer), { policy }).map(({ rule }) => rule)),
    ];
    expect(rules("STRICT")).toEqual(strict);
    expect(rules("LENIENT")).toEqual(lenient ?? strict);
  });
});
