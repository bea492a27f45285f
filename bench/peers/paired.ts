/** `npm run bench -- --only ROW --baseline DIR`: this build against another, in alternation. */
import { writeFileSync } from "node:fs";
import { orderOf } from "../in-turn.ts";
import { type Build, startOttla } from "./clusters.ts";
import { type Comparison, FIGURES, type FigureName, rowsOf, type Side } from "./comparison.ts";
import { JavaLoad } from "./java-load.ts";
import { Journal } from "./journal.ts";
import type { LoadName } from "./loads.ts";
import { endOnSignals } from "./programs.ts";
import { sampleAll, warmOnce } from "./rounds.ts";
import { FRESH_ROWS, LOAD_NAMES, needsJava } from "./rows.ts";
import { type Generators, Subject } from "./subject.ts";
import { jsonOf, ratiosTable } from "./tables.ts";
import { kloadProgram, launcherOf } from "./toolchain.ts";

export interface PairedOptions {
  readonly only: readonly string[];
  readonly build: Build;
  readonly baseline: string | undefined;
  /** Default: 2 for a load, 1 for a row that starts its own clusters. */
  readonly rounds: number | undefined;
  readonly seconds: number;
  readonly warmSeconds: number;
  readonly scale: number;
  readonly json: string | undefined;
}

type Builds = readonly (readonly [Side, Build])[];

/** Returns the exit code: 0, or 1 if something could not be measured. */
export async function comparePaired(options: PairedOptions): Promise<number> {
  const { only, baseline } = options;
  endOnSignals();
  const journal = new Journal();
  const builds: Builds = [
    ["ottla", options.build],
    ...(baseline === undefined ? [] : [["baseline", { directory: baseline }] as const]),
  ];
  const names = LOAD_NAMES.filter((name) => only.includes(name));
  if (names.length > 0) {
    const java = needsJava(names) ? new JavaLoad(launcherOf("kafka")) : undefined;
    await sampleLoads(builds, names, { kload: kloadProgram(), java }, { ...options, journal });
    java?.close();
  }
  for (const [name, row] of Object.entries(FRESH_ROWS)) {
    for (let round = 1; only.includes(name) && round <= (options.rounds ?? 1); round++) {
      for (const [side, build] of orderOf(builds, round)) {
        await journal.attempt(`${side}, ${name}`, () =>
          row.run({ ...options, rounds: options.rounds ?? 2, journal, side, build, round }),
        );
      }
    }
  }
  const comparisons = (Object.keys(FIGURES) as FigureName[]).map(
    (figure): Comparison => (baseline === undefined ? { figure } : { figure, theirs: "baseline" }),
  );
  const { samples, failures } = journal;
  const rows = rowsOf(samples, comparisons);
  process.stdout.write(`${ratiosTable(rows)}\n`);
  if (options.json !== undefined) writeFileSync(options.json, jsonOf(rows, samples, { failures }));
  return failures.length === 0 ? 0 : 1;
}

async function sampleLoads(
  builds: Builds,
  names: readonly LoadName[],
  generators: Generators,
  options: PairedOptions & { readonly journal: Journal },
): Promise<void> {
  const { journal, rounds = 2 } = options;
  const subjects = await Promise.all(
    builds.map(async ([side, build]) => new Subject(side, await startOttla(build), generators)),
  );
  try {
    for (const { side, pids } of subjects) journal.say(`${side}: broker pids ${pids.join(" ")}`);
    const warmUp = { ...options, seconds: Math.ceil(options.warmSeconds / names.length) };
    // The Java generator runs one command at a time.
    if (needsJava(names)) for (const subject of subjects) await warmOnce(subject, names, warmUp);
    else await Promise.all(subjects.map((subject) => warmOnce(subject, names, warmUp)));
    journal.say("warmed up");
    for (const name of names) {
      for (let round = 1; round <= rounds; round++) {
        await sampleAll(subjects, name, { ...options, round });
      }
    }
  } finally {
    await Promise.all(subjects.map(({ cluster }) => cluster.stop()));
  }
}
