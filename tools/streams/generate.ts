/** Random topologies, with input that is in order within every step's grace. */
import { Prng } from "../../src/core/base/prng.ts";
import {
  type Case,
  INPUTS_OF,
  type Input,
  type Kind,
  type Step,
  sortOf,
  upstreamOf,
} from "./case.ts";

/** Every kind once, and those that move or hold back time more often. */
const KINDS: readonly Kind[] = [
  ...(Object.keys(INPUTS_OF) as Kind[]).filter((kind) => INPUTS_OF[kind].length > 0),
  ...(["keyBy", "keyBy", "keyBy", "keyBy", "window", "window", "streamJoin", "tableJoin"] as const),
];

/** Results multiply with each join. Three nested self-joins can have more than fit in memory. */
const JOINED_RECORDS_MAX = 6;

/** With `hasLoop`, the steps start with a stream and its `keyBy`, and mostly use what exists, so that those meet again. */
export function randomCase(seed: number, hasLoop = false): Case {
  const prng = new Prng(seed);
  const disorderMs = prng.pick([0, 0, 30, 200]);
  const steps = randomSteps(prng, disorderMs, hasLoop);
  const records = randomRecords(prng, steps, disorderMs);
  return { seed, partitions: prng.pick([1, 2, 2, 3, 3, 4]), steps, records };
}

/** Gives a quarter of the seeds a lagging input, and another quarter `closeAfterIdleMs`. */
export function withTiming(given: Case): Case {
  const prng = new Prng(given.seed).fork("timing");
  if (given.seed % 4 === 0) return { ...given, closeAfterIdleMs: prng.pick([1, 300, 5_000]) };
  if (given.seed % 4 !== 2) return given;
  const lag = {
    topic: prng.pick(given.steps.filter(({ inputs }) => inputs.length === 0)).name,
    partition: prng.chance(1, 2) ? prng.below(given.partitions) : undefined,
    ms: prng.pick([20, 50, 200]),
  };
  // Each step gets just enough grace that it gives no result before the lagging records arrive.
  const steps = given.steps.map((step) => {
    const { graceMs, inputs, isLeft, kind, spanMs = 0 } = step;
    if (graceMs === undefined) return step;
    const needsNoGrace =
      kind === "streamJoin" && !(isLeft && upstreamOf(given.steps, inputs[1]!).has(lag.topic));
    return { ...step, graceMs: graceMs + Math.max(0, lag.ms - (needsNoGrace ? spanMs : 0)) };
  });
  return { ...given, lag, steps };
}

function randomSteps(prng: Prng, disorderMs: number, hasLoop: boolean): Step[] {
  const steps: Step[] = [];
  const append = (kind: Kind, inputs: readonly string[]): string => {
    const name = `${kind}${steps.length}`;
    steps.push({ name, kind, inputs, ...randomOptions(prng, kind, disorderMs) });
    return name;
  };
  const first = append("stream", []);
  if (hasLoop) {
    const moved = append("keyBy", [first]);
    const streams = [first, moved, append("merge", [first, moved])];
    for (const kind of ["count", "aggregate"] as const) append(kind, [prng.pick(streams)]);
  }
  for (let left = prng.between(2, 9); left > 0; left--) {
    const kind = prng.pick(KINDS);
    // The newest step makes a chain, and an older one a branch or a diamond.
    const inputs = INPUTS_OF[kind].map((sort, side) => {
      const known = steps.filter((step) => sortOf(step) === sort);
      if (hasLoop && prng.chance(1, 2)) return prng.pick(known).name;
      if (known.length > 0 && side === 0 && prng.chance(2, 3)) return known.at(-1)!.name;
      if (known.length > 0 && prng.chance(side === 0 ? 5 : 3, 6)) return prng.pick(known).name;
      if (prng.chance(2, 3)) return append(sort, []);
      const moved = append("keyBy", [append("stream", [])]);
      return sort === "stream" ? moved : append("aggregate", [moved]);
    });
    if (joinedRecords(steps, { kind, inputs }) > JOINED_RECORDS_MAX) continue;
    append(kind, kind === "tableJoin" ? inputs : prng.shuffle(inputs));
  }
  return steps;
}

/** How many input records the stream joins combine in one result of this step. */
function joinedRecords(
  steps: readonly Step[],
  { kind, inputs }: Pick<Step, "kind" | "inputs">,
): number {
  const counts = inputs.map((input) =>
    joinedRecords(steps, steps.find(({ name }) => name === input)!),
  );
  return kind === "streamJoin" ? counts[0]! + counts[1]! : Math.max(1, ...counts);
}

function randomOptions(prng: Prng, kind: Kind, disorderMs: number): Partial<Step> {
  const spanMs = prng.pick([50, 100, 400]);
  const graceMs = disorderMs + prng.pick([0, 0, 1, 100]);
  const [isFinal, isLeft, isFold] = [prng.chance(3, 4), prng.chance(2, 3), prng.chance(1, 3)];
  const source = prng.chance(1, 5) ? { hasPayloadTime: true } : {};
  const options: Partial<Record<Kind, Partial<Step>>> = {
    stream: source,
    table: source,
    keyBy: { keys: prng.pick([1, 3, 8, 8]) },
    aggregate: { isFold },
    window: { spanMs, advanceMs: spanMs / prng.pick([1, 1, 2, 2.5]), graceMs, isFinal, isFold },
    session: { spanMs, graceMs, isFinal },
    process: { spanMs },
    globalJoin: { isLeft },
    tableJoin: { isLeft },
    streamJoin: { spanMs: prng.pick([0, 20, 50, 200]), graceMs, isLeft },
    tablesJoin: { isLeft },
  };
  return options[kind] ?? {};
}

export function randomRecords(prng: Prng, steps: readonly Step[], disorderMs: number): Input[] {
  const count = prng.pick([30, 60, 120]);
  // Round times hit the edges of windows, and a gap of 0 is a tie.
  const gapsMs = prng.pick([
    [0, 0, 10, 50],
    [10, 20, 50, 100],
    [1, 7, 23, 49],
    [0, 1, 9, 10, 30, 400],
  ]);
  // Few keys leave partitions empty. A topic may also start late, end early or have no records.
  const topics = steps
    .filter(({ inputs }) => inputs.length === 0)
    .map(({ name }) => ({
      name,
      keys: prng.pick([1, 3, 8, 8]),
      from: prng.chance(1, 6) ? prng.below(count) : 0,
      to: prng.chance(1, 6) ? prng.below(count) : count,
    }));
  const isSkewed = prng.chance(1, 3);
  const records: Input[] = [];
  for (let index = 0, nowMs = 1_000; index < count; index++, nowMs += prng.pick(gapsMs)) {
    const { name, keys, from, to } = prng.pick(topics);
    if (index < from || index >= to) continue;
    records.push({
      topic: name,
      key: `k${isSkewed && prng.chance(3, 4) ? 0 : prng.below(keys)}`,
      value: prng.chance(1, 12) ? null : prng.below(1_000),
      atMs: nowMs - prng.pick([0, 0, disorderMs, prng.between(0, disorderMs)]),
    });
  }
  return records;
}
