/**
 * Puts a run's results into the repository. A row replaces the same row of an earlier run whole, so
 * both sides of every ratio come from one run, and each row stays with its run's caption and notes.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { numberText, type Summary } from "../report.ts";
import {
  againstText,
  COMPARISONS,
  FIGURES,
  type FigureName,
  type Ratio,
  type Row,
  SIDES,
  type Side,
} from "./comparison.ts";
import { markdownOf, withSection } from "./tables.ts";

export const PUBLISHED = "bench/results/peers.json";

/** The README's rows, all against Kafka. They include the loads where Ottla is slower. */
const HEADLINES: readonly (readonly [FigureName, string])[] = [
  ["batches", "Writing 16 KiB batches, 100 connections and 100 partitions"],
  ["kilo", "Writing large batches, one producer"],
  ["backlog", "Reading a backlog of large batches"],
  ["readers", "40 readers of a backlog on one leader"],
  ["start", "Time from start to the first acknowledgement"],
  ["loadedMemory", "Memory of all brokers under load"],
];

/** What `--json` writes. */
export interface Run {
  readonly caption: string;
  readonly options: string;
  readonly scale: number;
  readonly versions: Readonly<Record<string, string>>;
  readonly machine: { readonly model: string; readonly node: string };
  readonly notes: readonly string[];
  readonly failures: readonly string[];
  readonly ratios: readonly {
    readonly figure: string;
    readonly theirs?: string;
    readonly ratio?: Ratio;
  }[];
  readonly figures: readonly (Summary & { readonly figure: string; readonly side: string })[];
}

/** Updates the published results, `docs/performance.md` and the README from a file of results. */
export function publish(file: string): void {
  const published = JSON.parse(readFileSync(PUBLISHED, "utf8")) as { readonly runs: Run[] };
  const runs = withRun(published.runs, JSON.parse(readFileSync(file, "utf8")) as Run);
  const page = (path: string, section: string) =>
    [path, withSection(readFileSync(path, "utf8"), section)] as const;
  for (const [path, text] of [
    [PUBLISHED, `${JSON.stringify({ runs }, null, 2)}\n`] as const,
    page("docs/performance.md", sectionOf(runs)),
    page("README.md", headlinesOf(runs)),
  ]) {
    writeFileSync(path, text);
  }
}

/** Newest first. A row that lacks its other side replaces nothing, and a run without rows is dropped. */
export function withRun(earlier: readonly Run[], run: Run): readonly Run[] {
  if (typeof run?.options !== "string" || !Array.isArray(run.ratios)) {
    throw new Error("it does not hold the results of one run of --peers");
  }
  if (run.scale !== 1) throw new Error(`its --scale is ${run.scale}; it must be 1`);
  if (rowsIn(run).length === 0) throw new Error("it has no complete row");
  const seen = new Set<Row["comparison"]>();
  return [run, ...earlier].flatMap((each) => {
    const ratios = each.ratios.filter((saved) => {
      const row = rowOf(each, saved);
      return row !== undefined && !seen.has(row.comparison) && seen.add(row.comparison);
    });
    return ratios.length === 0 ? [] : [{ ...each, ratios }];
  });
}

export function sectionOf(runs: readonly Run[]): string {
  return runs
    .map((run) => {
      const failures = run.failures.map((text) => `Failed: ${text.split(":")[0]}.`);
      const notes = [...run.notes.flatMap(caveatIn), ...failures];
      const { caption, machine, options } = run;
      const source = `From \`${options}\`.\n${machine.model}, Node ${machine.node}; ${caption}`;
      return markdownOf(rowsIn(run), source, notes);
    })
    .join("\n\n");
}

/** The manual gets the first sentence of a note. Shares of a core stay in the file of results. */
function caveatIn(note: string): string[] {
  return note.split(/(?<=\.) /, 1).filter((sentence) => !sentence.includes("of a core"));
}

export function headlinesOf(runs: readonly Run[]): string {
  const all = runs.flatMap(rowsIn);
  const lines = HEADLINES.flatMap(([figure, title]) => {
    const row = all.find(
      ({ comparison }) => comparison.figure === figure && comparison.theirs === "kafka",
    );
    if (row?.theirs === undefined || row.ratio === undefined) return [];
    const { more, unit } = FIGURES[figure];
    const medians = [row.ours, row.theirs].map(({ median }) => `${numberText(median)} ${unit}`);
    const ratio = `${numberText(row.ratio.ofMedians)}x`;
    return [`| ${[title, more ? "higher" : "lower", ...medians, ratio].join(" | ")} |`];
  });
  return [
    "| Measurement | Better is | Ottla | Kafka | Ratio |",
    "|---|---|---|---|---|",
    ...lines,
  ].join("\n");
}

function rowsIn(run: Run): readonly Row[] {
  return run.ratios.flatMap((saved) => rowOf(run, saved) ?? []);
}

/** Undefined if a side is missing, or if the benchmark no longer has the row. */
function rowOf({ figures }: Run, saved: Run["ratios"][number]): Row | undefined {
  const comparison = COMPARISONS.find(
    (each) => each.figure === saved.figure && againstText(each) === saved.theirs,
  );
  if (comparison === undefined) return undefined;
  const summaryOf = (side: Side, figure: FigureName) =>
    figures.find((each) => each.side === SIDES[side] && each.figure === figure);
  const { figure, theirs: side, theirFigure = figure } = comparison;
  const ours = summaryOf("ottla", figure);
  const theirs = side && summaryOf(side, theirFigure);
  if (ours === undefined || (side !== undefined && theirs === undefined)) return undefined;
  return { comparison, ours, theirs, ratio: saved.ratio, isMet: undefined };
}
