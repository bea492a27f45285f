/** Runs each mutant in its own process, a few at a time, and records what caught it. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { playFlags } from "../runner/node-flags.ts";
import { type Build, buildMutants } from "./build.ts";
import type { Mutant } from "./mutant.ts";
import type { PlayLine } from "./play.ts";

export interface MutantRow {
  readonly mutant: Mutant;
  /** How the scenario failed; undefined: the mutant was not caught. */
  readonly scenarioFailure: string | undefined;
  /** The first seed that failed and holds without it; undefined: none did, or none were asked for. */
  readonly caughtBySeed: number | undefined;
  readonly seedFailure: string | undefined;
  readonly seedsRun: number;
}

export interface CampaignOptions {
  /** The repository. */
  readonly root: string;
  readonly mutants: readonly Mutant[];
  /** Random seeds for each mutant, at most. */
  readonly seeds: number;
  /** The first of them. */
  readonly from: number;
  /** Processes at a time. */
  readonly atOnce: number;
  readonly onRow?: (row: MutantRow) => void;
}

/** A mutant that prints nothing for this long is in an endless loop, and counts as caught. */
const SILENT_MS = 60_000;

export async function runCampaign(options: CampaignOptions): Promise<readonly MutantRow[]> {
  const { root, mutants, atOnce } = options;
  const build = buildMutants(root, mutants);
  await checkScenarios(build, mutants);
  const rows: MutantRow[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let mutant = mutants[next++]; mutant !== undefined; mutant = mutants[next++]) {
      const row = await runMutant(build, mutant, options);
      rows.push(row);
      options.onRow?.(row);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  return rows.sort((left, right) => mutants.indexOf(left.mutant) - mutants.indexOf(right.mutant));
}

/** A scenario that fails anyway would catch every mutant. */
async function checkScenarios(build: Build, mutants: readonly Mutant[]): Promise<void> {
  const names = mutants.map(({ scenario }) => scenario).join();
  for (const line of await play(build, ["-", "-", names])) {
    if (line.type !== "scenario" || line.failure === undefined) continue;
    throw new Error(`without any mutant ${line.name} fails: ${line.failure}`);
  }
}

async function runMutant(
  build: Build,
  mutant: Mutant,
  { from, seeds }: CampaignOptions,
): Promise<MutantRow> {
  const original = join(build.plain, mutant.file.replace(/\.ts$/, ".js"));
  const mutated = build.patched(mutant);
  const end = from + seeds;
  let next = from;
  let scenarioFailure: string | undefined;
  let caught: PlayLine | undefined;
  for (let scenario = mutant.scenario; ; scenario = "-") {
    const range = [mutant.seeds, String(next), String(end - next)];
    const lines = await play(build, [original, mutated, scenario, ...range]);
    if (scenario !== "-") scenarioFailure = lines.find(({ type }) => type === "scenario")?.failure;
    const failed = lines.find((line) => line.type === "seed" && line.failure !== undefined);
    if (failed?.type !== "seed") {
      next = end;
      break;
    }
    next = failed.seed + 1;
    // A seed that fails anyway says nothing of the mutant.
    const plain = await play(build, ["-", "-", "-", mutant.seeds, String(failed.seed), "1"]);
    if (plain.every(({ failure }) => failure === undefined)) {
      caught = failed;
      break;
    }
  }
  return {
    mutant,
    scenarioFailure,
    caughtBySeed: caught?.type === "seed" ? caught.seed : undefined,
    seedFailure: caught?.failure,
    seedsRun: next - from,
  };
}

/** Rejects if the child ends with an error: that is a failure of the harness, not a catch. */
function play(build: Build, args: readonly string[]): Promise<readonly PlayLine[]> {
  const script = join(build.plain, "tools/sim/mutants/play.js");
  const child = spawn(process.execPath, [...playFlags(), script, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  const lines: PlayLine[] = [];
  let complaint = "";
  let isHung = false;
  const hang = (): void => {
    isHung = true;
    child.kill("SIGKILL");
  };
  let silence = setTimeout(hang, SILENT_MS);
  createInterface({ input: child.stdout }).on("line", (text) => {
    clearTimeout(silence);
    silence = setTimeout(hang, SILENT_MS);
    lines.push(JSON.parse(text) as PlayLine);
  });
  child.stderr.on("data", (chunk: Buffer) => {
    complaint += chunk.toString();
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => {
      clearTimeout(silence);
      if (isHung) {
        const failure = `no output for ${SILENT_MS / 1000} s: endless loop`;
        const [, , name = "-", , from = "1"] = args;
        const seed = Number(from) + lines.filter(({ type }) => type === "seed").length;
        const hasPlayed = name === "-" || lines.some(({ type }) => type === "scenario");
        lines.push(
          hasPlayed ? { type: "seed", seed, failure } : { type: "scenario", name, failure },
        );
      } else if (code !== 0) {
        reject(new Error(`${args.join(" ")} ended with ${code}: ${complaint.slice(-2_000)}`));
        return;
      }
      resolve(lines);
    });
  });
}
