import * as fc from "fast-check";
import { expect, it } from "vitest";
import { systemTimers } from "../../src/adapters/system/system-timers.ts";
import { partitionOfKey } from "../../src/core/base/murmur2.ts";
import { Prng } from "../../src/core/base/prng.ts";
import { BatchSize } from "../../src/streams/core/batch-size.ts";
import { NO_WATERMARK } from "../../src/streams/core/time/input.ts";
import { decodeNote, outletId } from "../../src/streams/core/time/stamps.ts";
import * as library from "../../src/streams/index.ts";
import type {
  InputRecord,
  OutputRecord,
  Processor,
  StateChange,
  Subtopology,
} from "../../src/streams/plan.ts";
import { compile } from "../../src/streams/processor/compile.ts";
import { MemoryState } from "../../src/streams/processor/memory-state.ts";
import { copy } from "../../src/streams/processor/memory-task.ts";
import { type Case, GLOBAL_TOPIC, randomCase } from "../../tools/differential/streams/cases.ts";
import { topologyOf } from "../../tools/differential/streams/topologies.ts";
import { batchResults } from "../../tools/streams/batch.ts";
import { scheduleOf } from "../../tools/streams/case.ts";
import { differenceOf } from "../../tools/streams/compare.ts";
import { randomCase as randomBatchCase } from "../../tools/streams/generate.ts";
import { applicationOf, RESULTS_TOPIC, recordOf } from "../../tools/streams/topology.ts";

const PARTITIONS = [0, 1, 2];
const { signal } = new AbortController();

class Logs {
  readonly all = new Map<string, InputRecord[]>();
  readonly notes = new Map<string, string>();

  of(topic: string, partition: number): InputRecord[] {
    const name = `${topic}-${partition}`;
    if (!this.all.has(name)) this.all.set(name, []);
    return this.all.get(name)!;
  }

  append({ headers = [], key, timestamp, topic, value, ...given }: OutputRecord): void {
    const partition = given.partition ?? partitionOfKey(copy(key ?? "")!, PARTITIONS.length);
    const log = this.of(topic, partition);
    const stored = headers.map((header) => ({ key: header.key, value: copy(header.value) }));
    log.push({
      topic,
      partition,
      offset: log.length,
      timestamp,
      key: copy(key),
      value: copy(value),
      headers: stored,
    });
  }
}

/** With a `prng`, it fetches, commits and aborts at random, and has room for only a few records and due rows. */
function* task(
  subtopology: Subtopology,
  partition: number,
  logs: Logs,
  seen: Map<string, number>,
  prng: Prng | undefined,
): Generator<Promise<boolean>, never> {
  const state = new MemoryState();
  const topics = subtopology.sources.map(({ topic }) => topic);
  const committed = new Map(topics.map((topic) => [topic, { offset: 0, note: "" }]));
  const positions = new Map<string, number>();
  const hasUnfetched = (topic: string): boolean =>
    positions.get(topic)! < logs.of(topic, partition).length;
  const batchSize = new BatchSize();
  if (prng?.chance(1, 2)) batchSize.started = () => prng.pick([1, 3, 100]);
  let open: OutputRecord[] | undefined;
  let unstored: readonly StateChange[] = [];
  let processor: Processor;
  const start = (): void => {
    open = undefined;
    for (const [topic, { offset }] of committed) positions.set(topic, offset);
    processor = subtopology.createProcessor({
      partition,
      state,
      committed,
      hasUnfetched,
      batchSize,
      tasksOf: () => PARTITIONS.length,
      heldBytes: prng?.pick([1, 5_000]) ?? Infinity,
      readGlobal: async (_, keys) => keys,
      collectsFailures: false,
      clock: { monotonicMs: () => 0, wallMs: () => Number.MAX_SAFE_INTEGER },
      timers: systemTimers,
    });
  };
  const step = async (): Promise<boolean> => {
    const { inputs } = processor;
    const ends = new Map(topics.map((topic) => [topic, logs.of(topic, partition).length]));
    let isBusy = false;
    for (const topic of topics) {
      const from = inputs.wanted(topic);
      if (from === undefined) continue;
      if (from !== "next") inputs.seek(topic, positions.set(topic, from).get(topic)!);
      const markIdle = hasUnfetched(topic) ? undefined : inputs.demand(topic, seen, ends);
      markIdle?.();
      isBusy ||= markIdle !== undefined || hasUnfetched(topic);
      const at = positions.get(topic)!;
      const records = logs
        .of(topic, partition)
        .slice(at, at + (prng?.pick([0, 1, 3, 10, 30]) ?? Infinity));
      positions.set(topic, at + records.length);
      await inputs.add(topic, records);
      const upstream = subtopology.writers.get(topic);
      if (upstream === undefined || hasUnfetched(topic)) continue;
      const notes = PARTITIONS.map((each) =>
        decodeNote(logs.notes.get(`${upstream}-${each}`) ?? ""),
      );
      inputs.advance(
        topic,
        notes.map(({ outlets }) => outlets.get(outletId(topic)) ?? NO_WATERMARK),
      );
    }
    if (processor.hasWork) open = [...(open ?? []), ...(await processor.process(signal)).outputs];
    state.apply(unstored);
    processor.changesStored();
    unstored = [];
    if (open === undefined) return isBusy;
    if (prng?.chance(1, 20)) start();
    else if (!prng?.chance(1, 2)) {
      for (const record of open) logs.append(record);
      for (const topic of topics) {
        const offset = inputs.pendingOffset(topic) ?? positions.get(topic)!;
        committed.set(topic, { offset, note: inputs.note(topic, offset) });
        logs.notes.set(`${topic}-${partition}`, committed.get(topic)!.note);
        seen.set(topic, Math.max(seen.get(topic) ?? -1, inputs.seenMs(topic)));
      }
      unstored = processor.takeChanges();
      open = undefined;
    }
    return true;
  };
  start();
  for (;;) yield step();
}

/** The committed output of each topic and key, in order. */
async function run(
  topology: object,
  records: readonly OutputRecord[],
  prng?: Prng,
): Promise<Record<string, string[]>> {
  const logs = new Logs();
  const seen = new Map<string, number>();
  for (const record of records) if (record.topic !== GLOBAL_TOPIC) logs.append(record);
  const tasks = compile(topology, "app").subtopologies.flatMap((subtopology) =>
    PARTITIONS.map((partition) => ({
      steps: task(subtopology, partition, logs, seen, prng),
      speed: prng?.pick([1, 1, 10]) ?? 1,
    })),
  );
  for (let isBusy = true; isBusy;) {
    isBusy = false;
    for (const { speed, steps } of tasks) {
      for (let turn = 0; turn < speed && (await steps.next().value); turn++) isBusy = true;
    }
  }
  const results: Record<string, string[]> = {};
  for (const { key, timestamp, topic, value } of [...logs.all.values()].flat()) {
    if (!topic.startsWith("out") && topic !== RESULTS_TOPIC) continue;
    results[`${topic} ${key}`] ??= [];
    results[`${topic} ${key}`]!.push(`${value} ${timestamp}`);
  }
  return results;
}

/** An aggregate after each `keyBy` makes its records' order matter. */
function ordered({ records, steps }: Case): Case {
  const folds = steps.flatMap(({ kind }, at) =>
    kind === "keyBy" || kind === "merge" ? { kind: "aggregate", inputs: [at], times: [] } : [],
  );
  return { records, steps: [...steps, ...folds] };
}

it("results do not depend on fetches, batches, commits, aborts or the pace of other tasks", async () => {
  const property = fc.asyncProperty(fc.noShrink(fc.noBias(fc.nat())), async (seed) => {
    const given = ordered(randomCase(seed, { isForKafka: false }));
    const topology = topologyOf(given);
    expect(await run(topology, given.records, new Prng(seed))).toEqual(
      await run(topology, given.records),
    );
  });
  await fc.assert(property, { numRuns: 50 });
});

it("held records keep their order, whatever the batches, commits and aborts", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const given = { ...randomBatchCase(seed, true), partitions: PARTITIONS.length };
    if (given.steps.some(({ kind }) => kind === "globalJoin")) continue;
    const records = scheduleOf(given).map((each) => ({
      topic: each.topic,
      ...recordOf(given, each),
    }));
    const lines = Object.values(
      await run(applicationOf(library, given).topology, records, new Prng(seed)),
    );
    const results = lines.flat().map((line) => JSON.parse(line.split(" ")[0]!));
    expect(differenceOf(given, batchResults(given), results), `seed ${seed}`).toBeUndefined();
  }
});
