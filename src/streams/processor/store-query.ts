/** Answers a question about one task's store. The answer is JSON with the values still encoded, so it can be forwarded. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Windowed } from "../core/operator.ts";
import { afterNumbers, type Binary, keyedRow, timedRow } from "../core/rows.ts";
import type { PlannedStore, StateReader, Subtopology, TimeRange } from "../plan.ts";
import { BufferedRows, dataOf } from "./buffered-rows.ts";
import { drive } from "./drive.ts";
import { binaryOf, bytesOf } from "./formats.ts";
import type { GraphStore, StatefulStep } from "./graph.ts";
import type { Formats, Naming } from "./naming.ts";

export interface KeyQuestion extends TimeRange {
  readonly key: Binary;
}

/** The first rows whose keys are at least `gte` and below `lt`. */
export interface RangeQuestion {
  readonly gte: Binary;
  readonly lt: Binary | undefined;
  readonly limit: number;
}

export type Question = KeyQuestion | RangeQuestion;
export type KeyAnswer = Binary | null | readonly Windowed<Binary>[];

export interface RangeAnswer {
  readonly rows: readonly (readonly [key: Binary, data: Binary])[];
  readonly hasMore: boolean;
}

export interface QueryableStore extends PlannedStore {
  readonly subtopology: Subtopology;
  readonly formats: Formats;
  readonly hasWindows: boolean;
  /** Whether its keys come from an input topic, whose producers choose the partitioner. */
  readonly hasInputKeys: boolean;
  /** For a store of windows, a `RangeQuestion` only gives a sample of its keys. */
  answer(state: StateReader, question: Question): Promise<Uint8Array>;
}

export const MAX_ANSWER_ROWS = 10_000;
/** An answer ends with the read that reaches this size. */
const ANSWER_BYTES = 1 << 20;
/** The size of the rows is unknown until some are read. */
const FIRST_READ_ROWS = 16;
const READ_ATTEMPTS = 10;
const KEYED_END: Binary = "l";
const TIMED_END: Binary = "u";

export function queryableStore(
  step: StatefulStep,
  subtopology: Subtopology,
  naming: Naming,
): QueryableStore {
  const { store } = step;
  const hasWindows = store.findWindows !== undefined;
  const answer = (state: StateReader, question: Question): Promise<KeyAnswer | RangeAnswer> => {
    if ("key" in question) return find(store, state, question);
    return hasWindows ? sampleWindows(store, state, question) : scan(store, state, question);
  };
  return {
    name: store.name,
    changelogTopic: naming.changelog(store),
    subtopology,
    formats: naming.storeFormats(step),
    hasWindows,
    hasInputKeys: step.keyTopic.isRepartition !== true,
    answer: async (state, question) => bytesOf(JSON.stringify(await answer(state, question))),
  };
}

async function find(
  { name, findWindows }: GraphStore,
  state: StateReader,
  { fromMs = 0, key, toMs = Infinity }: KeyQuestion,
): Promise<KeyAnswer> {
  if (findWindows === undefined) {
    const [value] = await state.getMany(name, [bytesOf(keyedRow(key))]);
    return value === undefined ? null : dataOf(value);
  }
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
    const found = await drive(findWindows(new BufferedRows(name, state), key, { fromMs, toMs }));
    if (found !== undefined) return found;
  }
  throw new OttlaError(
    "REQUEST_TIMED_OUT",
    `the key's sessions in "${name}" changed during every read`,
  );
}

async function scan(
  { name }: GraphStore,
  state: StateReader,
  question: RangeQuestion,
): Promise<RangeAnswer> {
  const rows: [Binary, Binary][] = [];
  const lt = bytesOf(question.lt === undefined ? KEYED_END : keyedRow(question.lt));
  let bytes = 0;
  while (rows.length < question.limit && bytes < ANSWER_BYTES) {
    const gte = bytesOf(keyedRow(rows.length === 0 ? question.gte : `${rows.at(-1)![0]}\0`));
    const fitting = rows.length === 0 ? FIRST_READ_ROWS : (rows.length * ANSWER_BYTES) / bytes;
    const limit = Math.min(question.limit - rows.length, Math.ceil(fitting));
    const entries = await state.scan(name, { gte, lt, limit });
    for (const { key, value } of entries) {
      rows.push([binaryOf(key).slice(1), dataOf(value)]);
      bytes += key.length + value.length;
    }
    if (entries.length < limit) return { rows, hasMore: false };
  }
  return { rows, hasMore: true };
}

/** Sessions have a row for each key. Time windows have only timed rows. */
async function sampleWindows(
  store: GraphStore,
  state: StateReader,
  question: RangeQuestion,
): Promise<RangeAnswer> {
  const keyed = await scan(store, state, question);
  if (keyed.rows.length > 0) return keyed;
  const range = { gte: bytesOf(timedRow(0)), lt: bytesOf(TIMED_END), limit: question.limit };
  const entries = await state.scan(store.name, range);
  return { rows: entries.map(({ key }) => [afterNumbers(binaryOf(key), 1), ""]), hasMore: false };
}
