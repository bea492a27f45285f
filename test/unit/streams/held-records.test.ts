/** Steps that get records from before and after the same keyBy. */
import { afterEach, expect, it, vi } from "vitest";
import { codecs, TestDriver, Topology, topic } from "../../../src/streams/topology/index.ts";

class Money {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  toString() {
    return String(this.#cents);
  }
}

const NUMBERS = { key: codecs.string, value: codecs.json() };
const MONEY = {
  key: codecs.string,
  value: { serializer: String, deserializer: (bytes) => new Money(Number(bytes)) },
};
const input = topic("in", NUMBERS);

afterEach(() => vi.restoreAllMocks());

/** What a step sees of three records, each directly and after a keyBy. */
async function seenWith(direct, { from = input, moved = NUMBERS, state = NUMBERS.value } = {}) {
  const topology = new Topology();
  const stream = topology.stream(from);
  const seen = [];
  stream
    .map(direct)
    .merge(stream.map((value) => -value).keyBy("moved", () => "a", moved))
    .process("seen", { state, onRecord: (value) => void seen.push(value) });
  const driver = new TestDriver(topology, { partitions: 2 });
  await driver.send(
    from,
    [1, 2, 3].map((value) => ({ key: "a", value, timestamp: value })),
  );
  return seen;
}

it.each([
  [
    "plain data",
    { at: new Date(5), debit: -0, ids: new Set([1n]), none: undefined, text: "é\n\ud800" },
  ],
  ["a value larger than a changelog's record", "x".repeat(1_200_000)],
  ["binary data", [Float32Array.of(1, 2.5, 3).subarray(1), Uint8Array.of(7).buffer]],
  ["null", null],
])("%s waits for its turn unchanged", async (_, value) => {
  expect(await seenWith(() => value)).toStrictEqual([value, -1, value, -2, value, -3]);
});

it("an instance of a class comes back through the codec of its topic or of the keyBy", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const read = await seenWith((value) => value, { from: topic("in", MONEY) });
  expect(warn).not.toHaveBeenCalled();
  const made = await seenWith((value) => new Money(value), { moved: MONEY });
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringContaining("private fields"),
  ]);
  expect([read.join(), made.join()]).toEqual(["1,-1,2,-2,3,-3", "1,-1,2,-2,3,-3"]);
});

it("an instance that differs from its record only in private fields is not taken for it", async () => {
  const seen = await seenWith((value) => new Money(10 * value), {
    from: topic("in", MONEY),
    moved: MONEY,
  });
  expect(seen.join()).toBe("10,-1,20,-2,30,-3");
});

class Price extends Money {
  get cents() {
    return Number(this);
  }
}

const rounding = (Type) => ({
  serializer: (value) => Number(value).toFixed(),
  deserializer: (bytes) => new Type(Number(bytes)),
});

it.each([
  ["a private field", new Money(0.25), { state: rounding(Money) }],
  ["a getter", new Price(0.25), { moved: { ...NUMBERS, value: rounding(Price) } }],
  ["a non-enumerable field", [Object.defineProperty({}, "cents", { value: 1 })], {}],
])("a form that would change %s is not used", async (_, value, options) => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  expect((await seenWith(() => value, options))[0]).toBe(value);
  expect(warn.mock.calls.join()).toMatch(/depends on timing/);
});

it.each([
  ["an invalid Date", { at: new Date(Number.NaN) }],
  ["a sparse array", Object.assign(Array(5), { 2: 1 })],
])("%s waits for its turn", async (_, value) => {
  expect(await seenWith(() => value)).toStrictEqual([value, -1, value, -2, value, -3]);
});

it.each(
  Object.entries({
    window: (stream) => stream.window({ sizeMs: 10, graceMs: 0 }).count("first").final(),
    session: (stream) => stream.window({ gapMs: 10, graceMs: 0 }).count("first").final(),
    leftJoin: (stream) =>
      stream.leftJoin(
        stream.filter(() => false),
        (value) => value,
        { name: "first", withinMs: 10, graceMs: 0, left: NUMBERS.value, right: NUMBERS.value },
      ),
  }),
)("a %s inherits closeAfterIdleMs, unless it has another reader", async (_, delay) => {
  for (const isShared of [false, true]) {
    const topology = new Topology();
    const out = topic("out", NUMBERS);
    const delayed = delay(topology.stream(input));
    if (isShared) delayed.to(topic("other", NUMBERS));
    delayed
      .keyBy("moved", () => "b", NUMBERS)
      .window({ sizeMs: 1_000, graceMs: 0, closeAfterIdleMs: 5_000 })
      .count("second")
      .final()
      .to(out);
    const driver = new TestDriver(topology, { partitions: 2 });
    for (const timestamp of [0, 500]) await driver.send(input, { key: "a", value: 1, timestamp });
    await driver.idle(5_000);
    await driver.idle(5_000);
    expect((await driver.read(out)).map(({ value }) => value.value)).toEqual([isShared ? 1 : 2]);
  }
});

it("a large record is stored once for all of its parts", async () => {
  const topology = new Topology();
  const parts = topology.stream(input).flatMap((all) => all.map(() => 1));
  const counts = parts
    .merge(parts.filter(() => false).keyBy("moved", () => "a", NUMBERS))
    .aggregate("n", { initial: () => 0, add: (count) => count + 1, value: NUMBERS.value });
  const driver = new TestDriver(topology);
  await driver.send(input, { key: "a", value: Array(1_000).fill("x".repeat(900)) });
  expect(await driver.query(counts).get("a")).toBe(1_000);
});

it.each([false, true])(
  "a window gets what idleness has closed before it (held: %s)",
  async (isHeld) => {
    const topology = new Topology();
    const [stream, out] = [topology.stream(input), topic("out", NUMBERS)];
    const counts = (from, sizeMs) =>
      from.window({ sizeMs, graceMs: 0, closeAfterIdleMs: 5_000 }).count(`per-${sizeMs}`).final();
    const short = counts(stream, 10);
    const moved = stream.filter(() => false).keyBy("moved", () => "a", NUMBERS);
    const both = isHeld ? short.merge(moved) : short;
    for (const sizeMs of [100, 1_000])
      counts(both, sizeMs)
        .map(({ value }) => value)
        .to(out);
    const driver = new TestDriver(topology);
    for (const timestamp of [0, 500]) await driver.send(input, { key: "a", value: 1, timestamp });
    await driver.idle(5_000);
    expect((await driver.read(out)).map(({ value }) => value)).toEqual([1, 1, 2]);
  },
);

it("a value that cannot be stored warns, and overtakes no record of its side", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const topology = new Topology();
  const stream = topology.stream(input);
  const seen = [];
  stream
    .map((value) => (value === 1_500 ? new Money(value) : value))
    .merge(stream.filter(() => false).keyBy("moved", () => "a", NUMBERS))
    .process("seen", { state: codecs.json(), onRecord: (value) => void seen.push(Number(value)) });
  const values = Array.from({ length: 2_500 }, (_, value) => value);
  await new TestDriver(topology).send(
    input,
    values.map((value) => ({ key: "a", value })),
  );
  expect(seen).toEqual(values);
  expect(warn.mock.calls.join()).toMatch(/depends on timing.*offset 1500 of in-0/);
});

it.each([false, true])(
  "a lookup sees the earlier records of its own stream (backlog: %s)",
  async (isBacklog) => {
    const topology = new Topology();
    const [stream, out] = [topology.stream(input), topic("out", NUMBERS)];
    stream
      .leftJoin(stream.keyBy("moved", () => "a", NUMBERS).count("n"), (_, count) => count ?? 0)
      .to(out);
    const driver = new TestDriver(topology, { partitions: 3 });
    if (isBacklog) await driver.pause();
    for (const [timestamp, key] of [..."abcaa"].entries())
      await driver.send(input, { key, value: 1, timestamp });
    await driver.resume();
    expect(
      (await driver.read(out)).flatMap(({ key, value }) => (key === "a" ? value : [])),
    ).toEqual([0, 3, 4]);
  },
);

it("an error names the record that a held value came from", async () => {
  const topology = new Topology();
  const stream = topology.stream(input);
  stream.merge(stream.keyBy("moved", () => "a", NUMBERS)).aggregate("sum", {
    initial: () => 0,
    add: (_, value) => value.missing.field,
    value: NUMBERS.value,
  });
  await expect(new TestDriver(topology).send(input, { key: "a", value: 1 })).rejects.toThrow(
    "offset 0 of in-0",
  );
});
