/** Builds a case with `ottla/streams`. Every step writes its results to one topic. */
import type * as Library from "../../src/streams/index.ts";
import {
  add,
  type Case,
  copiesOf,
  END_MS,
  type Entry,
  type Input,
  keeps,
  keyOf,
  mix,
  onRecord,
  onTimer,
  payloadOf,
  type Reaction,
  START_MS,
  type Step,
  type Value,
} from "./case.ts";

export const GLOBAL_TOPIC = "global";
export const RESULTS_TOPIC = "results";

type Stream = Library.Stream<string, Value>;
type Table = Library.Table<string, number>;

export interface Result extends Entry {
  readonly step: string;
}

export interface Application {
  readonly topology: Library.Topology;
  readonly nodes: ReadonlyMap<string, Stream | Table>;
}

export function recordOf(
  { steps }: Case,
  input: Input,
): { key: string; value: string | null; timestamp: number } {
  const value = payloadOf(steps.find(({ name }) => name === input.topic)!, input);
  // A time in the payload must override the record's own, which is then random.
  const timestamp = START_MS + (value === input.value ? input.atMs : mix(value));
  return { key: input.key, value: value === null ? null : String(value), timestamp };
}

/** `library` can be that of a release. `pause` is the work of a `mapAsync`. */
export function applicationOf(
  { codecs, Topology, topic }: typeof Library,
  { closeAfterIdleMs, steps }: Case,
  pause: (ms: number) => Promise<void> = async () => undefined,
): Application {
  const topology = new Topology();
  const nodes = new Map<string, Stream | Table>();
  const number = codecs.json<number>();
  const numbers = { key: codecs.string, value: codecs.nullable(number) };
  const results = topic(RESULTS_TOPIC, { key: codecs.string, value: codecs.json<Result>() });
  const global = topology.globalTable(topic(GLOBAL_TOPIC, numbers));

  const idle = closeAfterIdleMs === undefined ? {} : { closeAfterIdleMs };
  const nodeOf = (step: Step): Stream | Table => {
    const { name, spanMs = 0, advanceMs, graceMs = 0 } = step;
    const inputs = step.inputs.map((input) => nodes.get(input));
    const [stream, otherStream] = inputs as [Stream, Stream];
    const [table, otherTable] = inputs as [Table, Table];
    // A joiner for `leftJoin` also suits `join`.
    const join = (step.isLeft ? "leftJoin" : "join") as "leftJoin";
    const pair = (left: Value, right: Value): number => mix(left, right);
    const sum = {
      initial: () => 0,
      add: (total: number, value: Value) => add(step, total, value),
      value: number,
    };
    // A time in the payload can be ahead of the record's random timestamp.
    const time = step.hasPayloadTime ? { timestamp: payloadTime, maxAheadMs: 60_000 } : undefined;
    switch (step.kind) {
      case "stream":
        return withoutEnd(topology.stream(topic(name, numbers), time));
      case "table":
        return topology.table(topic(name, { key: codecs.string, value: number }), time);
      case "filter":
        return stream.filter((value) => keeps(step, value));
      case "map":
        return stream.map<Value>((value, { key }) => mix(key, value));
      case "mapAsync":
        return stream.mapAsync<Value>(
          (value, { key }) => pause(mix(value) % 40).then(() => mix(key, value)),
          { concurrency: 2, timeoutMs: 600_000 },
        );
      case "flatMap":
        return stream.flatMap((value) => copiesOf(step, value));
      case "keyBy":
        return stream.keyBy(name, (value) => keyOf(step, value), numbers);
      case "merge":
        return stream.merge(otherStream);
      case "count":
        return stream.count(name);
      case "aggregate":
        return stream.aggregate(name, sum);
      case "toStream":
        return withoutEnd(table.toStream());
      case "window":
        return streamOf(
          step,
          stream.window({ sizeMs: spanMs, advanceMs, graceMs, ...idle }).aggregate(name, sum),
        );
      case "session":
        return streamOf(
          step,
          stream
            .window({ gapMs: spanMs, graceMs, ...idle })
            .aggregate(name, { merge: sum.add, ...sum }),
        );
      case "process":
        return stream.process<number, Value>(name, {
          ...idle,
          state: number,
          onRecord: (value, { state = null, timestamp }) =>
            resultOf(onRecord(step, state, value), timestamp),
          onTimer: ({ state = null, timestamp }) => resultOf(onTimer(step, state), timestamp),
        });
      case "globalJoin":
        return stream[join]<string, Value, Value>(global, pair, {
          key: (value) => keyOf(step, value),
        });
      case "tableJoin":
        return stream[join]<number, Value>(otherTable, pair);
      case "streamJoin":
        return stream[join]<Value, Value>(otherStream, pair, {
          name,
          withinMs: spanMs,
          graceMs,
          left: number,
          right: number,
          ...(step.isLeft && idle),
        });
      case "tablesJoin":
        return table[join](otherTable, pair, { name, value: number });
    }
  };

  for (const step of steps) {
    const node = nodeOf(step);
    nodes.set(step.name, node);
    ("toStream" in node ? withoutEnd(node.toStream()) : node)
      .map((value, { key, timestamp }) => ({
        step: step.name,
        key: key!,
        value,
        atMs: timestamp - START_MS,
      }))
      .to(results);
  }
  return { topology, nodes };
}

function payloadTime(value: Value, { timestamp }: { readonly timestamp: number }): number {
  return value === null ? timestamp : START_MS + Math.floor(value / 1_000);
}

function withoutEnd(stream: Stream): Stream {
  return stream.filter((_, { timestamp }) => timestamp < START_MS + END_MS);
}

function streamOf<Update extends Value>(
  { isFinal }: Step,
  windows: Library.WindowedTable<string, number, Update>,
): Stream {
  const hash = ({ startMs, endMs, value }: Library.Windowed<Value>): Value =>
    mix(startMs - START_MS, endMs - START_MS, value);
  return isFinal ? windows.final().map(hash) : windows.toStream().map(hash);
}

function resultOf(
  { timerInMs, ...rest }: Reaction,
  nowMs: number,
): Library.ProcessResult<number, Value> {
  return { timerMs: typeof timerInMs === "number" ? nowMs + timerInMs : timerInMs, ...rest };
}
