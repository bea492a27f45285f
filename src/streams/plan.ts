/** What a compiled topology offers to the code that runs it: `Streams` or `TestDriver`. */
import type { Clock, Timers } from "../ports/clock.ts";
import type { Entry } from "../ports/key-value-store.ts";
import type { BatchSize } from "./core/batch-size.ts";

export interface Plan {
  readonly subtopologies: readonly Subtopology[];
  /** Every instance keeps all partitions of these topics, and catches up before it processes. */
  readonly globalTopics: readonly string[];
  readonly lineage: Lineage;
  /** Takes a table or windowed table of this topology, or its name. Throws INVALID_ARGUMENT. */
  storeOf(table: unknown): QueryableStore;
}

export interface Lineage {
  /** For each source, the internal topics in which a record would count twice if it were read again. */
  readonly fed: ReadonlyMap<string, readonly string[]>;
  /** By the store's name. */
  readonly origins: ReadonlyMap<string, StoreOrigin>;
}

/** A store copies a topic, joins tables, or accumulates the records of a stream. */
export type StoreOrigin =
  | { readonly type: "topic"; readonly topic: string }
  | {
      readonly type: "tables" /** A key needs a row in each. */;
      readonly required: readonly string[];
    }
  | { readonly type: "records" };

/** The steps that run together. A task is one partition number of a subtopology. */
export interface Subtopology {
  /** They must have the same partition count. No other subtopology reads them. */
  readonly sources: readonly PlannedTopic[];
  readonly sinks: readonly PlannedTopic[];
  readonly stores: readonly PlannedStore[];
  createProcessor(options: ProcessorOptions): Processor;
}

export interface PlannedTopic {
  readonly topic: string;
  /** The topic is `<applicationId>-<name>-repartition`, and the application creates it. */
  readonly isRepartition: boolean;
}

export interface PlannedStore {
  /** Unique in the topology, and made of the characters of a topic name. */
  readonly name: string;
  /** `<applicationId>-<name>-changelog`. Compaction suffices: expired rows get tombstones. */
  readonly changelogTopic: string;
}

/** One task's committed state. Each store has its own keys, which compare as unsigned bytes. */
export interface StateReader {
  getMany(store: string, keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
  /** In ascending order. Returns fewer than `limit` entries only if the range has no more. */
  scan(store: string, range: ScanRange): Promise<readonly Entry[]>;
}

export interface ScanRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly limit: number;
}

export interface ProcessorOptions {
  readonly state: StateReader;
  /** Looks up record values by record keys in one of `globalTopics`. */
  readGlobal(
    topic: string,
    keys: readonly Uint8Array[],
  ): Promise<readonly (Uint8Array | undefined)[]>;
  /** Whether the partition has, or may have, records that `add` has not been given yet. */
  hasUnfetched(topic: string): boolean;
  /** Return records that fail in `failures`. Otherwise the first one rejects `process`. */
  readonly collectsFailures: boolean;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after">;
  /** Outlives the processor. Whoever passes it must replace a processor that throws `OversizedBatch`. */
  readonly batchSize?: BatchSize;
  /** For a changelog or a sink. Default: no limit. */
  limitOf?(topic: string): RecordLimit;
}

/** The size of the records that a topic accepts. */
export interface RecordLimit {
  /** A key and a value of this many bytes together need no check. */
  readonly safeBytes: number;
  /** Rejects unless a record with this content, and `extraBytes` more, fits once it is compressed. */
  check(content: Uint8Array, extraBytes: number): Promise<void>;
}

/**
 * One task's input queues, operators and uncommitted state. After an abort, an unknown outcome or a
 * rejected `process`, discard it and create another, which starts from the committed state.
 */
export interface Processor {
  /** Queues records of one source, in offset order. Their bytes must stay unchanged. */
  add(topic: string, records: readonly InputRecord[]): void;
  /** The number of records in a source's queue, for backpressure. */
  queued(topic: string): number;
  /** Whether `process` would make progress. With `closeAfterIdleMs`, time alone can make it true. */
  readonly hasWork: boolean;
  /** Runs one batch. Calls must not overlap. Aborting `signal` ends async steps and rejects. */
  process(signal: AbortSignal): Promise<BatchResult>;
  /** Names the input and the slowest step of the latest batch. */
  describeBatch(): string;
  /** The approximate memory of the changes that `takeChanges` would return. */
  readonly changedBytes: number;
  /** Each row that changed since the last call, once. Call it between batches. */
  takeChanges(): readonly StateChange[];
  /** Reports that `state` now has all changes taken so far. Batches may run before this call. */
  changesStored(): void;
}

export interface InputRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
}

/** A valid argument of `Producer.send`, for the default partitioner. */
export interface OutputRecord {
  readonly topic: string;
  readonly key: Uint8Array | string | null;
  readonly value: Uint8Array | string | null;
  readonly timestamp: number;
}

export interface BatchResult {
  /** A batch that closes windows can have outputs and changes without any processed record. */
  readonly processed: number;
  /** For each source that advanced, the offset after its last processed record. */
  readonly offsets: ReadonlyMap<string, number>;
  readonly outputs: readonly OutputRecord[];
  readonly failures: readonly { readonly record: InputRecord; readonly error: unknown }[];
  /** Records that an operator skipped: too late, or with a null key or value. */
  readonly dropped: { readonly late: number; readonly null: number };
}

/** Also the key and value of the changelog's record. Null deletes the row. */
export interface StateChange {
  readonly store: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** Selects the windows that overlap these times, inclusive. */
export interface TimeRange {
  readonly fromMs?: number | undefined;
  readonly toMs?: number | undefined;
}

/** A query has three steps, and only `read` has to run on the instance that owns the key. */
export interface QueryableStore extends PlannedStore {
  readonly subtopology: Subtopology;
  /** The default partitioner maps these bytes to the task. */
  encodeKey(key: unknown): Promise<Uint8Array>;
  read(state: StateReader, key: Uint8Array, range: TimeRange): Promise<Uint8Array>;
  /** Gives a table's value or undefined, or a windowed table's array of `Windowed` values. */
  decode(answer: Uint8Array): Promise<unknown>;
}
