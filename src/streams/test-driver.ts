/** Runs a topology in memory. */

import { systemTimers } from "../adapters/system/system-timers.ts";
import { invalidArgument } from "../client/arguments.ts";
import { integer, optional } from "../client/shapes.ts";
import type { Topic } from "./codecs.ts";
import type { KeptReason } from "./core/kept-records.ts";
import type { Watermark } from "./core/time/input.ts";
import type { OpenStep } from "./core/time/stamps.ts";
import type { Drop, NewestOf, OutputRecord } from "./plan.ts";
import { compile, type QueryablePlan } from "./processor/compile.ts";
import { binaryOf } from "./processor/formats.ts";
import { MemoryState } from "./processor/memory-state.ts";
import { copy, MemoryTask } from "./processor/memory-task.ts";
import { Naming } from "./processor/naming.ts";
import { type StoreTasks, tableQuery } from "./processor/table-query.ts";
import { duration, exactly, graphTopic } from "./topology/arguments.ts";
import type { Topology } from "./topology/topology.ts";
import type { Queryable, TableQuery } from "./topology/types.ts";

export interface TestDriverOptions {
  /** Of every topic. Default 1. */
  readonly partitions?: number | undefined;
}

export interface TestInput<Key, Value> {
  readonly key?: Key | null | undefined;
  readonly value: Value | null;
  /** Default: that of the record sent before, or 0. */
  readonly timestamp?: number | undefined;
  /** Default: that of the key, or the next in turn without one. */
  readonly partition?: number | undefined;
}

export interface TestOutput<Key, Value> {
  readonly key: Key | null;
  readonly value: Value | null;
  readonly timestamp: number;
}

/** A record that a step could not use. */
export interface TestKept {
  readonly reason: KeptReason;
  /** Names the step, the record and the cause. */
  readonly message: string;
  /** Empty for a result of a window or timer. */
  readonly topic: string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly timestamp: number;
  /** Other steps have used it, and would do so again if it were sent back. */
  readonly isPartlyProcessed: boolean;
}

const APPLICATION_ID = "test";
const NAMING = new Naming(APPLICATION_ID);

const testInput = exactly<TestInput<unknown, unknown>>("the record", {
  key: (key) => key ?? null,
  value: (value) => value ?? null,
  timestamp: optional(duration),
  partition: optional(duration),
});
const driverOptions = exactly<TestDriverOptions>("options", {
  partitions: optional(integer(1, 100)),
});

/** Calls take effect in the order in which they are made. An error in a step stops the driver. */
export class TestDriver {
  /** The records that an application would write to its topic for kept records. */
  readonly kept: TestKept[] = [];
  /** How many records were kept for each reason. */
  readonly dropped: Record<"late" | "null", number> & Partial<Record<KeptReason, number>> = {
    late: 0,
    null: 0,
  };
  /** How many records have missed the table's row, the session or the timer of their own time. */
  outOfOrder = 0;
  readonly #plan: QueryablePlan;
  readonly #partitions: number;
  readonly #tasks: MemoryTask[] = [];
  readonly #globals = new MemoryState();
  readonly #readers = new Map<string, readonly MemoryTask[]>();
  readonly #unread = new Map<string, OutputRecord[]>();
  readonly #watermarks = new Map<string, Watermark[]>();
  /** The newest time among the records that the current run began with, by topic. */
  readonly #backlogMs = new Map<string, number>();
  readonly #signal = new AbortController().signal;
  #lastCall: Promise<unknown> = Promise.resolve();
  #lastRun: Promise<void> = Promise.resolve();
  #timestamp = 0;
  #clockMs = 0;
  /** It stands still during a run, so that the run ends. */
  #wallMs = 0;
  #keyless = 0;
  #isPaused = false;

  constructor(topology: Topology, options: TestDriverOptions = {}) {
    const { partitions = 1 } = driverOptions(options);
    this.#partitions = partitions;
    this.#plan = compile(topology, APPLICATION_ID);
    for (const subtopology of this.#plan.subtopologies) {
      const tasks = Array.from(
        { length: partitions },
        (_, partition) =>
          new MemoryTask(subtopology, {
            partition,
            tasksOf: () => partitions,
            readGlobal: (topic, keys) => this.#globals.getMany(topic, keys),
            newestMs: (topic, newestOf) => this.#newestMs(topic, newestOf),
            collectsFailures: false,
            clock: { monotonicMs: () => this.#clockMs, wallMs: () => this.#wallMs },
            // A test may have faked `setImmediate`, and has no heartbeats to send.
            timers: { ...systemTimers, yield: async () => undefined },
          }),
      );
      this.#tasks.push(...tasks);
      for (const { topic } of subtopology.sources) this.#readers.set(topic, tasks);
      for (const { topic, isRepartition } of subtopology.sinks)
        if (!isRepartition) this.#unread.set(topic, []);
    }
  }

  /** Resolves when the records, and everything that follows from them, have been processed. */
  send<Key, Value>(
    topic: Topic<Key, Value>,
    records: NoInfer<TestInput<Key, Value> | readonly TestInput<Key, Value>[]>,
  ): Promise<void> {
    return this.#inTurn(async () => {
      const formats = NAMING.topicFormats(graphTopic(topic));
      checkAmong(topic.name, "reads", [...this.#readers.keys(), ...this.#plan.globalTopics]);
      const encoded: OutputRecord[] = [];
      for (const { key, partition, value, timestamp } of [records].flat().map(testInput)) {
        this.#timestamp = timestamp ?? this.#timestamp;
        encoded.push({
          topic: topic.name,
          partition: optional(integer(0, this.#partitions - 1))(partition, "partition"),
          key: key === null ? null : await formats.key.serialize(key),
          value: value === null ? null : await formats.value.serialize(value),
          timestamp: this.#timestamp,
        });
      }
      this.#append(encoded);
      await this.#run();
    });
  }

  /** Returns what the topology has written to the topic since the last call. */
  read<Key, Value>(topic: Topic<Key, Value>): Promise<TestOutput<Key, Value>[]> {
    return this.#inTurn(() => {
      const formats = NAMING.topicFormats(graphTopic(topic));
      checkAmong(topic.name, "writes", [...this.#unread.keys()]);
      const records = this.#unread.get(topic.name)!.splice(0);
      return Promise.all(
        records.map(async ({ key, value, timestamp }) => ({
          key: key === null ? null : ((await formats.key.decode(binaryOf(key))) as Key),
          value: value === null ? null : ((await formats.value.decode(binaryOf(value))) as Value),
          timestamp,
        })),
      );
    });
  }

  query<Key, Result>(table: Queryable<Key, Result>): TableQuery<Key, Result> {
    const store = this.#plan.storeOf(table);
    const tasks = this.#readers.get(store.subtopology.sources[0]!.topic)!;
    const ask: StoreTasks["ask"] = (partition, question) =>
      store.answer(tasks[partition]!.state, question);
    const query = tableQuery(store, { count: async () => tasks.length, ask, askOnce: ask });
    const inTurn = <Result>(call: () => Promise<Result>): Promise<Result> => this.#inTurn(call);
    return {
      get: (key, range) => inTurn(() => query.get(key, range)),
      page: (options) => inTurn(() => query.page(options)),
      async *rows(range) {
        await inTurn(async () => undefined);
        yield* query.rows(range);
      },
    } satisfies typeof query as unknown as TableQuery<Key, Result>;
  }

  /** Lets time pass without input, for steps with `closeAfterIdleMs`. */
  idle(durationMs: number): Promise<void> {
    return this.#inTurn(() => {
      this.#clockMs += duration(durationMs, "durationMs");
      return this.#run();
    });
  }

  /** Lets sent records pile up as a backlog. Otherwise each `send` finds all other inputs idle. */
  pause(): Promise<void> {
    return this.#inTurn(async () => {
      this.#isPaused = true;
    });
  }

  /** Processes the backlog of all topics, in the order of time. */
  resume(): Promise<void> {
    return this.#inTurn(() => {
      this.#isPaused = false;
      return this.#run();
    });
  }

  #inTurn<Result>(call: () => Promise<Result>): Promise<Result> {
    const result = this.#lastCall.then(call);
    this.#lastCall = result.catch(() => undefined);
    return result;
  }

  /** Once a run has failed, every later one rejects with the same error. */
  #run(): Promise<void> {
    this.#lastRun = this.#lastRun.then(async () => {
      if (this.#isPaused) return;
      this.#wallMs = Date.now() + this.#clockMs;
      this.#backlogMs.clear();
      await this.#settle();
      for (let isBusy = true; isBusy;) {
        isBusy = false;
        for (const task of this.#tasks) {
          task.processor.onQuiet({ atMs: this.#clockMs, open: this.#openBefore(task) });
          if (!task.processor.hasWork) continue;
          isBusy = true;
          await this.#settle();
        }
      }
    });
    return this.#lastRun;
  }

  #openBefore({ subtopology }: MemoryTask): OpenStep[] {
    return subtopology.upstreamTopics
      .flatMap((topic) => this.#readers.get(topic)!)
      .flatMap(({ processor }) => processor.openSteps);
  }

  /** Runs all tasks until nothing is left, and treats the inputs that they wait for as idle. */
  async #settle(): Promise<void> {
    for (let isBusy = true; isBusy;) {
      isBusy = false;
      for (const task of this.#tasks) {
        const result = await task.step(this.#watermarks, this.#signal);
        if (result === undefined) continue;
        isBusy = true;
        for (const drop of result.drops) this.#keep(drop);
        for (const { count } of result.outOfOrder) this.outOfOrder += count;
        this.#append(result.outputs);
        for (const record of result.outputs) {
          this.#unread
            .get(record.topic)
            ?.push({ ...record, key: copy(record.key), value: copy(record.value) });
        }
      }
      isBusy ||= this.#markIdle();
    }
  }

  #keep({ record: { key, timestamp, topic, value }, ...cause }: Drop): void {
    this.kept.push({ ...cause, topic, key, value, timestamp });
    this.dropped[cause.reason] = (this.dropped[cause.reason] ?? 0) + 1;
  }

  async #newestMs(topic: string, newestOf: NewestOf): Promise<number> {
    if (!this.#backlogMs.has(topic)) {
      const last = this.#readers.get(topic)!.flatMap((task) => task.lastRecords(topic));
      this.#backlogMs.set(topic, await newestOf(last));
    }
    return Math.max(this.#backlogMs.get(topic)!, this.#seenMs(topic));
  }

  #seenMs(topic: string): number {
    const tasks = this.#readers.get(topic)!;
    return Math.max(...tasks.map(({ processor }) => processor.inputs.seenMs(topic)));
  }

  #markIdle(): boolean {
    const seen = new Map([...this.#readers.keys()].map((topic) => [topic, this.#seenMs(topic)]));
    return this.#tasks.map((task) => task.markIdle(seen)).includes(true);
  }

  #append(records: readonly OutputRecord[]): void {
    for (const record of records) {
      const { key, partition, topic, value } = record;
      const tasks = this.#readers.get(topic);
      tasks?.[partition ?? this.#partitionOf(tasks[0]!, copy(key))]?.append(record);
      if (key === null || !this.#plan.globalTopics.includes(topic)) continue;
      this.#globals.apply([{ store: topic, key: copy(key)!, value: copy(value) }]);
    }
  }

  #partitionOf({ subtopology }: MemoryTask, key: Uint8Array | null): number {
    return key === null
      ? this.#keyless++ % this.#partitions
      : subtopology.partitionOf(key, this.#partitions);
  }
}

function checkAmong(topic: string, verb: string, topics: readonly string[]): void {
  if (topics.includes(topic)) return;
  throw invalidArgument("topic", topic, `one that the topology ${verb}: ${topics.join(", ")}`);
}
