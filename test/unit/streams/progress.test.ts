import { describe, expect, it } from "vitest";
import { BatchSize, OversizedBatch } from "../../../src/streams/core/batch-size.ts";
import { type Codec, codecs, Topology, topic } from "../../../src/streams/topology/index.ts";
import { StreamTask } from "../../support/stream-task.ts";

const JSON_VALUES = { key: codecs.string, value: codecs.json() };
const records = (values: readonly number[]) =>
  values.map((value) => ({ key: "a", value: String(value), timestamp: 0 }));

function taskOf(build, options = {}): StreamTask {
  const topology = new Topology();
  build(topology.stream(topic("in", JSON_VALUES)));
  return new StreamTask(topology, options);
}

describe("a batch", () => {
  it.each([
    ["a slow step", (input) => input],
    ["fan-out", (input) => input.flatMap((value) => Array(10).fill(value))],
    [
      "a slow step after an async one",
      (input) => input.mapAsync(async (value) => value, { concurrency: 500 }),
    ],
  ])("stays short with %s", async (_, before) => {
    let nowMs = 0;
    const task = taskOf((input) => before(input).map(() => (nowMs += 15)), {
      batchSize: new BatchSize(10_000),
      clock: { monotonicMs: () => nowMs },
    });
    task.add(
      "in",
      records(Array(100).fill(1)).map((each) => ({ ...each, key: null })),
    );
    while (task.processor.hasWork) {
      const startMs = nowMs;
      await task.step();
      expect(nowMs - startMs).toBeLessThanOrEqual(500);
    }
  });

  it("lets a timer end it amid synchronous calls", async () => {
    let calls = 0;
    const task = taskOf((input) => input.map(() => calls++), {
      clock: { monotonicMs: () => calls * 100 },
    });
    task.add("in", records(Array(1_000).fill(1)));
    const deadline = new AbortController();
    setTimeout(() => deadline.abort());
    await expect(task.step(deadline.signal)).rejects.toMatchObject({ code: "ABORTED" });
    expect(calls).toBeLessThan(1_000);
  });

  it.each(["table", "globalTable"] as const)(
    "holds few copies of a large row of a %s",
    async (kind) => {
      const value = JSON.stringify("x".repeat(1 << 20));
      const topology = new Topology();
      const table = topology[kind](topic("rows", JSON_VALUES));
      topology.stream(topic("in", JSON_VALUES)).join(table as never, (_, row) => row);
      const task = new StreamTask(topology, {
        batchSize: new BatchSize(),
        readGlobal: async () => [Buffer.from(value)],
      });
      if (kind === "table")
        task.add("rows", [
          { key: "a", value, timestamp: 0 },
          { key: "b", value: "1", timestamp: 9 },
        ]);
      task.add("in", records(Array(200).fill(1)));
      await expect(task.drain()).rejects.toBeInstanceOf(OversizedBatch);
    },
  );

  it("holds few copies of a large state", async () => {
    const batchSize = new BatchSize();
    const large = { initial: () => "", add: () => "x".repeat(1 << 20), value: codecs.string };
    const task = taskOf(
      (input) =>
        input
          .aggregate("s", large)
          .toStream()
          .map(() => 1),
      { batchSize },
    );
    task.add("in", records(Array(50).fill(1)));
    await expect(task.drain()).rejects.toBeInstanceOf(OversizedBatch);
    batchSize.abandoned();
    task.restart();
    task.add("in", records(Array(59).fill(1)));
    expect((await task.drain()).map(({ processed }) => processed).filter(Boolean)).toEqual([
      ...Array(50).fill(1),
      3,
      3,
      3,
    ]);
  });
});

const refuse13 = (value: unknown): number => {
  if (Number(value) === 13) throw new Error("unlucky");
  return Number(value);
};
const CODECS: Record<string, Codec<number>> = {
  "cannot be encoded": codecs.of((value) => String(refuse13(value)), Number),
  "cannot be decoded": codecs.of(String, refuse13),
  "is rejected later": codecs.of(
    async (value) => String(value),
    async (bytes) => refuse13(bytes),
  ),
  "comes back as null": codecs.of(String, (bytes) => (Number(bytes) === 13 ? null : Number(bytes))),
  "is too large": codecs.of((value) => String(value).padEnd(value === 13 ? 999 : 0), Number),
};
const latest = (value) => ({ initial: () => 0, add: (_, each) => each, merge: Math.max, value });
const STORES = {
  aggregate: (value) => (input) => input.aggregate("s", latest(value)),
  window: (value) => (input) =>
    input.window({ sizeMs: 10, graceMs: 0 }).aggregate("s", latest(value)),
  session: (value) => (input) =>
    input.window({ gapMs: 10, graceMs: 0 }).aggregate("s", latest(value)),
  process: (value) => (input) =>
    input.process("s", { state: value, onRecord: (state) => ({ state }) }),
  join: (value) => (input) =>
    input.join(
      input.filter(() => false),
      Math.max,
      { name: "s", withinMs: 10, graceMs: 0, left: value, right: value },
    ),
};
const limitOf = () => ({ safeBytes: 500, check: () => Promise.reject(new Error("too large")) });

describe.each(Object.entries(STORES))("the state of %s", (_, store) => {
  it.each(Object.entries(CODECS))("stays as it was if the new one %s", async (_, codec) => {
    const run = async (values: number[], collectsFailures: boolean) => {
      const task = taskOf(store(codec), { collectsFailures, limitOf });
      task.add("in", records(values));
      const failed = (await task.drain()).flatMap(({ failures }) =>
        failures.map(({ record }) => record.offset),
      );
      const rows = await task.state.scan("s", { gte: Buffer.of(), lt: Buffer.of(255), limit: 99 });
      return { failed, rows };
    };
    await expect(run([1, 13], false)).rejects.toThrow(/offset 1 of in-0: the store "s" .* key "a"/);
    expect(await run([1, 13], true)).toEqual({ ...(await run([1], true)), failed: [1] });
  });
});

it("names stored state that a new codec cannot read", async () => {
  const old = taskOf(STORES.aggregate(codecs.json()));
  old.add("in", records([13]));
  await old.drain();
  const task = taskOf(STORES.aggregate(CODECS["cannot be decoded"]), { state: old.state });
  task.add("in", records([1]), 1);
  await expect(task.drain()).rejects.toThrow(
    'the store "s" cannot read the state of the key "a": unlucky',
  );
});

it("refuses a record for which a join's list has no room", async () => {
  const task = taskOf(STORES.join(codecs.json()), { limitOf });
  task.add("in", records(Array(300).fill(1)));
  await expect(task.drain()).rejects.toThrow(/the store "s" .* key "a": too large/);
});

describe("a transaction with a timeout of 10 s", () => {
  /** The records that each transaction takes of a backlog, which offers twice the last each time. */
  function sizes(waitedMs: (recordsCount: number) => number): number[] {
    const size = new BatchSize(10_000);
    const cost = { asyncMs: 0, bytes: 1, dueRows: 0, elapsedMs: 0, hasMoreDue: false };
    const counts = [50];
    while (counts.length <= 12) {
      let count = 0;
      for (; count < 2 * counts.at(-1) && !size.isSpent; count++) {
        size.started([{ topic: "in", offset: count, key: null, value: null }]);
        size.finished(cost, Infinity);
      }
      size.committed(waitedMs(count));
      counts.push(count);
    }
    return counts;
  }

  it("takes no more than a slow link sends in time", () => {
    const counts = sizes((count) => 10 * count);
    expect([Math.max(...counts), counts.at(-1)]).toEqual([500, 500]);
  });

  it("goes on growing if its commit is slow at any size", () => {
    expect(sizes(() => 3_000).at(-1)).toBeGreaterThan(10_000);
  });
});
