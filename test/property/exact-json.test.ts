/** Random values and texts, checked against the native functions and against lossless-json. */
import * as fc from "fast-check";
import { isInteger, parse } from "lossless-json";
import { expect, test } from "vitest";
import {
  pathTo,
  type Refuse,
  readJson,
  writeJson,
  writeJsonWithData,
} from "../../src/core/base/exact-json.ts";

const RUNS = { numRuns: 2_000 };
const refuse: Refuse = ({ path }) => Object.assign(new Error("refused"), { path });

const integers = fc.oneof(
  fc.bigInt({ min: -(10n ** 30n), max: 10n ** 30n }),
  fc.bigInt({ min: -3n, max: 3n }).chain((by) => fc.constantFrom(2n ** 53n + by, by - 2n ** 53n)),
);
const floats = fc.double({ noNaN: true, noDefaultInfinity: true });
/** Strings that look like the parts of JSON around an integer. */
const strings = fc
  .array(fc.oneof(fc.constantFrom('"', "\\", ":", ",", "é", "e", "__proto__"), integers), {
    maxLength: 4,
  })
  .map((parts) => parts.join(""));

/** Unlike Vitest, it takes -0 for 0, as a validator does. */
function isDeepEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return a === b;
  const keys = Object.getOwnPropertyNames(a);
  return (
    Object.getPrototypeOf(a) === Object.getPrototypeOf(b) &&
    keys.length === Object.getOwnPropertyNames(b).length &&
    keys.every((key) => isDeepEqual(Reflect.get(a, key), Reflect.get(b, key)))
  );
}

function treesOf(leaves: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => ({
    tree: fc.oneof(
      { maxDepth: 4 },
      leaves,
      fc.array(tie("tree"), { maxLength: 4 }),
      fc.array(fc.tuple(strings, tie("tree")), { maxLength: 4 }).map(Object.fromEntries),
    ),
  })).tree;
}

test("reads any spelling of a number as an independent parser does", async () => {
  const suffixes = fc.constantFrom("", "", "", ".0", ".5", "e2", "E-2", "e+0");
  const space = fc.constantFrom("", " ", "\n\t");
  const quoted = strings.map((each) => JSON.stringify(each));
  const { json } = fc.letrec<{ json: string }>((tie) => ({
    json: fc
      .tuple(
        space,
        fc.oneof(
          { maxDepth: 4 },
          fc.tuple(integers, suffixes).map((parts) => parts.join("")),
          fc.oneof(quoted, floats.map(String), fc.constantFrom("true", "false", "null")),
          fc.array(tie("json"), { maxLength: 4 }).map((items) => `[${items}]`),
          fc
            .uniqueArray(fc.tuple(quoted, tie("json")), { maxLength: 4, selector: ([key]) => key })
            .map((fields) => `{${fields.map((field) => field.join(":"))}}`),
        ),
        space,
      )
      .map((parts) => parts.join("")),
  }));
  const numberOf = (text: string) =>
    isInteger(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text);
  await fc.assert(
    fc.property(json, (text) => {
      expect(readJson(text, refuse)).toStrictEqual(parse(text, null, numberOf));
    }),
    RUNS,
  );
});

test("gives back every integer, and a text that it wrote is written again unchanged", async () => {
  const exact = integers.map((each) => (Number.isSafeInteger(Number(each)) ? Number(each) : each));
  await fc.assert(
    fc.property(treesOf(fc.oneof(exact, strings)), treesOf(floats), (value, other) => {
      expect(readJson(writeJson(value, refuse), refuse)).toStrictEqual(value);
      const text = writeJson([value, other], refuse);
      expect(writeJson(readJson(text, refuse), refuse)).toBe(text);
    }),
    RUNS,
  );
});

test("writes the bytes of JSON.stringify, with or without a bigint beside the value", async () => {
  const plain = fc.oneof(floats, strings, fc.boolean());
  const leaves = fc.oneof(
    plain,
    plain.map(Object),
    plain.map((each) => ({ toJSON: (key: string) => [key, each] })),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array({ maxLength: 2 }),
    fc.constantFrom(null, undefined, Symbol("a"), () => 1),
  );
  await fc.assert(
    fc.property(treesOf(leaves), (value) => {
      expect(writeJson([value, 1], refuse)).toBe(JSON.stringify([value, 1]));
      expect(writeJson([value, 1n], refuse)).toBe(JSON.stringify([value, 1]));
      const { data, text } = writeJsonWithData([value, 1], refuse);
      expect(text).toBe(JSON.stringify([value, 1]));
      expect(isDeepEqual(data, JSON.parse(text))).toBe(true);
    }),
    RUNS,
  );
});

test("refuses a lost part at any place, and names that place", async () => {
  const lost = fc.constantFrom(NaN, Infinity, -Infinity, new Set([1]), new Map());
  const steps = fc.array(fc.oneof(strings, fc.nat(3)), { maxLength: 6 });
  await fc.assert(
    fc.property(lost, steps, treesOf(floats), (part, way, other) => {
      const value = way.reduceRight<unknown>(
        (inner, step) =>
          typeof step === "number" ? [...Array(step).fill(other), inner] : { other, [step]: inner },
        part,
      );
      const path = way.reduce<string>(pathTo, "");
      expect(() => writeJson(value, refuse)).toThrow(expect.objectContaining({ path }));
    }),
    RUNS,
  );
});
