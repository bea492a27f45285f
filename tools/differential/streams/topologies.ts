/** Builds a case with `ottla/streams`. The functions are the same as those in Topologies.java. */
import {
  codecs,
  type Stream,
  type Table,
  TestDriver,
  type Topic,
  Topology,
  topic,
  type Windowed,
  type WindowedTable,
} from "../../../src/streams/topology/index.ts";
import { type Case, type CaseRecord, type CaseStep, CLOSING_MS, GLOBAL_TOPIC } from "./cases.ts";

type Text = string | null;
type Node = Stream<string, Text> | Table<string, string>;

const TEXT = { key: codecs.string, value: codecs.nullable(codecs.string) };
const textTopic = (name: string): Topic<string, Text> => topic(name, TEXT);

/** Java's `String.hashCode`, without the sign. */
function hash(text: Text): number {
  return (
    [...`${text}`].reduce((sum, each) => (Math.imul(sum, 31) + each.charCodeAt(0)) | 0, 0) &
    0x7fff_ffff
  );
}

const pair = (left: Text, right: Text): string => `${left}+${right}`;
/** The result depends on the order of all values, and stays short. */
const fold = (sum: string, value: Text): string => String(hash(pair(sum, value)));
const keyOf = (value: Text): string => `k${hash(value) % 3}`;
const windowText = ({ startMs, endMs, value }: Windowed<unknown>): Text =>
  `${startMs}-${endMs}=${value}`;
const FOLD = { initial: () => "", add: fold, value: codecs.string };

export function topologyOf({ steps }: Case): Topology {
  const topology = new Topology();
  const nodes: Node[] = [];
  topology.globalTable(textTopic(GLOBAL_TOPIC));
  for (const [index, step] of steps.entries()) {
    const node = nodeOf(
      topology,
      step,
      index,
      step.inputs.map((input) => nodes[input]!),
    );
    nodes.push(node);
    ("toStream" in node ? textOf(node) : node).to(textTopic(`out${index}`));
  }
  return topology;
}

function textOf(table: Table<string, string>): Stream<string, Text> {
  return table.toStream().map((value) => (value === null ? null : String(value)));
}

function nodeOf(
  topology: Topology,
  { kind, times }: CaseStep,
  index: number,
  inputs: readonly Node[],
): Node {
  const name = `step${index}`;
  const [stream, otherStream] = inputs as [Stream<string, Text>, Stream<string, Text>];
  const [table, otherTable] = inputs as [Table<string, string>, Table<string, string>];
  const [sizeMs, graceMs, advanceMs] = times as [number, number, number];
  // A joiner for `leftJoin` also suits `join`.
  const join = (kind.endsWith("LeftJoin") ? "leftJoin" : "join") as "leftJoin";
  const results = <Update>(windows: WindowedTable<string, string, Update>): Node =>
    kind.endsWith("Final") ? windows.final().map(windowText) : windows.toStream().map(windowText);
  switch (kind.replace(/Left|Final/, "")) {
    case "stream":
      return topology.stream(textTopic(`in${index}`));
    case "table":
      return topology.table(textTopic(`in${index}`));
    case "filter":
      return stream.filter((value) => hash(value) % 4 !== 0);
    case "map":
      return stream.map<Text>((value, { key }) => pair(key, value));
    case "mapAsync":
      return stream.mapAsync<Text>(async (value, { key }) => {
        for (let turn = hash(value) % 9; turn > 0; turn--) await Promise.resolve();
        return pair(key, value);
      });
    case "flatMap":
      return stream.flatMap<Text>((value) => [`${value}x`, `${value}y`].slice(0, hash(value) % 3));
    case "merge":
      return stream.merge(otherStream);
    case "keyBy":
      return stream.keyBy(name, keyOf, TEXT);
    case "count":
      // Every step that reads a table turns its values into text.
      return stream.count(name) as unknown as Node;
    case "aggregate":
      return stream.aggregate(name, FOLD);
    case "toStream":
      return textOf(table);
    case "window":
      return results(stream.window({ sizeMs, graceMs, advanceMs }).aggregate(name, FOLD));
    case "session":
      return results(
        stream.window({ gapMs: sizeMs, graceMs }).aggregate(name, { merge: fold, ...FOLD }),
      );
    case "tableJoin":
      return stream[join]<string, Text>(otherTable, pair);
    case "globalJoin":
      return stream[join]<string, Text, Text>(topology.globalTable(textTopic(GLOBAL_TOPIC)), pair, {
        key: keyOf,
      });
    case "streamJoin": {
      const options = {
        name,
        withinMs: sizeMs,
        graceMs,
        left: codecs.string,
        right: codecs.string,
      };
      return stream[join]<Text, Text>(
        otherStream,
        (left, right) => pair(left, right ?? "unmatched"),
        options,
      );
    }
    case "tablesJoin":
      return table[join](otherTable, pair, { name, value: codecs.string });
    case "process":
      return stream.process<string, Text>(name, {
        state: codecs.string,
        onRecord: (value, { state = "", timestamp }) => ({
          state: fold(state, value),
          timerMs: [null, undefined, timestamp + sizeMs][hash(value) % 3],
          emit: [state],
        }),
        onTimer: ({ state, timestamp }) => ({
          state: null,
          timerMs: state === undefined ? null : timestamp + graceMs,
          emit: [`timer:${state}`],
        }),
      });
    default:
      throw new Error(`unknown kind of step: ${kind}`);
  }
}

export function lineOf({ topic: name, key, value, timestamp }: CaseRecord): string {
  return `${name} ${key} ${value} ${timestamp}`;
}

/** Sends one record at a time, and returns the lines of all output topics. */
export async function driverResults(given: Case): Promise<string[]> {
  const driver = new TestDriver(topologyOf(given));
  for (const { topic: name, ...record } of given.records)
    await driver.send(textTopic(name), record);
  const lines: string[] = [];
  for (const index of given.steps.keys()) {
    const name = `out${index}`;
    for (const record of await driver.read(textTopic(name)))
      lines.push(lineOf({ topic: name, ...record }));
  }
  return lines;
}

/** Kafka can emit a left join's unmatched records later, so these are compared as a set. */
export function comparable(lines: readonly string[]): string[] {
  const isUnmatched = (line: string): boolean => line.includes("+unmatched ");
  const unmatched = lines.filter(
    (line) => isUnmatched(line) && Number(line.split(" ")[3]) < CLOSING_MS,
  );
  return [
    ...lines.filter((line) => !isUnmatched(line)),
    ...unmatched.sort((one, other) => (one < other ? -1 : 1)),
  ];
}
