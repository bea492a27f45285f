import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { MAX_DUE_ROWS } from "../../../src/streams/core/due-rows.ts";
import { isStoreFact } from "../../../src/streams/core/rows.ts";
import type { BatchResult } from "../../../src/streams/plan.ts";
import { codecs, type Stream, Topology, topic } from "../../../src/streams/topology/index.ts";
import { StreamTask } from "../../support/stream-task.ts";

const JSON_VALUES = { key: codecs.string, value: codecs.json() };
type Build = (input: Stream<string, unknown>) => Stream<string, unknown>;

function pipeline(build: Build): Topology {
  const topology = new Topology();
  build(topology.stream(topic("in", JSON_VALUES))).to(topic("out", JSON_VALUES));
  return topology;
}

const record = (key: string, value: string | null = "1", timestamp = 0) => ({
  key,
  value,
  timestamp,
});
const manyKeys = (length: number) => Array.from({ length }, (_, at) => record(`k${100_000 + at}`));
const outputsOf = (batches: readonly BatchResult[]) => batches.flatMap(({ outputs }) => outputs);

const timers: Build = (input) =>
  input.process("s", {
    state: codecs.json(),
    onRecord: (_, { timestamp }) => ({ timerMs: timestamp + 10 }),
    onTimer: () => ({ emit: ["due"] }),
  });

describe("state", () => {
  const { value } = JSON_VALUES;
  const join = { name: "s", withinMs: 10, graceMs: 0, left: value, right: value };

  it.each<[string, Build]>([
    ["windows", (input) => input.window({ sizeMs: 10, graceMs: 0 }).count("s").final()],
    ["sessions", (input) => input.window({ gapMs: 10, graceMs: 0 }).count("s").final()],
    [
      "unmatched records",
      (input) =>
        input.leftJoin(
          input.filter(() => false),
          () => 1,
          join,
        ),
    ],
    ["timers", timers],
  ])(
    "emits many due %s in slices, once each across a restart, and deletes them",
    async (_, build) => {
      const task = new StreamTask(pipeline(build));
      const records = manyKeys(MAX_DUE_ROWS + 50);
      task.add("in", records);
      await task.drain();
      task.add("in", [record("later", "1", 100)]);
      const first = await task.step();
      expect([first.outputs.length, task.processor.hasWork]).toEqual([MAX_DUE_ROWS, true]);
      task.commit();
      task.restart();
      const keys = outputsOf([first, ...(await task.drain())]).map(({ key }) => key);
      expect(keys).toEqual(records.map(({ key }) => key));
      task.add("in", [record(null, "1", 100)]);
      await task.drain();
      const all = { gte: Uint8Array.of(0), lt: Uint8Array.of(255), limit: 100 };
      const rows = (await task.state.scan("s", all)).map(({ key }) => Buffer.from(key).toString());
      expect(rows.filter((key) => !isStoreFact(key))).toEqual([]);
    },
  );

  it("fires a timer of the backlog before its key's next record", async () => {
    const task = new StreamTask(pipeline(timers));
    const records = manyKeys(MAX_DUE_ROWS + 2);
    task.add("in", records);
    await task.drain();
    task.add("in", [record(records.at(-1)!.key, "1", 100)]);
    expect(outputsOf(await task.drain())).toHaveLength(records.length);
  });

  it("evicts committed rows from memory, but never uncommitted ones", async () => {
    const task = new StreamTask(
      pipeline((input) =>
        input
          .aggregate("s", {
            initial: () => "x".repeat(10_000),
            add: (text) => `${text}x`,
            value: codecs.string,
          })
          .toStream()
          .map((text) => text!.length - 10_000),
      ),
    );
    await task.drain();
    task.add("in", manyKeys(1_000));
    await task.step();
    const changes = task.processor.takeChanges();
    task.add("in", manyKeys(1));
    await task.step();
    task.commit(changes);
    const reads = vi.spyOn(task.state, "getMany");
    task.add("in", manyKeys(2));
    expect(outputsOf(await task.drain()).map((each) => each.value)).toEqual(["3", "2"]);
    expect(reads.mock.lastCall?.[1].map(String)).toEqual(["kk100001"]);
  });

  it("writes each changed row once, in the stored format", async () => {
    const task = new StreamTask(
      pipeline((input) => input.window({ sizeMs: 256, graceMs: 0 }).count("s").toStream()),
    );
    await task.drain();
    task.add("in", [record("a", "1", 257), record("a", "1", 258)]);
    await task.step();
    expect(task.commit().map((change) => `${change.key} ${change.value}`)).toEqual([
      "mlayout \0\0\0\0\0\0\0\0windows of 256 ms every 256 ms",
      "t\0\0\0\0\0\0\x01\0a \0\0\0\0\0\0\x01\x022",
      "mtime \0\0\0\0\0\0\x01\x02258",
      `mgrace ${Buffer.alloc(8, 0xff)}0`,
    ]);
  });

  it("refuses a store that was written with other windows", async () => {
    const sized = (sizeMs: number) =>
      pipeline((input) => input.window({ sizeMs, graceMs: 0 }).count("s").final());
    const task = new StreamTask(sized(10));
    task.add("in", [record("a")]);
    await task.drain();
    task.restart(sized(20));
    await expect(task.drain()).rejects.toThrow(/"s" holds windows of 10 ms.* for windows of 20 ms/);
  });
});

describe("failures", () => {
  const fails = (error: unknown) => (): never => {
    throw error;
  };

  it("names the record that stops the task", async () => {
    const task = new StreamTask(pipeline((input) => input));
    task.add("in", [record("a"), record("a", null)], 7);
    await expect(task.drain()).rejects.toThrow(
      /offset 8 of in-0: the value is null; use codecs.nullable/,
    );
  });

  it("collects the records that fail, and processes the others", async () => {
    const build: Build = (input) =>
      input.map((value) => (value === 2 ? fails("two")() : 1 / Number(value)));
    const task = new StreamTask(pipeline(build), { collectsFailures: true });
    task.add("in", [
      ...["0", "2", "{", "4"].map((value) => record("a", value)),
      record("a", "1", -1),
    ]);
    const { drops, failures, outputs, processed } = await task.step();
    expect(failures.map((each) => each.record.offset)).toEqual([0, 1, 2]);
    expect(drops).toMatchObject([{ reason: "wrong-time", record: { offset: 4 } }]);
    expect([outputs.map(({ value }) => value), processed]).toEqual([["0.25"], 5]);
  });

  const finals = (input: Parameters<Build>[0]) =>
    input.window({ sizeMs: 1, graceMs: 0 }).count("s").final();
  const outage = fails(new OttlaError("SCHEMA_REGISTRY_UNAVAILABLE", "outage"));
  const json = codecs.json();

  it.each<Build>([(input) => input.map(outage), (input) => finals(input).map(outage)])(
    "does not blame a record or a result for an outage",
    async (build) => {
      const task = new StreamTask(pipeline(build), { collectsFailures: true });
      task.add("in", [record("a"), record("b", "1", 5)]);
      await expect(task.drain()).rejects.toThrow("outage");
    },
  );

  it.each<[string, Build]>([
    ['{"startMs":0,"endMs":1,"value":1}', (input) => finals(input).map(fails("bug"))],
    ["{ low: Infinity }", (input) => finals(input).map(() => ({ low: Infinity }))],
    [
      "7",
      (input) =>
        input.leftJoin(
          input.filter(() => false),
          fails("bug"),
          { name: "s", withinMs: 1, graceMs: 0, left: json, right: json },
        ),
    ],
    [
      "8",
      (input) =>
        input.process("s", {
          state: json,
          onRecord: (_, { timestamp }) => ({ state: 8, timerMs: timestamp + 1 }),
          onTimer: fails("bug"),
        }),
    ],
  ])("sets aside %s when it fails at its due time, or stops", async (value, build) => {
    const run = (collectsFailures: boolean) => {
      const task = new StreamTask(pipeline(build), { collectsFailures });
      task.add("in", [record("a", "7", 0), record("a", "1", 5)]);
      return task.drain();
    };
    await expect(run(false)).rejects.toThrow('closed window or a timer of the key "a"');
    const batches = await run(true);
    expect(outputsOf(batches)).toEqual([]);
    expect(batches.flatMap(({ failures }) => failures)).toMatchObject([
      { record: { topic: "", key: Buffer.from("a"), value: Buffer.from(value) } },
    ]);
  });

  it.each([{ sizeMs: 1 }, { gapMs: 1 }])(
    "stops at a window of %o that a new codec cannot read",
    async (window) => {
      const version = (value: typeof json) =>
        pipeline((input) => {
          const rule = { initial: () => 0, add: (_: unknown, each: unknown) => each, value };
          return window.gapMs === undefined
            ? input.window({ sizeMs: 1, graceMs: 0 }).aggregate("s", rule).final()
            : input
                .window({ gapMs: 1, graceMs: 0 })
                .aggregate("s", { ...rule, merge: rule.add })
                .final();
        });
      const task = new StreamTask(version(json), { collectsFailures: true });
      task.add("in", [record("a", "7", 0)]);
      await task.drain();
      task.restart(
        version({ ...json, deserializer: (bytes) => (`${bytes}` === "7" ? fails("old")() : 1) }),
      );
      task.add("in", [record("b", "1", 5)], 1);
      await expect(task.drain()).rejects.toThrow('cannot read the state of the key "a": old');
    },
  );
});

describe("mapAsync", () => {
  it("overlaps keys up to the limit, runs one call for each key, and keeps the order", async () => {
    const running = new Set<unknown>();
    let most = 0;
    const call = async (value: unknown, { key }: { key: unknown }): Promise<unknown> => {
      expect(running.has(key)).toBe(false);
      most = Math.max(most, running.add(key).size);
      for (let turns = Number(value) % 4; turns >= 0; turns--) await turn();
      running.delete(key);
      return value;
    };
    const task = new StreamTask(pipeline((input) => input.mapAsync(call, { concurrency: 3 })));
    const records = Array.from({ length: 60 }, (_, at) => record(`k${(at >> 1) % 5}`, `${at}`));
    task.add("in", records);
    expect(outputsOf(await task.drain())).toMatchObject(records);
    expect(most).toBe(3);
  });

  it("keeps a batch short when one key's calls are slow", async () => {
    let nowMs = 0;
    const slow = pipeline((input) => input.mapAsync(async () => (nowMs += 2_000)));
    const task = new StreamTask(slow, { clock: { monotonicMs: () => nowMs } });
    task.add("in", [record("a"), record("a"), record("a")]);
    expect((await task.drain()).map(({ processed }) => processed)).toEqual([1, 1, 1]);
  });

  it("ends a call that hangs, at its timeout or when the batch is aborted", async () => {
    const signals: AbortSignal[] = [];
    const hanging = (timeoutMs: number): StreamTask => {
      const build: Build = (input) =>
        input.mapAsync((_, { signal }) => new Promise(() => signals.push(signal)), { timeoutMs });
      const task = new StreamTask(pipeline(build), { collectsFailures: true });
      task.add("in", [record("a")]);
      return task;
    };
    expect((await hanging(1).step()).failures).toMatchObject([
      { error: { code: "REQUEST_TIMED_OUT" } },
    ]);
    const controller = new AbortController();
    const batch = hanging(1e9).step(controller.signal);
    await turn();
    controller.abort();
    await expect(batch).rejects.toMatchObject({ code: "ABORTED" });
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  });
});
