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
    [2 ** 60],
    [{ sum: 1e18, é: -(2 ** 53) }],
    [{ small: 5n, large: 2n ** 60n + 1n, sum: 1e18 }],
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

  it("names the path of what it refuses", async () => {
    await expect(stored({ a: [1, { b: /c/ }] })).rejects.toThrow('RegExp in "a[1].b"');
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

describe("an integer beyond 2^53", () => {
  const ID = 1234567890123456789n;
  const TEXT = { key: codecs.string, value: codecs.string };

  it("stays a number in the state that has it as one", async () => {
    for (const codec of [codecs.json(), codecs.json(z.object({ sum: z.number() }))]) {
      const { deserializer, serializer } = internalCodec(codec);
      const text = '{"sum":1000000000000000000}';
      expect(await deserializer(Buffer.from(text), CONTEXT)).toEqual({ sum: 1e18 });
      expect(await serializer({ sum: 1e18 }, CONTEXT)).toBe(text);
    }
  });

  it("is not rounded to fit a store's schema", async () => {
    const codec = (id: z.ZodType) => codecs.json<unknown>(z.object({ id }));
    expect(await stored({ id: ID }, codec(z.coerce.bigint()))).toEqual({ id: ID });
    await expect(stored({ id: ID }, codec(z.number()))).rejects.toThrow("schema");
  });

  it.each([
    ["a", codecs.json()],
    ["é", codecs.json()],
    ["a", codecs.json(z.object({ id: z.bigint(), name: z.string() }))],
  ])("keeps its digits in keys, tables, joins and outputs (%s)", async (name, value) => {
    const formats = { key: codecs.json(), value: value as Codec<unknown> };
    const topology = new Topology();
    const table = topology.table(topic("rows", formats));
    topology
      .stream(topic("events", formats))
      .keyBy("moved", (event) => (event as { id: unknown }).id, formats)
      .join(table, (event, row) => [event, row])
      .join(topology.globalTable(topic("all", formats)), (both, row) => [...both, row])
      .to(topic("out", { key: codecs.json(), value: codecs.json() }));
    const driver = new TestDriver(topology);
    const text = `{"id":${ID},"name":"${name}"}`;
    for (const each of ["all", "rows", "events"])
      await driver.send(topic(each, TEXT), { key: `${ID}`, value: text });
    expect(await driver.query(table).get(ID)).toEqual({ id: ID, name });
    expect(await driver.read(topic("out", TEXT))).toMatchObject([
      { key: `${ID}`, value: `[${text},${text},${text}]` },
    ]);
  });

  it("leaves the bytes of a key as they are, whether it is a number or a bigint", async () => {
    const { deserializer, serializer } = codecs.json();
    const text = JSON.stringify({ id: 2 ** 60 });
    expect(serializer({ id: 2 ** 60 }, CONTEXT)).toBe(text);
    expect(serializer(await deserializer(Buffer.from(text), CONTEXT), CONTEXT)).toBe(text);
  });

  it("leaves a topic's table able to read the rows of an aggregate", () => {
    const { deserializer } = internalCodec(codecs.json(), { isTopicTable: true });
    expect(deserializer(Buffer.from(taggedJson({ at })), CONTEXT)).toEqual({ at });
  });
});

describe("an output", () => {
  const write = (value: unknown) => codecs.json().serializer(value, CONTEXT);

  it("is standard JSON", () => {
    expect(write({ at, absent: undefined })).toBe(ISO);
    expect(write(new Money())).toBe('{"cents":5}');
  });

  it.each([[NaN], [Infinity], [new Set()], [new Map()], [new Date(NaN)], [Promise.resolve()]])(
    "refuses %o",
    (part) => {
      expect(() => write([{ part }])).toThrow(
        'in "[0].part"; expected a value that JSON can represent',
      );
    },
  );
});
