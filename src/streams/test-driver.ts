/** Runs a topology in memory, with one partition for each topic. */
import { systemTimers } from "../adapters/system/system-timers.ts";
import { invalidArgument } from "../client/arguments.ts";
import { optional } from "../client/shapes.ts";
import type { Topic } from "./codecs.ts";
import type { InputRecord, OutputRecord, Plan, Processor } from "./plan.ts";
import { compile } from "./processor/compile.ts";
import { binaryOf } from "./processor/formats.ts";
import { MemoryState } from "./processor/memory-state.ts";
import { Naming } from "./processor/naming.ts";
import { duration, exactly, graphTopic } from "./topology/arguments.ts";
import type { Topology } from "./topology/topology.ts";
import type { Query, Queryable } from "./topology/types.ts";

export interface TestInput<Key, Value> {
  readonly key?: Key | null | undefined;
  readonly value: Value | null;
  /** Default: that of the record sent before, or 0. */
  readonly timestamp?: number | undefined;
}

export interface TestOutput<Key, Value> {
  readonly key: Key | null;
  readonly value: Value | null;
  readonly timestamp: number;
}

const APPLICATION_ID = "test";
const NAMING = new Naming(APPLICATION_ID);

const testInput = exactly<TestInput<unknown, unknown>>("the record", {
  key: (key) => key ?? null,
  value: (value) => value ?? null,
  timestamp: optional(duration),
});

/** Calls take effect in the order in which they are made. An error in a step stops the driver. */
export class TestDriver {
  /** How many records the operators have skipped: too late, or with a null key or value. */
  readonly dropped = { late: 0, null: 0 };
  readonly #plan: Plan;
  readonly #state = new MemoryState();
  readonly #globals = new MemoryState();
  readonly #readers = new Map<string, Processor>();
  readonly #unread = new Map<string, InputRecord[]>();
  readonly #offsets = new Map<string, number>();
  readonly #signal = new AbortController().signal;
  #lastCall: Promise<unknown> = Promise.resolve();
  #lastRun: Promise<void> = Promise.resolve();
  #timestamp = 0;
  #clockMs = 0;

  constructor(topology: Topology) {
    this.#plan = compile(topology, APPLICATION_ID);
    for (const { createProcessor, sinks, sources } of this.#plan.subtopologies) {
      const processor = createProcessor({
        state: this.#state,
        readGlobal: (topic, keys) => this.#globals.getMany(topic, keys),
        hasUnfetched: () => false,
        collectsFailures: false,
        clock: { monotonicMs: () => this.#clockMs },
        timers: systemTimers,
      });
      for (const { topic } of sources) this.#readers.set(topic, processor);
      for (const { topic, isRepartition } of sinks) if (!isRepartition) this.#unread.set(topic, []);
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
      for (const { key, value, timestamp } of [records].flat().map(testInput)) {
        this.#timestamp = timestamp ?? this.#timestamp;
        encoded.push({
          topic: topic.name,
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
          key: key && ((await formats.key.decode(binaryOf(key))) as Key),
          value: value && ((await formats.value.decode(binaryOf(value))) as Value),
          timestamp,
        })),
      );
    });
  }

  query<Key, Result>(table: Queryable<Key, Result>): Query<Key, Result> {
    const store = this.#plan.storeOf(table);
    return {
      get: (key, range = {}) =>
        this.#inTurn(async () => {
          const answer = await store.read(this.#state, await store.encodeKey(key), range);
          return (await store.decode(answer)) as Result;
        }),
    };
  }

  /** Lets time pass without input, for windows with `closeAfterIdleMs`. */
  idle(durationMs: number): Promise<void> {
    return this.#inTurn(() => {
      this.#clockMs += duration(durationMs, "durationMs");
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
      for (;;) {
        const processor = [...this.#readers.values()].find(({ hasWork }) => hasWork);
        if (processor === undefined) return;
        const { dropped, outputs } = await processor.process(this.#signal);
        this.#state.apply(processor.takeChanges());
        processor.changesStored();
        this.dropped.late += dropped.late;
        this.dropped.null += dropped.null;
        for (const record of this.#append(outputs)) this.#unread.get(record.topic)?.push(record);
      }
    });
    return this.#lastRun;
  }

  #append(outputs: readonly OutputRecord[]): InputRecord[] {
    const records = outputs.map(({ topic, key, value, timestamp }): InputRecord => {
      const offset = this.#offsets.get(topic) ?? 0;
      this.#offsets.set(topic, offset + 1);
      return {
        topic,
        partition: 0,
        offset,
        timestamp,
        key: copy(key),
        value: copy(value),
        headers: [],
      };
    });
    for (const [topic, processor] of this.#readers) {
      processor.add(
        topic,
        records.filter((record) => record.topic === topic),
      );
    }
    for (const { topic, key, value } of records) {
      if (key === null || !this.#plan.globalTopics.includes(topic)) continue;
      this.#globals.apply([{ store: topic, key, value }]);
    }
    return records;
  }
}

function copy(data: Uint8Array | string | null): Buffer | null {
  return data === null ? null : Buffer.from(data);
}

function checkAmong(topic: string, verb: string, topics: readonly string[]): void {
  if (topics.includes(topic)) return;
  throw invalidArgument("topic", topic, `one that the topology ${verb}: ${topics.join(", ")}`);
}
