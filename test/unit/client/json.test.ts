import { runInNewContext } from "node:vm";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { deserializers, serializers } from "../../../src/client/index.ts";
import { INTEGER_DIGITS_MAX } from "../../../src/core/base/exact-json.ts";

const ID = 1234567890123456789n;
const read = (text: string) => deserializers.json(Buffer.from(text));
const write = (value: unknown) => Buffer.from(serializers.json(value)!).toString();

describe("deserializers.json", () => {
  it.each([
    ["9007199254740991", 9007199254740991],
    ["-9007199254740991", -9007199254740991],
    ["9007199254740992", 9007199254740992n],
    ["-9007199254740993", -9007199254740993n],
    [`\ufeff ${ID}\n`, ID],
    ["9".repeat(400), 10n ** 400n - 1n],
    [
      `[1e21,${ID}.0,1E+18,0.${ID},-0,${ID}e-19]`,
      JSON.parse(`[1e21,${ID}.0,1E+18,0.${ID},-0,${ID}e-19]`),
    ],
    [`{"a":[{"b" : ${ID}}],"${ID}":"${ID}"}`, { a: [{ b: ID }], [`${ID}`]: `${ID}` }],
    [`["\\\\",${ID},"\\",${ID}",1000000000000000]`, ["\\", ID, `",${ID}`, 1e15]],
    [`{"a":${ID},"a":1,"b":1,"b":${ID}}`, { a: 1, b: ID }],
  ])("reads %s", (text, value) => {
    expect(read(text)).toStrictEqual(value);
  });

  it("keeps __proto__ as a field", () => {
    for (const text of [`{"__proto__":${ID}}`, `{"__proto__":{"id":${ID}}}`]) {
      expect(Object.getPrototypeOf(read(text))).toBe(Object.prototype);
      expect(write(read(text))).toBe(text);
    }
  });

  it("reads any depth", () => {
    let value = read(`${"[".repeat(50_000)}${ID}${"]".repeat(50_000)}`);
    while (Array.isArray(value)) [value] = value;
    expect(value).toBe(ID);
  });

  it("refuses a float that would be Infinity, and an integer that takes too long to convert", () => {
    expect(() => read('{"a":[0,-1e400]}')).toThrow(
      expect.objectContaining({
        code: "INVALID_RECORD",
        message: expect.stringContaining('too large for a float in "a[1]"'),
      }),
    );
    const longest = `-${"9".repeat(INTEGER_DIGITS_MAX)}`;
    expect(write(read(longest))).toBe(longest);
    expect(() => read(`{"a":${longest}9}`)).toThrow('more than 10000 digits in "a"');
    expect(() => write({ a: BigInt(longest) - 1n })).toThrow('more than 10000 digits in "a"');
  });

  it.each([`{${ID}:1}`, `0${ID}`, `[${ID},]`])("refuses the malformed %s", (text) => {
    expect(() => read(text)).toThrow(SyntaxError);
  });

  it("gives a schema the exact integer", () => {
    const validated = deserializers.validatedJson(z.array(z.coerce.bigint()));
    expect(validated(Buffer.from(`[1,${ID}]`))).toEqual([1n, ID]);
  });
});

describe("serializers.json", () => {
  it("writes a bigint as its digits", () => {
    expect(write(-ID)).toBe(`-${ID}`);
    expect(write([5n, Object(ID), { toJSON: () => ID }, BigInt64Array.of(ID)])).toBe(
      `[5,${ID},${ID},{"0":${ID}}]`,
    );
  });

  it.each([
    [2 ** 60],
    [1e21],
    [{ a: undefined, b: [undefined, () => 1, Symbol("c")], d: () => 1 }],
    [new Date(7)],
    [[Object(1), Object("a"), Object(false)]],
    [[Buffer.of(1), Uint8Array.of(2), new URL("http://a")]],
    [Object.assign(new Set([1]), { toJSON: () => [1] })],
    [{ a: { toJSON: (key: string) => key }, b: { toJSON() {} }, toJSON: 1 }],
    [Object.assign(Object.create(null), { constructor: 1, "\ud83d": "\ud83d" })],
  ])("writes %o as JSON.stringify does", (value) => {
    expect(write(value)).toBe(JSON.stringify(value));
    expect(write([value, value, ID])).toBe(
      JSON.stringify([value, value, 0]).replace(/0]$/, `${ID}]`),
    );
  });

  it("calls toJSON once, also that of a bigint", () => {
    const toJSON = vi.fn(() => 1);
    write([{ toJSON }, ID]);
    expect(toJSON).toHaveBeenCalledOnce();
    Object.assign(BigInt.prototype, { toJSON: BigInt.prototype.toString.bind(ID, 10) });
    onTestFinished(() => void Reflect.deleteProperty(BigInt.prototype, "toJSON"));
    expect(write([ID])).toBe(`["${ID}"]`);
  });

  it.each([
    ["NaN", NaN],
    ["NaN", Object(NaN)],
    ["-Infinity", -Infinity],
    ["Infinity", { toJSON: () => Infinity }],
    ["an instance of Set", new Set()],
    ["an instance of DOMException", new DOMException("stopped", "AbortError")],
    ["an instance of Set", runInNewContext("new Set([1])")],
    ["an instance of Map", Object.assign(new (class extends Map {})([[1, 2]]), { limit: 3 })],
    ["an instance of Error", new TypeError("a")],
    ["an instance of Promise", Promise.resolve()],
    ["an invalid Date", new Date(NaN)],
  ])("refuses %s, and names its path", (found, b) => {
    expect(() => write({ a: [0, { b }] })).toThrow(
      expect.objectContaining({
        code: "INVALID_ARGUMENT",
        message: expect.stringContaining(`serializers.json has ${found} in "a[1].b"; expected`),
      }),
    );
    expect(() => write(b)).toThrow(`serializers.json is ${found}`);
  });

  it("refuses a cycle, NaN in a typed array, and a value without any text", () => {
    const cycle: Record<string, unknown> = {};
    cycle["a"] = [cycle, cycle];
    expect(() => write(cycle)).toThrow('a cycle in "a[0]"');
    expect(() => write(Float64Array.of(NaN))).toThrow("NaN");
    expect(() => write(() => 1)).toThrow("is a function");
    expect(() => write(Symbol("a"))).toThrow("is a symbol");
    expect(() => write({ toJSON() {} })).toThrow("toJSON returns nothing");
  });

  it("makes a tombstone of undefined and null", () => {
    expect([undefined, null].map(serializers.json)).toEqual([null, null]);
  });
});
