/** Large JSON is measured before it is parsed, and record values are never parsed. */
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { parseInSteps, validated } from "../../../../src/api/http/json-body.ts";
import { compact } from "../../../../src/api/http/v1/json-compact.ts";
import { recordsOfJson, recordsOfLines } from "../../../../src/api/http/v1/records/record-input.ts";
import { recordsJson } from "../../../../src/api/http/v1/records/record-output.ts";
import { elementIn, memberIn, scanJson } from "../../../../src/core/base/json-scan.ts";

const SEEDED = { seed: 1, numRuns: 2_000 };

function finish<Result>(steps: Iterator<unknown, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

function parses(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test("the scanner accepts exactly what JSON.parse accepts", async () => {
  const token = fc.constantFrom(
    ...'[]{},:"\\ \n\u00a0\u0001-+.eE01u/'.split(""),
    ...["", '"a"', '"a":', "true", "null", "\\u00e9", "[]", "{}"],
  );
  const damaged = fc
    .tuple(fc.json({ maxDepth: 3 }), fc.nat(), fc.nat(1), token)
    .map(([text, place, cut, added]) => {
      const at = place % (text.length + 1);
      return text.slice(0, at) + added + text.slice(at + cut);
    });
  const tokens = fc.array(token, { maxLength: 6 }).map((each) => each.join(""));
  const property = fc.property(fc.oneof(damaged, tokens), (text) => {
    return (finish(scanJson(text)).errorAt === undefined) === parses(text);
  });
  await fc.assert(property, SEEDED);
});

test("the scanner counts elements and members", () => {
  expect(finish(scanJson('[{"a":1,"b":{"c":[]}},{"d":0},2]', 2))).toEqual({
    errorAt: undefined,
    elementsCount: 12,
    ownCount: 3,
    membersCount: 2,
    levelsCount: 4,
    bounds: [1, 21, 22, 29],
    innerBounds: [
      [1, 4, 5, 6, 7, 10, 11, 19],
      [1, 4, 5, 6],
    ],
  });
});

test("the scanner finds elements and members as they were written, also across its steps", async () => {
  const written = fc.jsonValue().map((value) => JSON.stringify(value, null, 1));
  const names = ['"a"', '"\\u0061"', '"ab"', '"\\\\"', '""'];
  const members = fc.array(fc.tuple(fc.constantFrom(...names), written));
  const property = fc.property(members, fc.nat(50), (pairs, shift) => {
    const padding = " ".repeat(128 * 1024 - shift);
    const values = pairs.map(([, value]) => value);
    const list = `${padding}[ ${values.join(" ,\n")} ]`;
    const { bounds, innerBounds } = finish(scanJson(list, 3));
    expect(innerBounds.map((_, at) => elementIn(list, bounds, at))).toEqual(values.slice(0, 3));
    for (const [at, inner] of innerBounds.entries()) {
      expect(inner).toEqual(
        values[at].startsWith("{") ? finish(scanJson(values[at], 16)).bounds : undefined,
      );
    }
    const object = `${padding}{${pairs.map((pair) => pair.join(" : "))}}`;
    const shape = finish(scanJson(object, pairs.length));
    for (const name of ["a", "ab", "b", "\\", "\\\\", ""]) {
      const last = pairs.findLast(([each]) => JSON.parse(each) === name);
      expect(memberIn(object, shape.bounds, name)).toBe(last?.[1]);
    }
  });
  await fc.assert(property, { ...SEEDED, numRuns: 50 });
});

test("compacting removes only the white space outside strings", async () => {
  const property = fc.property(fc.jsonValue(), (value) => {
    const spaced = Buffer.from(JSON.stringify(value, null, 2));
    return String(finish(compact(spaced))) === JSON.stringify(value);
  });
  await fc.assert(property, { ...SEEDED, numRuns: 200 });
});

test("parsing in steps gives what JSON.parse gives", async () => {
  const padding = " ".repeat(20_000);
  const property = fc.property(fc.json(), fc.json(), (first, second) => {
    const text = `{"__proto__":${first},"a":0,"\\u0061":[${padding}${second},[${padding}]]}`;
    expect(JSON.stringify(finish(parseInSteps(text)))).toBe(JSON.stringify(JSON.parse(text)));
  });
  await fc.assert(property, { ...SEEDED, numRuns: 50 });
});

test("validation stops at the first invalid element", () => {
  const seen = vi.fn((value) => value);
  const schema = z.array(z.preprocess(seen, z.strictObject({ key: z.string() })));
  expect(() => validated(schema, Array(1_000).fill({}))).toThrow("[0].key is missing");
  expect(seen).toHaveBeenCalledTimes(1);
});

const DEEP = `${"[".repeat(100_000)}${"]".repeat(100_000)}`;
const WIDE = `{${Array.from({ length: 60_000 }, (_, at) => `"${at}": 1.0`)}}`;

test.each([recordsOfJson, recordsOfLines])("%o keeps values of any depth and width", (parse) => {
  const text = `{"key":${DEEP},"value":${WIDE},"decodedValue":${WIDE},"headers":{"a":"b"}}`;
  expect([...parse(text, 1)].filter(Boolean)).toMatchObject([
    { key: DEEP, value: WIDE, headers: [{ key: "a", value: "b" }] },
  ]);
});

test.each([
  ["headers", `{"value":1,"headers":[${"{},".repeat(60_000)}{}]}`, "the limit is 50000"],
  ["deep headers", `{"value":1,"headers":${DEEP}}`, "the limit is 50000"],
  [
    "members",
    `{${'"a":0,'.repeat(11_000)}"a":0}`,
    "11001 members in one object, and the limit is 10000",
  ],
  ["partitions", `{"value":1,"partition":${DEEP}}`, "partition is a list"],
  ["brackets", `{"value":${DEEP}]}`, 'not valid JSON: unexpected "]}" at position 200009'],
])("a record with too many %s is refused", (_name, body, message) => {
  expect(() => [...recordsOfJson(body, 1)]).toThrow(message);
});

test.each([
  ["text", "\u0001😀é".repeat(100_000), "text"],
  ["json", `["${"😀é".repeat(100_000)}"]`, "auto"],
  ["base64", "ab".repeat(300_001), "base64"],
] as const)("a large value is printed as %s in small pieces", (valueEncoding, text, encoding) => {
  const value = Buffer.from(text);
  const record = {
    topic: "t",
    partition: 0,
    offset: 0,
    timestamp: 0,
    key: null,
    headers: [],
    value,
  };
  const pieces = [...recordsJson([record], encoding)];
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(100_000);
  const printed = { text, json: [text.slice(2, -2)], base64: value.toString("base64") };
  expect(JSON.parse(pieces.join(""))).toMatchObject([
    { valueEncoding, value: printed[valueEncoding] },
  ]);
});
