/** Runs the mutants in a few processes at a time, and records what caught each. */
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
  const atStart = await buildPlayer(root, mutants);
  const player = join(root, "dist-tools/tools/sim/mutants/start.js");
  const scenarios = [...new Set(mutants.map(({ scenario }) => scenario))];
  const rows: MutantRow[] = [];
  const switched = mutants.filter((mutant) => !atStart.has(mutant));
  const worker = async (index: number): Promise<void> => {
    const own = scenarios.filter((_, at) => at % atOnce === index);
    const failures = await playTogether(player, own, switched);
    for (const mutant of mutants.filter(({ scenario }) => own.includes(scenario))) {
      // A switch comes too late for a function that runs while its module loads.
      const scenarioFailure =
        failures.get(playName(mutant)) ??
        (await play(player, [mutant.scenario], mutant))[0]?.failure;
      const row = { mutant, scenarioFailure, ...(await searchSeeds(player, mutant, options)) };
      rows.push(row);
      options.onRow?.(row);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, (_, index) => worker(index)));
  return rows.sort((left, right) => mutants.indexOf(left.mutant) - mutants.indexOf(right.mutant));
}

function playName({ scenario, name }: Mutant): string {
  return `${scenario}:${name}`;
}

/**
 * Plays each scenario with each of its mutants in one process, where optimized code is several times
 * faster than in a new one. The scenario must then pass without a mutant: if it fails anyway, or a
 * mutant has damaged the process, it would catch every mutant. Returns the failures by `playName`.
 */
async function playTogether(
  player: string,
  scenarios: readonly string[],
  mutants: readonly Mutant[],
): Promise<ReadonlyMap<string, string>> {
  const names = scenarios.flatMap((name) => [
    ...mutants.filter(({ scenario }) => scenario === name).map(playName),
    name,
  ]);
  const failures = new Map<string, string>();
  // After an endless loop, a new process continues.
  while (names.length > 0) {
    for (const { failure } of await play(player, [names.join()])) {
      const name = names.shift() as string;
      if (failure === undefined) continue;
      if (scenarios.includes(name)) throw new Error(`without any mutant ${name} fails: ${failure}`);
      failures.set(name, failure);
    }
  }
  return failures;
}

async function searchSeeds(
  player: string,
  mutant: Mutant,
  { from, seeds }: CampaignOptions,
): Promise<Omit<MutantRow, "mutant" | "scenarioFailure">> {
  const end = from + seeds;
  let next = from;
  let caught: PlayLine | undefined;
  while (next < end) {
    const lines = await play(player, ["-", mutant.seeds, String(next), String(end - next)], mutant);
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
        const [scenarios, , from = "1"] = args;
        const seed = Number(from) + lines.length;
        lines.push(
          scenarios === "-" ? { type: "seed", seed, failure } : { type: "scenario", failure },
        );
      } else if (code !== 0) {
        const playing = args[0] === "-" ? args.join(" ") : args[0]?.split(",")[lines.length];
        reject(new Error(`${playing} ended with ${code}: ${complaint.slice(-2_000)}`));
        return;
      }
      resolve(lines);
    });
  });
}
