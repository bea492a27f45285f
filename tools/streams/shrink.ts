/** Makes a failing case small enough to read. */
import { type Case, END_MS, scheduleOf, sortOf } from "./case.ts";

/** Stops after `maxRuns` calls of `fails`. */
export async function shrink(
  given: Case,
  fails: (smaller: Case) => Promise<boolean>,
  maxRuns: number,
): Promise<Case> {
  let left = maxRuns;
  for (const smaller of smallerCases(given)) {
    if (left-- <= 0) break;
    if (await fails(smaller)) return await shrink(smaller, fails, left);
  }
  return given;
}

function* smallerCases(given: Case): Generator<Case> {
  const { steps, records, partitions } = given;
  for (const step of steps.length > 1 ? steps.toReversed() : []) {
    const rest = steps.filter((each) => each !== step);
    if (!rest.some(({ inputs }) => inputs.includes(step.name))) {
      yield { ...given, steps: rest, records: records.filter(({ topic }) => topic !== step.name) };
      continue;
    }
    for (const input of rest) {
      if (!step.inputs.includes(input.name) || sortOf(input) !== sortOf(step)) continue;
      const bypass = (name: string): string => (name === step.name ? input.name : name);
      yield { ...given, steps: rest.map((each) => ({ ...each, inputs: each.inputs.map(bypass) })) };
    }
  }
  if (partitions > 1) yield { ...given, partitions: partitions - 1 };
  for (let size = records.length >> 1; size > 0; size >>= 1) {
    for (let at = 0; at < records.length; at += size)
      yield { ...given, records: records.toSpliced(at, size) };
  }
}

export function describeCase(given: Case): string {
  const steps = given.steps.map(({ name, kind: _, inputs, ...options }) =>
    [
      `  ${name}(${inputs.join(", ")})`,
      ...Object.entries(options).map((pair) => pair.join("=")),
    ].join(" "),
  );
  const records = scheduleOf(given)
    .filter(({ atMs }) => atMs < END_MS)
    .map(
      ({ topic, partition, key, value, atMs }) => `${topic}-${partition} ${key}=${value}@${atMs}`,
    );
  const { closeAfterIdleMs, lag } = given;
  if (lag || closeAfterIdleMs) steps.push(`  ${JSON.stringify({ closeAfterIdleMs, lag })}`);
  return [...steps, `  ${given.partitions} partitions: ${records.join(", ")}`].join("\n");
}
