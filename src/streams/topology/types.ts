/** The streams and tables of a topology, as an application sees them. */
import type { PartitionerFunction } from "../../client/producer/core/partitioner.ts";
import type { Codec, Codecs, Topic } from "../codecs.ts";
import type { RecordInfo, Windowed } from "../core/operator.ts";
import type { ProcessContext, ProcessResult } from "../core/operators/process.ts";
import type { TimeRange } from "../plan.ts";
import type { AsyncInfo } from "../processor/map-async.ts";

type Mapper<Key, Value, Result> = (value: Value, info: RecordInfo<Key | null>) => Result;

/** Records in order. Several steps may read one stream, so none may modify a record's value. */
export interface Stream<Key, Value> {
  filter<Kept extends Value>(
    predicate: (value: Value, info: RecordInfo<Key | null>) => value is Kept,
  ): Stream<Key, Kept>;
  filter(predicate: Mapper<Key, Value, boolean>): Stream<Key, Value>;
  map<Result>(mapper: Mapper<Key, Value, Result>): Stream<Key, Result>;
  flatMap<Result>(mapper: Mapper<Key, Value, readonly Result[]>): Stream<Key, Result>;
  /** Like `map`, but calls for different keys overlap. A call is repeated if its transaction aborts. */
  mapAsync<Result>(
    mapper: (value: Value, info: AsyncInfo<Key | null>) => PromiseLike<Result>,
    options?: MapAsyncOptions,
  ): Stream<Key, Result>;
  merge<Other>(other: Stream<Key, Other>): Stream<Key, Value | Other>;
  /** Changes the key, and moves each record to its new partition through a repartition topic. */
  keyBy<NewKey>(
    name: string,
    selector: Mapper<Key, Value, NoInfer<NewKey> | null>,
    codecs: Codecs<NewKey, Value>,
  ): Stream<NewKey, Value>;
  /** A record with a null key or value goes to the kept records. If `add` returns null, the key's row is deleted. */
  aggregate<Result>(
    name: string,
    options: AggregateOptions<Key, NonNullable<Value>, Result>,
  ): Table<Key, NonNullable<Result>>;
  count(name: string): Table<Key, number>;
  window(options: TimeWindowOptions): TimeWindowedStream<Key, Value>;
  window(options: SessionWindowOptions): SessionWindowedStream<Key, Value>;
  /** Emits a result for each partner in a table or in another stream. A record without a table's row goes to the kept records. */
  readonly join: Join<Key, NonNullable<Value>, never>;
  /** Like `join`, but a record without a partner is joined with null. */
  readonly leftJoin: Join<Key, NonNullable<Value>, null>;
  /** Runs handlers that have a state and a timer for each key. */
  process<State, Output = never>(
    name: string,
    options: ProcessOptions<Key, Value, State, Output>,
  ): Stream<Key, Output>;
  /** Writes the records to a topic. A null value becomes a tombstone. */
  to(topic: OutputTopic<Key, NonNullable<Value>>): void;
}

/** A topic whose codecs can write these keys and values. */
export interface OutputTopic<Key, Value> {
  readonly name: string;
  readonly key: Pick<Codec<Key>, "serializer">;
  readonly value: Pick<Codec<Value>, "serializer">;
}

export interface Join<Key, Value, Missing> {
  <Other, Result>(
    table: Table<Key, Other> | GlobalTableSource<Key, Other>,
    joiner: (value: Value, row: Other | Missing) => Result,
  ): Stream<Key, Result>;
  <OtherKey, Other, Result>(
    table: GlobalTableSource<OtherKey, Other>,
    joiner: (value: Value, row: Other | Missing) => Result,
    options: { readonly key: Mapper<Key, Value, NoInfer<OtherKey> | null> },
  ): Stream<Key, Result>;
  <Other, Result>(
    stream: Stream<Key, Other>,
    joiner: (left: Value, right: NonNullable<Other> | Missing) => Result,
    options: StreamJoinOptions<Value, NoInfer<NonNullable<Other>>>,
  ): Stream<Key, Result>;
}

declare const QUERY: unique symbol;

/** A store that `query` can read. */
export interface Queryable<Key, Result> {
  readonly name: string;
  /** Exists only as a type. */
  readonly [QUERY]?: (key: Key) => Result;
}

export interface Query<Key, Result> {
  get(key: Key, range?: TimeRange): Promise<Result>;
}

/** Selects keys of `codecs.string` or `codecs.bytes`, which are compared by their bytes. */
export interface KeyRange<Key> {
  readonly prefix?: Key | undefined;
  /** The first key, inclusive. */
  readonly from?: Key | undefined;
  /** The last key, inclusive. */
  readonly to?: Key | undefined;
}

export interface PageOptions<Key> extends KeyRange<Key> {
  /** The most rows of the page, up to 10,000. Default 100. */
  readonly limit?: number | undefined;
  /** That of the page before. It works on every instance, and does not expire. */
  readonly cursor?: string | undefined;
}

export interface TableRow<Key, Value> {
  readonly key: Key;
  readonly value: Value;
}

export interface TablePage<Key, Value> {
  readonly rows: TableRow<Key, Value>[];
  /** Null on the last page. */
  readonly cursor: string | null;
}

/** Reads rows in the order of their keys' bytes. Each row is committed, but they are not of one moment. */
export interface TableScan<Key, Value> {
  /** All rows, or those of the range. Its memory does not grow with the table. */
  rows(range?: KeyRange<Key>): AsyncIterableIterator<TableRow<Key, Value>>;
  page(options?: PageOptions<Key>): Promise<TablePage<Key, Value>>;
}

/** Only a table without windows has `rows` and `page`. */
export type TableQuery<Key, Result> = Query<Key, Result> &
  (undefined extends Result ? TableScan<Key, NonNullable<Result>> : unknown);

/** The latest value of each key. */
export interface Table<Key, Value> extends Queryable<Key, Value | undefined> {
  /** Every update. A deletion has the value null. */
  toStream(): Stream<Key, Value | null>;
  join<Other, Result>(
    other: Table<Key, Other>,
    joiner: (left: Value, right: Other) => NoInfer<Result>,
    options: TableJoinOptions<Result>,
  ): Table<Key, Result>;
  leftJoin<Other, Result>(
    other: Table<Key, Other>,
    joiner: (left: Value, right: Other | null) => NoInfer<Result>,
    options: TableJoinOptions<Result>,
  ): Table<Key, Result>;
}

/** A table of which every instance has all rows, so a stream can join it by any key. */
export interface GlobalTableSource<Key, Value> {
  readonly topic: Topic<Key, Value>;
}

export interface TimeWindowedStream<Key, Value> {
  aggregate<Result>(
    name: string,
    options: AggregateOptions<Key, Value, Result>,
  ): WindowedTable<Key, Result>;
  count(name: string): WindowedTable<Key, number>;
}

export interface SessionWindowedStream<Key, Value> {
  aggregate<Result>(
    name: string,
    options: SessionAggregateOptions<Key, Value, Result>,
  ): WindowedTable<Key, Result, Result | null>;
  count(name: string): WindowedTable<Key, number, number | null>;
}

export interface WindowedTable<Key, Value, Update = Value>
  extends Queryable<Key, Windowed<Value>[]> {
  /** Every update. A session that another replaces gets an update whose `value` is null. */
  toStream(): Stream<Key, Windowed<Update>>;
  /** One result for each window, when it closes. */
  final(): Stream<Key, Windowed<Value>>;
}

/** "murmur2" is the default of Ottla's SDK and Kafka's Java client, and "crc32" that of librdkafka. */
export type SourcePartitioner = "murmur2" | "crc32" | PartitionerFunction;

export interface SourceOptions<Key, Value> {
  /** Returns a record's event time, in whole ms since the Unix epoch. A tombstone's value is null. Default: its timestamp. */
  readonly timestamp?: ((value: Value, info: RecordInfo<Key | null>) => number) | undefined;
  /** A time is wrong if it is further ahead of the clock, or of its record's own timestamp. Default 60,000. Set it if times in the future are right, and must move event time. */
  readonly maxAheadMs?: number | undefined;
  /** A time is wrong if it is further behind the newest time in its topic. Default: ten years. */
  readonly maxBehindMs?: number | undefined;
  /** The partitioner that the topic is written with. Default: "murmur2" for a join, otherwise what its keys show. */
  readonly partitioner?: SourcePartitioner | undefined;
}

export interface MapAsyncOptions {
  /** Calls in flight in one task. Default 16. */
  readonly concurrency?: number | undefined;
  /** A call that takes longer fails. Default 5,000. */
  readonly timeoutMs?: number | undefined;
}

export interface AggregateOptions<Key, Value, Result> {
  readonly initial: () => Result;
  /** It may modify and return `aggregate`. */
  readonly add: (aggregate: Result, value: Value, info: RecordInfo<Key>) => Result;
  readonly value: Codec<Result>;
}

export interface SessionAggregateOptions<Key, Value, Result>
  extends AggregateOptions<Key, Value, Result> {
  /** Combines two sessions that a record connects. */
  readonly merge: (earlier: Result, later: Result) => Result;
}

interface WindowOptions {
  /** How long a window accepts out-of-order records after its end. */
  readonly graceMs: number;
  /** After this long without input, event time follows the clock. Results then depend on the clock. */
  readonly closeAfterIdleMs?: number | undefined;
}

export interface TimeWindowOptions extends WindowOptions {
  readonly sizeMs: number;
  /** The distance between the starts of hopping windows. Default `sizeMs`. */
  readonly advanceMs?: number | undefined;
  /** How long queries can still read a closed window, in event time. Default 0. */
  readonly keepClosedMs?: number | undefined;
}

export interface SessionWindowOptions extends WindowOptions {
  /** Records of a key that are at most this far apart share a session. */
  readonly gapMs: number;
}

export interface StreamJoinOptions<Left, Right> {
  /** Of the store that keeps the records of both sides. */
  readonly name: string;
  /** The largest difference between the timestamps of a pair. */
  readonly withinMs: number;
  /** A record waits for partners until event time is `withinMs` and this much past it. */
  readonly graceMs: number;
  readonly left: Codec<Left>;
  readonly right: Codec<Right>;
  /** For a `leftJoin`: after this long without input, its time follows the wall clock. */
  readonly closeAfterIdleMs?: number | undefined;
}

export interface TableJoinOptions<Result> {
  /** Of the store that keeps the joined rows. */
  readonly name: string;
  readonly value: Codec<Result>;
}

export interface ProcessOptions<Key, Value, State, Output> {
  readonly state: Codec<State>;
  readonly onRecord: (
    value: Value,
    context: ProcessContext<Key, State>,
  ) => ProcessResult<NoInfer<State>, Output> | undefined;
  /** The context's `timestamp` is the time for which the timer was set. */
  readonly onTimer?: (
    context: ProcessContext<Key, State>,
  ) => ProcessResult<NoInfer<State>, Output> | undefined;
  /** After this long without input, the timers follow the wall clock. */
  readonly closeAfterIdleMs?: number | undefined;
}
