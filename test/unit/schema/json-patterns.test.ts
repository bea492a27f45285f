import { describe, expect, it } from "vitest";
import { canRead, parseSchema } from "../../../src/schema/formats.ts";

const json = (schema: object) => parseSchema({ type: "JSON", schema: JSON.stringify(schema) });
const raw = String.raw;

function expectMatches(pattern: string, good: string, bad: string): void {
  const schema = json({ pattern });
  expect(schema.describe().text).toBe(JSON.stringify({ pattern }));
  expect(schema.decode(schema.encode(good))).toBe(good);
  expect(() => schema.encode(bad)).toThrow(/must match pattern/);
}

describe("patterns of JSON Schema", () => {
  it.each([
    [raw`^\p{Alnum}+$`, "ab1", "é"],
    [raw`^\p{Alpha}\P{Lower}$`, "aé", "éA"],
    [raw`^[\p{Punct}\p{XDigit}]+$`, "[f`~", "g"],
    [raw`^\p{IsGreek}\p{InCyrillic}\pL\p{javaUpperCase}$`, "λжéÉ", "aжéÉ"],
    [raw`\A[a-z]+\z`, "ab", "ab\n"],
    [raw`\Aab\Z`, "ab\r\n", "ab\n\n"],
    ["(?i)^[A-C]é$", "bé", "bÉ"],
    ["(?iu)^[à-ÿ]$", "É", "E"],
    ["^a(?i:b)c(?i)d(?-i)e$", "aBcDe", "aBCde"],
    ["(?i)^[^a]$", "b", "A"],
    ["(?s)^a.b$", "a\nb", "ab"],
    ["(?m)^b$", "a\r\nb\r\nc", "ab"],
    ["(?x) ^ a + # letters\n \\  b $", "aa b", "aab"],
    [raw`(?U)^\w\d$`, "é٣", "-1"],
    [raw`^\Qa.b\E+$`, "a.bb", "axb"],
    [raw`^\h\R\e\x{1F600}\0101$`, "\t\r\n\x1b😀A", "hRe"],
    ["^[a-z&&[^aeiou]]+$", "xyz", "xa"],
    ["^[a-f&&d-z]$", "e", "a"],
    ["^[^a[0-9]]$", "b", "1"],
    ["^[]a]$", "]", "b"],
    ["^a++(?:a|b)$", "aab", "aaa"],
    [raw`^(?>a|ab)(?<n>c)\k<n>\1$`, "accc", "abccc"],
  ])("reads %s as Java does", expectMatches);

  it.each([
    [raw`^[\w\-]+\s$`, "a-\u00a0", "a \n"],
    [raw`^\p{Letter}\u{1F600}$`, "é😀", "1😀"],
    [raw`^[^[\]]\-$`, "a-", "]-"],
    [raw`^\\A{\_$`, "\\A{_", "{_"],
    ["^a&&[^]$", "a&&\n", "a&&b\n"],
  ])("reads %s as JavaScript does", expectMatches);

  it("uses Java's dialect for the names of properties", () => {
    const schema = json({ patternProperties: { "(?i)^x-": { type: "string" } } });
    expect(() => schema.encode({ "X-a": 1 })).toThrow(/X-a: must be string/);
  });

  it.each([
    [raw`\X`, /\\X is not supported/],
    [raw`\p{InOgham}`, /\\p\{InOgham\} is not supported/],
    [raw`(?i)(a)\1`, /back reference under \(\?i\)/],
    [raw`\A[a`, /has no "\]"/],
  ])("refuses %s in a new schema, and still reads an imported one", (pattern, reason) => {
    const schema = json({ properties: { a: { pattern } }, patternProperties: { [pattern]: true } });
    expect(() => schema.describe()).toThrow(reason);
    expect(schema.describe({ lenient: true }).text).toContain("pattern");
    expect(schema.decode(Buffer.from('{"a":"b"}'))).toEqual({ a: "b" });
    expect(canRead(schema, schema)).toEqual([]);
    expect(() => schema.encode({})).toThrow(reason);
  });
});
