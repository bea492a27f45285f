/** A topology and its input as plain data, with the application's own functions. */
import { partitionOfKey } from "../../src/core/base/murmur2.ts";

/** The sorts of each kind's inputs. */
export const INPUTS_OF = {
  stream: [],
  table: [],
  filter: ["stream"],
  map: ["stream"],
  mapAsync: ["stream"],
  flatMap: ["stream"],
  keyBy: ["stream"],
  merge: ["stream", "stream"],
  count: ["stream"],
  aggregate: ["stream"],
  toStream: ["table"],
  window: ["stream"],
  session: ["stream"],
  process: ["stream"],
  globalJoin: ["stream"],
  tableJoin: ["stream", "table"],
  streamJoin: ["stream", "stream"],
  tablesJoin: ["table", "table"],
} as const;
export type Kind = keyof typeof INPUTS_OF;
export type Value = number | null;

export interface Step {
  /** Also the name of its topic or store. */
  readonly name: string;
  readonly kind: Kind;
  readonly inputs: readonly string[];
  /** A window's size, a session's gap, a join's `withinMs` or a timer's period. */
  readonly spanMs?: number;
  readonly advanceMs?: number;
  readonly graceMs?: number;
  readonly isFinal?: boolean;
  readonly isLeft?: boolean;
  /** Whether an aggregate depends on the order of its records. Otherwise it is a sum. */
  readonly isFold?: boolean;
  readonly hasPayloadTime?: boolean;
  /** How many keys a `keyBy` makes. */
  readonly keys?: number;
}

export interface Entry {
  readonly key: string;
  readonly value: Value;
  /** Relative to `START_MS`. */
  readonly atMs: number;
}

export interface Input extends Entry {
  readonly topic: string;
}

export interface Case {
  readonly seed: number;
  readonly partitions: number;
  readonly steps: readonly Step[];
  readonly records: readonly Input[];
  /** A topic, or one of its partitions, whose records arrive this long after the others of their time. */
  readonly lag?: {
    readonly topic: string;
    readonly partition: number | undefined;
    readonly ms: number;
  };
  /** Every window, left join and timer has this option, and no record at `END_MS` closes them. */
  readonly closeAfterIdleMs?: number;
}

/** An hour before a simulation starts. Every window's advance divides it. */
export const START_MS: number = Date.UTC(2025, 11, 31, 23);
/** The time of the records that close all windows. The topology filters them out. */
export const END_MS = 40_000;
export const GLOBAL_ROWS: ReadonlyMap<string, number> = new Map([
  ["k0", 7],
  ["k1", 8],
]);

export function sortOf({ kind }: Step): "stream" | "table" {
  return ["table", "count", "aggregate", "tablesJoin"].includes(kind) ? "table" : "stream";
}

/** A hash that depends on the order of its parts. */
export function mix(...parts: readonly (Value | string)[]): number {
  let hash = 0x811c_9dc5;
  for (const character of parts.join())
    hash = Math.imul(hash ^ character.charCodeAt(0), 0x0100_0193);
  return (hash >>> 8) % 100_000;
}

/** With `hasPayloadTime`, a value has its time in front of its last three digits. */
export function payloadOf({ hasPayloadTime }: Step, { atMs, value }: Entry): Value {
  return hasPayloadTime && value !== null ? 1_000 * atMs + value : value;
}

export function keeps({ name }: Step, value: Value): boolean {
  return mix(name, value) % 3 !== 0;
}

export function copiesOf({ name }: Step, value: Value): Value[] {
  return [mix(value, 1), mix(value, 2)].slice(0, mix(name, value) % 3);
}

export function keyOf({ name, keys = 3 }: Step, value: Value): string {
  return `k${mix(name, value) % keys}`;
}

export function add({ isFold }: Step, total: number, value: Value): number {
  return isFold ? mix(total, value) : total + (value ?? 1);
}

export interface Reaction {
  readonly state: Value;
  /** From now. Null deletes the timer, and undefined keeps it. */
  readonly timerInMs: number | null | undefined;
  readonly emit: number[];
}

export function onRecord({ spanMs }: Step, state: Value, value: Value): Reaction {
  const next = mix(state, value);
  return {
    state: next,
    timerInMs: [null, undefined, spanMs, spanMs][mix(value) % 4],
    emit: [next],
  };
}

/** The first call deletes the state and sets one more timer. */
export function onTimer({ spanMs }: Step, state: Value): Reaction {
  return { state: null, timerInMs: state === null ? null : spanMs, emit: [mix("timer", state)] };
}

/** The names of a step and of all steps that lead to it. */
export function upstreamOf(steps: readonly Step[], name: string): Set<string> {
  const names = new Set([name]);
  for (const step of steps.toReversed()) {
    if (names.has(step.name)) for (const input of step.inputs) names.add(input);
  }
  return names;
}

export function feedsTable(steps: readonly Step[], name: string): boolean {
  return steps.some((step) =>
    step.kind === "tableJoin"
      ? upstreamOf(steps, step.inputs[1]!).has(name)
      : step.kind === "table" && step.name === name,
  );
}

export interface Placed extends Input {
  readonly partition: number;
  /** The largest timestamp in its partition so far. */
  readonly position: number;
}

/** The input in the order of sending. Each partition that has records ends with one at `END_MS`. */
export function scheduleOf({ closeAfterIdleMs, lag, partitions, records, steps }: Case): Placed[] {
  const latest = new Map<string, Placed>();
  const placed = records.map((record) => {
    const partition = partitionOfKey(record.key, partitions);
    const id = `${record.topic} ${partition}`;
    latest.set(id, {
      partition,
      position: Math.max(record.atMs, latest.get(id)?.position ?? 0),
      ...record,
    });
    return latest.get(id)!;
  });
  for (const { topic, partition } of closeAfterIdleMs ? [] : latest.values()) {
    let attempt = 0;
    while (partitionOfKey(`end${attempt}`, partitions) !== partition) attempt++;
    placed.push({
      topic,
      partition,
      key: `end${attempt}`,
      value: 0,
      atMs: END_MS,
      position: END_MS,
    });
  }
  const ranks = new Map(
    steps.map(({ name }, at) => [name, feedsTable(steps, name) ? at : steps.length + at]),
  );
  const arrivalOf = ({ partition, position, topic }: Placed): number =>
    position + (topic === lag?.topic && partition === (lag.partition ?? partition) ? lag.ms : 0);
  return placed.sort(
    (one, other) =>
      arrivalOf(one) - arrivalOf(other) ||
      ranks.get(one.topic)! - ranks.get(other.topic)! ||
      one.partition - other.partition,
  );
}

export function groupBy<Item>(items: readonly Item[], idOf: (item: Item) => string): Item[][] {
  return [...Map.groupBy(items, idOf).values()];
}
