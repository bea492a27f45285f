/** Compares what an application wrote with the batch results. */
import type { Expected } from "./batch.ts";
import type { Case, Entry, Kind, Step } from "./case.ts";
import type { Result } from "./topology.ts";

const STATELESS: readonly Kind[] = [
  "toStream",
  "filter",
  "map",
  "mapAsync",
  "flatMap",
  "keyBy",
  "merge",
  "globalJoin",
];
const SHOWN_LINES = 6;

/** Describes the first step that differs. */
export function differenceOf(
  { steps }: Case,
  expected: ReadonlyMap<string, Expected>,
  results: readonly Result[],
): string | undefined {
  for (const { name } of steps) {
    const { defined, events } = expected.get(name)!;
    if (defined === "nothing") continue;
    const hasTimes = !isPlainCount(steps, name);
    const linesOf = (entries: readonly Entry[]): string[] =>
      defined === "all"
        ? entries.map(({ key, value, atMs }) => `${key}=${value}${hasTimes ? `@${atMs}` : ""}`)
        : [...rowsOf(entries)].map(([key, value]) => `${key}=${value}`);
    const [wanted, found] = [linesOf(events), linesOf(results.filter(({ step }) => step === name))];
    const [missing, extra] = [without(wanted, found), without(found, wanted)];
    if (missing.length + extra.length === 0) continue;
    return `${name} lacks ${listOf(missing)} of ${wanted.length} results, and has ${listOf(extra)} too many`;
  }
  return undefined;
}

/** The input has null values and keys without rows, but no record that is late or misplaced. */
export function isUnexpected(reason: string): boolean {
  return reason !== "null" && reason !== "unmatched";
}

/** The table that a list of updates leaves. */
export function rowsOf(updates: readonly Entry[]): Map<string, number> {
  const rows = new Map<string, number>();
  for (const { key, value } of updates) {
    if (value === null) rows.delete(key);
    else rows.set(key, value);
  }
  return rows;
}

/** A count takes records as they arrive, so the timestamps of its updates can vary. */
function isPlainCount(steps: readonly Step[], name: string): boolean {
  const { kind, inputs } = steps.find((step) => step.name === name)!;
  return (
    kind === "count" ||
    (STATELESS.includes(kind) && inputs.some((input) => isPlainCount(steps, input)))
  );
}

function without(lines: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const line of others) counts.set(line, (counts.get(line) ?? 0) + 1);
  return lines.filter((line) => {
    const count = counts.get(line) ?? 0;
    counts.set(line, count - 1);
    return count <= 0;
  });
}

function listOf(lines: readonly string[]): string {
  return `${lines.length} [${lines.slice(0, SHOWN_LINES).join(" ")}${lines.length > SHOWN_LINES ? " ..." : ""}]`;
}
