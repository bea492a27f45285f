/** Random topologies with their input. `topologies.ts` and Topologies.java each build them. */
import { Prng } from "../../../src/core/base/prng.ts";

export interface CaseStep {
  readonly kind: string;
  /** Indexes of earlier steps. */
  readonly inputs: readonly number[];
  readonly times: readonly number[];
}

export interface CaseRecord {
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly timestamp: number;
}

/** Step N reads the topic `inN` if it is a source, and writes its results to `outN`. */
export interface Case {
  readonly steps: readonly CaseStep[];
  /** The rows of the global table, and then the other records in the order of a task's merge. */
  readonly records: readonly CaseRecord[];
}

interface Candidate extends CaseStep {
  readonly type: "stream" | "table" | "end";
  /** Steps on different sides of a repartition are not combined, because Kafka leaves their order to a race. */
  readonly region: number;
  /** Its records can be later than a join's grace. Kafka's results then depend on its store. */
  readonly isLate: boolean;
  /** It has several records for each input. Joining those again would give millions. */
  readonly isDense: boolean;
}

export const GLOBAL_TOPIC = "global";
/**
 * Records from this time on only close what is open. All times stay within the first 60 s segment of
 * Kafka's session store, because Kafka drops an expired segment before it emits the final results.
 */
export const CLOSING_MS = 10_000;
const KEYS = ["a", "b", "ab", "é"];
const DISORDER_MS = 20;
const RECORDS_PER_TOPIC = 40;

/** The kinds of step that have an equivalent in the DSL of Kafka Streams. */
export const KINDS: readonly string[] = [
  ...["filter", "map", "flatMap", "mapAsync", "merge", "keyBy", "count", "aggregate", "toStream"],
  ...["window", "windowFinal", "session", "sessionFinal"],
  ...["table", "global", "stream", "tables"].flatMap((side) => [`${side}Join`, `${side}LeftJoin`]),
];

/** A case that is not for Kafka also has `process`, and joins the results of windows with any step. */
export function randomCase(seed: number, { isForKafka = true } = {}): Case {
  const kinds = isForKafka ? KINDS : [...KINDS, "process"];
  const prng = new Prng(seed);
  const source = { inputs: [], times: [], region: 0, isLate: false, isDense: false };
  const steps = (["table", "table", "stream", "stream"] as const).map(
    (type): Candidate => ({ kind: type, type, ...source }),
  );
  const queues = steps.map((_, index) => randomRecords(prng, `in${index}`));
  for (const size = prng.between(8, 14); steps.length < size;) {
    const step = randomStep(prng, prng.pick(kinds), steps, isForKafka);
    if (step !== undefined) steps.push(step);
  }
  const records: CaseRecord[] = ["k0", "k1"].map((key) => ({
    topic: GLOBAL_TOPIC,
    key,
    value: `g${key}`,
    timestamp: 0,
  }));
  const head = (queue: readonly CaseRecord[]): number => queue[0]?.timestamp ?? Infinity;
  while (queues.some((queue) => queue.length > 0)) {
    records.push(
      queues.reduce((first, next) => (head(next) < head(first) ? next : first)).shift()!,
    );
  }
  return { steps, records };
}

function randomStep(
  prng: Prng,
  kind: string,
  steps: readonly Candidate[],
  isForKafka: boolean,
): Candidate | undefined {
  const pick = (type: string): number =>
    prng.pick(steps.flatMap((step, index) => (step.type === type ? [index] : [])));
  const inputs = [pick(/^(tables|toStream)/.test(kind) ? "table" : "stream")];
  if (/^(table|stream|merge)/.test(kind))
    inputs.push(pick(/^table/.test(kind) ? "table" : "stream"));
  const parents = inputs.map((index) => steps[index]!);
  const { region } = parents[0]!;
  const isLate = parents.some((parent) => parent.isLate);
  const isDense = parents.some((parent) => parent.isDense);
  if (inputs[0] === inputs[1] || parents.some((parent) => parent.region !== region))
    return undefined;
  if (isForKafka && isLate && /^(window|session)/.test(kind)) return undefined;
  const sourcesOf = (index: number): number[] =>
    steps[index]!.inputs.length === 0 ? [index] : steps[index]!.inputs.flatMap(sourcesOf);
  if (
    isForKafka &&
    kind === "tablesJoin" &&
    sourcesOf(inputs[0]!).some((each) => sourcesOf(inputs[1]!).includes(each))
  )
    return undefined;
  const step: Candidate = { kind, inputs, times: [], type: "stream", region, isLate, isDense };
  const graceMs = prng.pick([0, 3, 10, 40]);
  const sizeMs = prng.between(3, 30);
  // Kafka repartitions a window's results, because their key includes the window.
  const windowRegion = isForKafka ? steps.length : region;
  switch (kind) {
    case "keyBy":
      return { ...step, region: steps.length };
    case "count":
    case "aggregate":
    case "tablesJoin":
    case "tablesLeftJoin":
      return { ...step, type: "table" };
    case "window":
    case "windowFinal": {
      const times = [sizeMs, graceMs, Math.ceil(sizeMs / prng.between(1, 3))];
      return { ...step, times, region: windowRegion, isLate: isLate || kind === "windowFinal" };
    }
    case "session":
    case "sessionFinal":
      return { ...step, times: [sizeMs, graceMs], region: windowRegion, isLate: true };
    case "process":
      return { ...step, times: [sizeMs, graceMs], isLate: true };
    case "streamJoin":
    case "streamLeftJoin": {
      // Kafka can emit unmatched records later, so no step may depend on their order.
      const type = kind === "streamJoin" ? "stream" : "end";
      // Kafka ignores the grace for a left record that is later than the time difference.
      const times = [sizeMs + (type === "end" ? DISORDER_MS : 0), DISORDER_MS + graceMs];
      return isLate || isDense ? undefined : { ...step, times, type, isDense: true };
    }
    default:
      return step;
  }
}

function randomRecords(prng: Prng, topic: string): CaseRecord[] {
  let timeMs = 0;
  const records = Array.from({ length: RECORDS_PER_TOPIC }, (_, index) => {
    timeMs += prng.below(prng.chance(1, 20) ? 100 : 8);
    return {
      topic,
      key: prng.chance(1, 15) ? null : prng.pick(KEYS),
      value: prng.chance(1, 8) ? null : `${topic}.${index}`,
      timestamp: Math.max(0, timeMs - (prng.chance(1, 3) ? prng.between(0, DISORDER_MS) : 0)),
    };
  });
  const closing = [...KEYS, ...KEYS, ...KEYS].map((key, index) => ({
    topic,
    key,
    value: `end${index}`,
    timestamp: CLOSING_MS + 200 * index,
  }));
  return [...records, ...closing];
}
