/** A filter parses only what it reads. Its verdicts must be those of a parser that keeps every digit of everything. */
import * as fc from "fast-check";
import { parse, parseNumberAndBigInt } from "lossless-json";
import { expect, test } from "vitest";
import { compileFilter } from "../../../../../src/api/services/gateway/filters/filter-expression.ts";
import { mapJob, packJob } from "../../../../../src/api/services/gateway/filters/filter-job.ts";
import { parseFilter } from "../../../../../src/api/services/gateway/filters/filter-language.ts";
import { filterValue } from "../../../../../src/api/services/gateway/filters/filter-value.ts";

const SEEDED = { seed: 1, numRuns: 300 };
const SCALARS = [
  ...["0", "-0", "7", "7.0", "7.00", "7.05", "7e0", "70E-1", "1e400", "0.1", "-2.5"],
  ...["9007199254740993", "-9007199254740993", "7.0000000000000000001", "123456789012345"],
  ...["true", "null", '"x"', '"é\\n"', '":7.0"'],
];
const { json } = fc.letrec<{ json: string; list: string; object: string }>((tie) => ({
  json: fc.oneof({ maxDepth: 3 }, fc.constantFrom(...SCALARS), tie("list"), tie("object")),
  list: fc.array(tie("json"), { maxLength: 3 }).map((items) => `[${items.join(", ")}]`),
  object: fc
    .dictionary(fc.constantFrom("a", "b", "ab", "__proto__"), tie("json"))
    .map((members) => Object.entries(members).map(([name, value]) => `"${name}": ${value}`))
    .map((members) => `{${members}}`),
}));
const object = fc
  .tuple(json, json)
  .map(([a, b]) => `{"padding":"${"x".repeat(80)}","b":${b},"\\u0061":${a}}`);
const texts = fc.oneof(
  json,
  object,
  object.map((text) => ` ${text}`),
  object.map((text) => `${text.slice(0, -1)},"c":tru}`),
);

function exact(text: string): unknown {
  try {
    return parse(text, null, parseNumberAndBigInt);
  } catch {
    return text;
  }
}

const recordOf = (value: string) => {
  return { partition: 0, offset: 0, timestamp: 0, key: null, headers: [], value };
};

test("a whole value has the exact numbers and their types", async () => {
  const property = fc.property(texts, (text) => {
    expect(filterValue(text)).toEqual(exact(text));
  });
  await fc.assert(property, SEEDED);
});

test.each([
  "value.a == 7",
  'text.contains("padding") && value.a == 7',
  "value.a == 9007199254740993 || value.b > 7",
  "type(value.a) == int",
  "has(value.a) && type(value.a.b) == double",
  "value.a.exists(each, type(each) == int)",
  'value["b"] == value.a',
  "value.size() == 2 && has(value.a)",
  '{"k": value}.k.b == 7',
  "[value.b].all(value, value.a == 7)",
])("%s has the verdicts of the whole value", async (expression) => {
  const evaluate = parseFilter(expression);
  const expected = (text: string): unknown => {
    try {
      const value = exact(text);
      const verdict = evaluate({ value, text });
      const lacksFields = typeof value === "string" && expression.includes("has(");
      return verdict || (lacksFields && "the filter looks for a field in text");
    } catch (thrown) {
      return `the filter failed: ${thrown.summary ?? thrown.message}`;
    }
  };
  const matches = compileFilter(expression);
  const property = fc.property(texts, (text) => {
    expect(matches(recordOf(text))).toBe(expected(text));
    const job = packJob(expression, [recordOf(text)], matches.members);
    expect(mapJob(job, matches)).toEqual([expected(text)]);
  });
  await fc.assert(property, SEEDED);
});

test("a job has only the members that its filter reads", () => {
  const expression = "value.id == 1 || has(value.absent)";
  const record = recordOf(`{"rest":"${"x".repeat(200)}","id": 1.50}`);
  expect(packJob(expression, [record], compileFilter(expression).members).texts).toBe(
    '{"id":1.50}',
  );
});

test("of a repeated name, the last one counts", () => {
  for (const filter of ["value.a == 2", 'value["a"] == 2']) {
    expect(compileFilter(filter)(recordOf('{"a":1.0,"a":2}'))).toBe(true);
  }
});

test("a job brings its records to the filter unchanged", async () => {
  const text = fc.option(fc.string({ unit: "grapheme" }));
  const input = fc.record({
    partition: fc.nat(),
    offset: fc.maxSafeNat(),
    timestamp: fc.maxSafeInteger(),
    key: text,
    value: text,
    headers: fc.array(fc.tuple(fc.string(), text), { maxLength: 3 }),
  });
  const property = fc.property(fc.array(input), (inputs) => {
    const job = structuredClone(packJob("key + text in headers", inputs));
    expect(mapJob(job, (each) => each)).toEqual(inputs);
  });
  await fc.assert(property, { ...SEEDED, numRuns: 50 });
});
