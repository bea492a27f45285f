import * as fc from "fast-check";
import { expect, it } from "vitest";
import { encoderOf, widerType } from "../../../../src/connect/sink/core/column-types.ts";
import { fitsFloat, typesOf } from "../../../../src/connect/sink/core/json-values.ts";

it.each([
  ["int4", "int8", "int8"],
  ["int8", "numeric(5,2)", "numeric"],
  ["timestamp(3)[]", "timestamp[]", "timestamp[]"],
  ["timestamp", "timestamptz", "text"],
  ["int8", "float8", "numeric"],
  ["float4", "float8", "float8"],
  ["float4", "uuid", "text"],
])("widens %s and %s to %s", (left, right, wider) => {
  expect([widerType(left, right), widerType(right, left)]).toEqual([wider, wider]);
});

it.each([
  ["numeric(5,2)", "1.200", "1234e-3"],
  ["numeric(5,2)", "1.23", "1.234"],
  ["numeric(5,0)", "12", "1.5"],
  ["numeric(5,-2)", "1200", "1230"],
  ["float4", "0.1", "16777217"],
  ["float8", "0.10000000000000001", "1e-400"],
  ["timestamptz", '"2027-01-01T00:00:00.123456000+02:00"', '"2027-01-01T00:00:00.1234567Z"'],
  ["timestamp", '"infinity"', '"now"'],
  ["time(0)", '"10:00:00.0"', '"10:00:00.5"'],
  ["varchar(2)", '"😀😀"', '"ab "'],
  ["bytea", '"\\\\x00"', '"AA=="'],
  ["date[]", '["2027-01-01",null]', '[["2027-01-01T10:00"]]'],
])("%s takes %s and refuses %s", (type, good, bad) => {
  const encode = encoderOf("f", type, undefined);
  expect(() => encode(good)).not.toThrow();
  expect(() => encode(bad)).toThrow(`which ${type} cannot hold`);
});

it("takes every double as JavaScript prints it", async () => {
  await fc.assert(fc.property(fc.double(), (value) => fitsFloat(String(value), 64)));
});

it("keeps only the known types of a header", () => {
  const header = {
    a: "numeric(5,2)[]",
    b: "int4(3)",
    c: "text; DROP",
    d: 1,
    e: "numeric(2,3)",
    f: "time(7)",
  };
  expect([...typesOf(JSON.stringify(header))]).toEqual([["a", "numeric(5,2)[]"]]);
  expect(["{", "null", '"int4"'].map((each) => typesOf(each).size)).toEqual([0, 0, 0]);
});
