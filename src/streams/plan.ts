/** What a compiled topology offers to the code that runs it: `Streams` or `TestDriver`. */

import type { Clock, Timers } from "../ports/clock.ts";
import type { Entry } from "../ports/key-value-store.ts";
import type { OrderWarning } from "./core/batch.ts";
import type { BatchSize } from "./core/batch-size.ts";
import type { KeptReason, Origin, Replayed } from "./core/kept-records.ts";
import type { InputRecord, Watermark } from "./core/time/input.ts";
import type { OpenStep, Quiet, Stamp } from "./core/time/stamps.ts";
import type { MarkIdle } from "./core/time/topic-input.ts";
import type { Lineage } from "./lineage.ts";

export type { InputRecord };

export type CopyJudge = (topic: string, origin: Origin) => Replayed | Promise<Replayed>;

export interface Plan {
  readonly subtopologies: readonly Subtopology[];
  /** Every instance keeps all partitions of these topics, and catches up before it processes. */
  readonly globalTopics: readonly string[];
  readonly lineage: Lineage;
}

/** The steps that run together. A task is one partition number of a subtopology. */
export interface Subtopology {
  /** They must have the same partition count. No other subtopology reads them. */
  readonly sources: readonly PlannedTopic[];
  readonly sinks: readonly PlannedTopic[];
  readonly stores: readonly PlannedStore[];
  /** Whether it passes on or follows watermarks. */
  readonly isLinked: boolean;
  /** Whether one of its steps emits results when time passes. */
  readonly holdsResults: boolean;
  /** The `outletId` of each output topic that it leads to, also through a `keyBy`. */
  readonly outputs: readonly number[];
  /** For each source that needs watermarks, the upstream source whose offsets' notes carry them. */
  readonly writers: ReadonlyMap<string, string>;
  /** The sources from which records reach it through repartition topics. */
  readonly upstreamTopics: readonly string[];
  /** Those of its own and upstream sources that count as input for `closeAfterIdleMs`. */
  readonly wakingTopics: readonly string[];
  /** The task that has a key's state, by the partitioner of its sources. */
  partitionOf(key: Uint8Array, count: number): number;
  createProcessor(options: ProcessorOptions): Processor;
}

export interface PlannedTopic {
  readonly topic: string;
  /** The topic is `<applicationId>-<name>-repartition`, and the application creates it. */
  readonly isRepartition: boolean;
}

/** Ends the name of a store that a sink gets for its held records. */
export const HELD_SUFFIX = ".held";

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

/** Finds the newest right time among records of an input topic. */
export type NewestOf = (records: readonly InputRecord[]) => Promise<number>;

export interface ProcessorOptions {
  readonly partition: number;
  /** The partition count of any subtopology's source. */
  readonly tasksOf: (topic: string) => number;
  /** How many tasks write a repartition topic. It shows a change sooner than `tasksOf`. */
  readonly writersOf?: (topic: string) => number | undefined;
  /** Each source's committed offset and its `Inputs.note`. */
  readonly committed?: ReadonlyMap<string, { readonly offset: number; readonly note: string }>;
  /** The memory for one repartition topic's records that wait for other upstream tasks. */
  readonly heldBytes?: number;
  /** The longest that a task which reads its own `keyBy` pauses to let those records return. Default 0. */
  readonly leadPauseMs?: number;
  /** The longest that a task puts off an advance of its time that changes no result. Default 0. */
  readonly deferTimeMs?: number;
  /**
   * The newest time that an input topic has in any partition, or undefined while that is being looked
   * up. It is asked only for very old records. Default: the task's own partition decides.
   */
  readonly newestMs?: (topic: string, newestOf: NewestOf) => number | Promise<number> | undefined;
  /** Default: no original is read again. */
  readonly replayed?: CopyJudge | undefined;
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
  readonly clock: Pick<Clock, "monotonicMs" | "wallMs">;
  readonly timers: Pick<Timers, "after" | "sleep" | "yield">;
  /** Outlives the processor. Whoever passes it must replace a processor that throws `OversizedBatch`. */
  readonly batchSize?: BatchSize;
  /** With it, `Inputs.add` works in slices, and rejects if one takes longer than `timeoutMs`. */
  readonly addLimit?: { readonly timeoutMs: number; readonly signal: AbortSignal };
  /** Warns of something that affects results. Default: a process warning. */
  readonly alert?: (code: string, fields: object, message: string) => void;
  /** For a changelog or a sink. Default: no limit. */
  limitOf?(topic: string): RecordLimit;
}

/** The records that a topic accepts. */
export interface RecordLimit {
  /** Known once the topic has refused a later one. */
  readonly maxTimestamp?: number | undefined;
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
  readonly inputs: Inputs;
  /** Whether a step with `closeAfterIdleMs` needs `onQuiet`. */
  readonly awaitsQuiet: boolean;
  onQuiet(quiet: Quiet): void;
  /** Read it between batches. */
  readonly openSteps: readonly OpenStep[];
  /** Whether `process` would make progress. */
  readonly hasWork: boolean;
  /** Between batches: advances the watermarks, if no step has to run for that. Returns whether it did. */
  passTime(): boolean;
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

/** The input that a task waits for. */
export interface AwaitedInput {
  readonly topic: string;
  /** For a repartition topic, the partition number of the task before it that is furthest behind. */
  readonly upstreamTask: number | null;
}

/** A task's input queues. Times are -1 until they are known. */
export interface Inputs {
  /** Whether a source needs records: the next ones, or those from an offset, after a `seek`. */
  wanted(topic: string): number | "next" | undefined;
  seek(topic: string, offset: number): void;
  /** Queues records in offset order, between batches. Their bytes must stay unchanged. Returns how many. */
  add(topic: string, records: readonly InputRecord[]): Promise<number>;
  /** Raises `seenMs` with records of an input topic that will be added later. */
  preview(topic: string, records: readonly InputRecord[]): Promise<void>;
  /** The offset of the first unprocessed record. Undefined if all that were added are processed. */
  pendingOffset(topic: string): number | undefined;
  /** Between batches: the first record of each queue that waits for a later stage. A timed result has no topic. */
  readonly held: readonly InputRecord[];
  /** The time up to which the task has processed the source's timeline. */
  positionMs(topic: string): number;
  /** The largest time among the source's records. */
  seenMs(topic: string): number;
  readonly awaited: AwaitedInput | undefined;
  /**
   * If anything waits for this empty input, returns the function to call once it proves idle. `seen`
   * has each topic's largest `seenMs` in all tasks, and `ends` the end offsets of this task's inputs.
   */
  demand(
    topic: string,
    seen: ReadonlyMap<string, number>,
    ends: ReadonlyMap<string, number>,
  ): MarkIdle | undefined;
  /** How far the batches so far have written each repartition topic. */
  readonly outlets: readonly { readonly topic: string; readonly watermark: Watermark }[];
  /** Passes each upstream task's watermark, between batches, after all records that preceded it. */
  advance(topic: string, watermarks: readonly Watermark[]): void;
  /** The text to commit with a source's offset. */
  note(topic: string, offset: number): string;
}

/** A record that a step could not use, and that must be kept. */
export interface Drop {
  readonly reason: KeptReason;
  /** It has no topic if it stands for a result of a window or timer. */
  readonly record: InputRecord;
  /** Names the step, the record and the cause. */
  readonly message: string;
  /** Other steps have used it, and would do so again if it were sent back. */
  readonly isPartlyProcessed: boolean;
  /** For a record in the wrong partition, the right one. */
  readonly keyPartition?: number | undefined;
}

/** A valid argument of `Producer.send`, for the default partitioner. */
export interface OutputRecord {
  readonly topic: string;
  readonly key: Uint8Array | string | null;
  readonly value: Uint8Array | string | null;
  readonly timestamp: number;
  readonly headers?: readonly Stamp[] | undefined;
  readonly partition?: number | undefined;
}

export interface BatchResult {
  /** A batch that closes windows can have outputs and changes without any processed record. */
  readonly processed: number;
  readonly outputs: readonly OutputRecord[];
  readonly failures: readonly { readonly record: InputRecord; readonly error: unknown }[];
  readonly drops: readonly Drop[];
  readonly outOfOrder: readonly OrderWarning[];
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
