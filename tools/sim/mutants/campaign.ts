/** Runs each mutant in its own process, a few at a time, and records what caught it. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { playFlags } from "../runner/node-flags.ts";
import { cpuTimeMs, isRunnable, LIMIT_TICK_MS, RunLimit } from "../runner/run-limit.ts";
import { buildPlayer } from "./build.ts";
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

/**
 * A mutant that prints nothing for this much CPU time is in an endless loop, and counts as caught.
 * With real time, a busy machine would count a surviving mutant as caught.
 */
const SILENT_MS = 60_000;

export async function runCampaign(options: CampaignOptions): Promise<readonly MutantRow[]> {
  const { root, mutants, atOnce } = options;
  await buildPlayer(root, mutants);
  const player = join(root, "dist-tools/tools/sim/mutants/start.js");
  const scenarios = [...new Set(mutants.map(({ scenario }) => scenario))];
  const rows: MutantRow[] = [];
  let next = 0;
  const worker = async (index: number): Promise<void> => {
    await checkScenarios(
      player,
      scenarios.filter((_, at) => at % atOnce === index),
    );
    for (let mutant = mutants[next++]; mutant !== undefined; mutant = mutants[next++]) {
      const row = await runMutant(player, mutant, options);
      rows.push(row);
      options.onRow?.(row);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, (_, index) => worker(index)));
  return rows.sort((left, right) => mutants.indexOf(left.mutant) - mutants.indexOf(right.mutant));
}

/** A scenario that fails anyway would catch every mutant. */
async function checkScenarios(player: string, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  for (const line of await play(player, [names.join()])) {
    if (line.failure === undefined) continue;
    const name = line.type === "scenario" ? line.name : "a scenario";
    throw new Error(`without any mutant ${name} fails: ${line.failure}`);
  }
}

async function runMutant(
  player: string,
  mutant: Mutant,
  { from, seeds }: CampaignOptions,
): Promise<MutantRow> {
  const end = from + seeds;
  let next = from;
  let scenarioFailure: string | undefined;
  let caught: PlayLine | undefined;
  for (let scenario = mutant.scenario; ; scenario = "-") {
    const range = [mutant.seeds, String(next), String(end - next)];
    const lines = await play(player, [scenario, ...range], mutant);
    if (scenario !== "-") scenarioFailure = lines.find(({ type }) => type === "scenario")?.failure;
    const failed = lines.find((line) => line.type === "seed" && line.failure !== undefined);
    if (failed?.type !== "seed") {
      next = end;
      break;
    }
    next = failed.seed + 1;
    // A seed that fails anyway says nothing of the mutant.
    const plain = await play(player, ["-", mutant.seeds, String(failed.seed), "1"]);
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
function play(
  player: string,
  args: readonly string[],
  mutant?: Mutant,
): Promise<readonly PlayLine[]> {
  const child = spawn(process.execPath, [...playFlags(), player, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
    // With NODE_EXTRA_CA_CERTS, each process would first parse all root certificates.
    env: { ...process.env, MUTANT: mutant?.name, NODE_EXTRA_CA_CERTS: undefined },
  });
  const lines: PlayLine[] = [];
  let complaint = "";
  let isHung = false;
  const usedMs = (): number | undefined => cpuTimeMs(child.pid ?? 0);
  const newLimit = (): RunLimit =>
    new RunLimit({ limitMs: SILENT_MS, nowMs: performance.now(), usedMs: usedMs() });
  let limit = newLimit();
  const watch = setInterval(() => {
    isHung ||= limit.isOver(performance.now(), usedMs(), isRunnable(child.pid ?? 0));
    if (isHung) child.kill("SIGKILL");
  }, LIMIT_TICK_MS).unref();
  createInterface({ input: child.stdout }).on("line", (text) => {
    limit = newLimit();
    lines.push(JSON.parse(text) as PlayLine);
  });
  child.stderr.on("data", (chunk: Buffer) => {
    complaint += chunk.toString();
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code) => {
      clearInterval(watch);
      if (isHung) {
        const failure = `no output for ${SILENT_MS / 1000} s: endless loop`;
        const [name = "-", , from = "1"] = args;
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
