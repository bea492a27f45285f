import { describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { deserializers, serializers } from "../../../src/client/index.ts";
import { type Codec, codecs, TestDriver, Topology, topic } from "../../../src/streams/index.ts";
import { parseJson, taggedJson } from "../../../src/streams/json-values.ts";
import { internalCodec } from "../../../src/streams/processor/internal-codec.ts";

const FORMATS = { key: codecs.string, value: codecs.json() };
const input = topic("in", FORMATS);
const CONTEXT = { topic: "out", headers: [] };
const at = new Date(7);
const ISO = '{"at":"1970-01-01T00:00:00.007Z"}';

/** Passes the value through a repartition topic and a store. */
async function stored<Value>(
  given: unknown,
  value = codecs.json() as Codec<Value>,
): Promise<unknown> {
  const topology = new Topology();
  const table = topology
    .stream(input)
    .map(() => given as Value)
    .keyBy("all", () => "k", { key: codecs.string, value })
    .aggregate("last", { initial: () => given as Value, add: (_, each) => each, value });
  const driver = new TestDriver(topology);
  await driver.send(input, { key: "a", value: 1 });
  return await driver.query(table).get("k");
}

class Money {
  readonly cents = 5;
  get euros(): number {
    return this.cents / 100;
  }
}

class Secret {
  readonly #cents = 5;
  cents(): number {
    return this.#cents;
  }
}

/** What compilers make of a private field for targets before ES2022. */
const hidden = new WeakMap<object, number>();
class CompiledSecret {
  constructor() {
    hidden.set(this, 5);
  }
  cents() {
    return hidden.get(this);
  }
}

describe("state", () => {
  it.each([Secret, CompiledSecret])("warns that %o loses its private fields", async (Type) => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    expect(await stored(Object.assign(new Type(), { id: 1 }))).toStrictEqual({ id: 1 });
    expect(warn.mock.calls.map(([text]) => text)).toEqual([
      expect.stringContaining("private fields is lost"),
    ]);
  });

  it.each([
    [Infinity],
    [{ low: -Infinity, mean: NaN }],
    [at],
    [new Set(["é", at])],
    [new Map([[{ id: 1n }, ["Date", "7"]]])],
    [[1, undefined]],
    [Buffer.from("ab")],
    ["~[]"],
    [Object.assign([], { alice: 1 })],
    [Object.assign([1], { at, "-1": 2 })],
    [{ ["__proto__"]: at }],
  ])("keeps %o", async (value) => {
    expect(await stored(value)).toStrictEqual(value);
    expect(await stored(value, codecs.json(z.unknown()))).toStrictEqual(value);
    expect(await stored(value, codecs.of(serializers.json, deserializers.json))).toStrictEqual(
      value,
    );
  });

  it("keeps the tagged form, which changelogs hold", () => {
    const value = [
      undefined,
      1n,
      NaN,
      { at },
      new Set([1]),
      new Map([["a", null]]),
      Object.create(null),
      Buffer.of(1),
      Uint8Array.of(2),
    ];
    const text =
      '~["Array",[["undefined"],["BigInt","1"],["Number","NaN"],{"at":["Date","7"]},["Set",[1]],["Map",[["a",null]]],["Dictionary",{}],["Buffer","AQ=="],["Uint8Array","Ag=="]]]';
    expect(taggedJson(value)).toBe(text);
    expect(parseJson(text)).toStrictEqual(value);
  });

  it.each([
    [new Money()],
    [/a/],
    [{ [Symbol("a")]: 1 }],
    [Object.assign([1], { [Symbol("a")]: 1 })],
    [Object.assign(new Map(), { alice: 1 })],
    [new Secret()],
    [new CompiledSecret()],
    [Object.assign(new Error("a"), { code: 1 })],
    [() => 1],
    [Symbol("a")],
    [new URL("http://a")],
    [new DataView(new ArrayBuffer(1))],
  ])("refuses %o", async (part) => {
    await expect(stored({ part })).rejects.toThrow(/has an instance of \w+ in "part"/);
  });

  it("refuses a cycle, half a character, and a string as bytes", async () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    await expect(stored(cycle)).rejects.toThrow("no cycle");
    await expect(stored("\ud83d", codecs.string)).rejects.toThrow("UTF-8");
    await expect(stored("a", codecs.bytes)).rejects.toThrow("Uint8Array");
  });

  it("reports a schema that changes it", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    await stored({}, codecs.json(z.object({ n: z.number().default(0) })));
    expect(warn).not.toHaveBeenCalled();
    await stored({ n: 1 }, codecs.json(z.object({ n: z.number().transform((n) => n * 100) })));
    expect(warn.mock.calls[0]?.[0]).toContain('"last" drops or changes state.n of the key "k"');
    await expect(
      stored({ n: Infinity }, codecs.json(z.object({ n: z.number().catch(0) }))),
    ).rejects.toThrow("the schema changes value.n");
  });

  it("keeps the fields of an instance with methods, and warns once", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    class Tally {
      n = 1;
      add(): void {
        this.n++;
      }
    }
    expect(await stored(new Tally())).toStrictEqual({ n: 1 });
    expect(await stored([at, new Tally()])).toStrictEqual([at, { n: 1 }]);
    expect(await stored(new Tally(), codecs.json(z.object({ n: z.number() })))).toEqual({ n: 1 });
    expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining("Tally")]);
    Object.assign(Tally.prototype, { toJSON: () => "1" });
    await expect(stored(new Tally())).rejects.toThrow("an instance of Tally");
    const lossy = codecs.of((value) => JSON.stringify(value), deserializers.json);
    expect(await stored(new Tally(), lossy)).toBe("1");
  });

  it("follows the schema", async () => {
    const codec = (field: z.ZodType) => codecs.json<unknown>(z.object({ at: field }));
    for (const field of [z.date(), z.coerce.date()])
      expect(await stored({ at }, codec(field))).toEqual({ at });
    for (const field of [z.string(), z.coerce.date()])
      expect(await internalCodec(codec(field)).serializer({ at }, CONTEXT)).toBe(ISO);
    const money = { at: new Money() };
    expect(await stored(money, codec(z.unknown().transform(() => new Money())))).toStrictEqual(
      money,
    );
    await expect(stored({ at: NaN }, codec(z.number().nullable()))).rejects.toThrow("schema");
  });
});

describe("an output", () => {
  const write = (value: unknown) => codecs.json().serializer(value, CONTEXT);

  it("is standard JSON", () => {
    expect(write({ at, absent: undefined })).toBe(ISO);
    expect(write(new Money())).toBe('{"cents":5}');
  });

  it.each([
    [NaN],
    [Infinity],
    [1n],
    [new Set()],
    [new Map()],
    [new Date(NaN)],
    [Promise.resolve()],
  ])("refuses %o", (part) => {
    expect(() => write([{ part }])).toThrow('in "part"; expected a value that JSON can represent');
  });
});
