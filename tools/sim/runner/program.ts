/** `npm run sim`: parses the options and runs the simulations. */

import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import { integer } from "../../../src/cli/arguments.ts";
import { faultsNamed } from "../faults/catalogue.ts";
import { SCENARIOS } from "../scenarios/all.ts";
import { FEATURE_NAMES, FEATURES, type Feature, seedsWith } from "../simulations/features.ts";
import { playAll, shrinkFailure, TRACES_DIFFER } from "./campaign.ts";
import { currentCommit } from "./commit.ts";
import type { Job, Kind } from "./job.ts";
import { readPlanFile } from "./plan-file.ts";
import { type Played, Pool } from "./pool.ts";
import { Progress } from "./progress.ts";
import { failureOf, lineOf, probesOf, summaryOf, verdictOf } from "./report.ts";
import { Tally } from "./tally.ts";

export const EXIT = { HELD: 0, FAILED: 1, USAGE: 2, UNKNOWN: 3 } as const;

/** Each has an option of its name. Without one, a run simulates one cluster. */
const OTHER_KINDS = ["quorum", "raft", "log", "mirror", "lasting", "machines"] as const;
const SEED_MAX = 0xffff_ffff;
const DURATION_MS = 30_000;
const TWICE_EVERY = 100;
/** A campaign with more runs prints only failures, a progress line and the summary. */
const LINES_MAX = 60;
/** Timelines printed per campaign. Replay a seed to see the timeline of a later failure. */
const DETAILED_MAX = 10;
const SHRINK_RUNS_MAX = 80;
const SHRINK_SECONDS_MAX = 180;
/** Failures shrunk per campaign. Shrinking is slow, and the first failures get read first. */
const SHRINKS_MAX = 3;
/**
 * CPU time limit of one run: a base, plus an amount per virtual second of faults. It only ends a run
 * that hangs. A seed with most features needs about a minute on a slow core.
 */
const LIMIT_SECONDS = 180;
const LIMIT_PER_VIRTUAL_SECOND = 1;

interface Options {
  readonly seed?: number;
  readonly seeds?: number;
  readonly minutes?: number;
  readonly from?: number;
  readonly faults?: readonly string[];
  readonly with?: readonly Feature[];
  readonly without?: readonly Feature[];
  readonly scenario?: string;
  readonly plan?: string;
  readonly quorum?: boolean;
  readonly raft?: boolean;
  readonly log?: boolean;
  readonly mirror?: boolean;
  readonly lasting?: boolean;
  readonly machines?: boolean;
  readonly durationMs?: number;
  readonly workers: number;
  readonly verbose: boolean;
  readonly json: boolean;
  readonly shrink: boolean;
}

function faultNames(text: string): readonly string[] {
  try {
    return faultsNamed(
      text
        .split(",")
        .map((name) => name.trim())
        .filter(Boolean),
    );
  } catch (thrown) {
    throw new InvalidArgumentError((thrown as Error).message);
  }
}

function featureNames(text: string, earlier: readonly Feature[] = []): readonly Feature[] {
  const names = text.split(",").map((name) => name.trim());
  const unknown = names.find((name) => !Object.hasOwn(FEATURES, name));
  if (unknown === undefined) return [...earlier, ...(names as Feature[])];
  throw new InvalidArgumentError(`"${unknown}" is none of ${FEATURE_NAMES.join(", ")}.`);
}

function featureLine(name: Feature): string {
  const { description, needs } = FEATURES[name];
  return `  ${name.padEnd(15)}${description}${needs === undefined ? "" : ` (needs ${needs})`}`;
}

function minutesOf(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 10_000)) {
    throw new InvalidArgumentError("It must be a number above 0, at most 10000.");
  }
  return value;
}

function scenarioName(text: string): string {
  if (text === "all" || SCENARIOS.some(({ name }) => name === text)) return text;
  const names = SCENARIOS.map(({ name, title }) => `\n  ${name.padEnd(36)} ${title}`);
  throw new InvalidArgumentError(`There is no such scenario; there are all and:${names.join("")}`);
}

function makeProgram(): Command {
  const ways = ["seed", "seeds", "minutes", "scenario", "plan"];
  const way = (option: Option): Option =>
    option.conflicts(ways.filter((other) => other !== option.attributeName()));
  const seed = integer(0, SEED_MAX);
  return new Command("sim")
    .description(
      "Simulate a cluster, or one part of it, on virtual time and check the invariants after every event. The same seed always gives the same run.",
    )
    .addOption(way(new Option("--seed <n>", "run this seed").argParser(seed)))
    .addOption(
      way(
        new Option("--seeds <n>", "run this many consecutive seeds").argParser(
          integer(1, 10_000_000),
        ),
      ),
    )
    .addOption(way(new Option("--minutes <m>", "run new seeds for this long").argParser(minutesOf)))
    .addOption(
      way(
        new Option("--scenario <name>", "run a scripted scenario, or `all` of them").argParser(
          scenarioName,
        ),
      ).conflicts(["from", "faults", "durationMs", ...OTHER_KINDS]),
    )
    .addOption(
      way(new Option("--plan <file>", "replay the fault plan saved by a failed run")).conflicts([
        "from",
        "faults",
        "durationMs",
        ...OTHER_KINDS,
      ]),
    )
    .addOption(
      new Option("--from <seed>", "first seed (default: 1, or from the clock with --minutes)")
        .argParser(seed)
        .conflicts(["seed"]),
    )
    .addOption(
      new Option(
        "--faults <list>",
        "inject only these fault classes or kinds (comma-separated)",
      ).argParser(faultNames),
    )
    .addOption(
      new Option("--with <list>", "run only seeds with all of these features")
        .argParser(featureNames)
        .conflicts(["seed", "scenario", "plan", ...OTHER_KINDS]),
    )
    .addOption(
      new Option("--without <list>", "run only seeds with none of these features")
        .argParser(featureNames)
        .conflicts(["seed", "scenario", "plan", ...OTHER_KINDS]),
    )
    .addOption(
      new Option(
        "--duration-ms <n>",
        `virtual time during which faults are injected (default: ${DURATION_MS})`,
      ).argParser(integer(0, 24 * 3_600_000)),
    )
    .addOption(
      new Option("--quorum", "simulate only the metadata quorum").conflicts(["raft", "log"]),
    )
    .addOption(
      new Option("--raft", "simulate only Raft, without disk or network").conflicts([
        "log",
        "faults",
      ]),
    )
    .addOption(
      new Option("--log", "simulate only one partition's log").conflicts(["faults", "durationMs"]),
    )
    .addOption(
      new Option(
        "--mirror",
        "simulate two clusters, the copier and switches between them",
      ).conflicts(["quorum", "raft", "log"]),
    )
    .addOption(
      new Option(
        "--lasting",
        "inject one partial fault that lasts, and check progress meanwhile",
      ).conflicts(["quorum", "raft", "log", "mirror", "faults"]),
    )
    .addOption(
      new Option(
        "--machines",
        "fail whole machines and racks, and check the spread and the repair",
      ).conflicts(["quorum", "raft", "log", "mirror", "lasting", "faults"]),
    )
    .option("--workers <n>", "number of worker processes", integer(1, 64), 1)
    .option("--verbose", "print every event and message", false)
    .option("--json", "print one JSON line per run, then a summary line", false)
    .option("--no-shrink", "do not minimize the fault plan of a failed run")
    .allowExcessArguments(false)
    .exitOverride()
    .configureOutput({ outputError: (text) => process.stderr.write(text) })
    .showHelpAfterError("Run it with --help for its options.")
    .addHelpText(
      "after",
      `
Features:
${FEATURE_NAMES.map(featureLine).join("\n")}

Examples:
  $ npm run sim -- --seed 4711 --verbose
  $ npm run sim -- --seeds 1000 --from 1 --workers 2
  $ npm run sim -- --minutes 10 --faults network,disk
  $ npm run sim -- --seeds 100 --with tiered,queues,schedules
  $ npm run sim -- --scenario all
  $ npm run sim -- --scale --brokers 100   (see --scale --help)

Exit codes: 0 all runs passed, 1 a run failed, 2 usage error, 3 no run failed but one was inconclusive.`,
    );
}

/** Returns the exit code. A usage error does not reject. */
export async function runCommand(words: readonly string[]): Promise<number> {
  const program: Command = makeProgram();
  let jobs: Jobs;
  try {
    program.parse(words, { from: "user" });
    const options = program.opts<Options>();
    try {
      jobs = jobsOf(options);
    } catch (thrown) {
      if (!(thrown instanceof RangeError)) throw thrown;
      program.error(`error: ${thrown.message}`);
    }
  } catch (thrown) {
    if (!(thrown instanceof CommanderError)) throw thrown;
    return thrown.exitCode === 0 ? EXIT.HELD : EXIT.USAGE;
  }
  return runJobs(jobs, program.opts<Options>());
}

interface Jobs {
  readonly next: () => Job | undefined;
  readonly total: number;
  readonly unit: "runs" | "s";
  readonly virtualMs: number;
}

function listed(jobs: readonly Job[], virtualMs: number): Jobs {
  let index = 0;
  return { next: () => jobs[index++], total: jobs.length, unit: "runs", virtualMs };
}

function jobsOf(options: Options): Jobs {
  if (options.scenario !== undefined) {
    const names = SCENARIOS.map(({ name }) => name);
    const chosen = options.scenario === "all" ? names : [options.scenario];
    return listed(
      chosen.map((name) => ({ kind: "scenario", name })),
      DURATION_MS,
    );
  }
  if (options.plan !== undefined) {
    const job = readPlanFile(options.plan);
    return listed([job], job.durationMs);
  }
  const kind: Kind = OTHER_KINDS.find((part) => options[part] === true) ?? "cluster";
  const durationMs = options.durationMs ?? DURATION_MS;
  const { faults, minutes } = options;
  const from = options.seed ?? options.from ?? (minutes === undefined ? 1 : Date.now() % SEED_MAX);
  const nextSeed = seedsWith(from, options.with ?? [], options.without);
  const nextJob = (): Job => ({ kind, seed: nextSeed(), durationMs, ...(faults && { faults }) });
  const common = { virtualMs: durationMs };
  if (minutes !== undefined) {
    const endMs = Date.now() + minutes * 60_000;
    const next = (): Job | undefined => (Date.now() < endMs ? nextJob() : undefined);
    return { ...common, next, total: Math.ceil(minutes * 60), unit: "s" };
  }
  const count = options.seeds ?? 1;
  let given = 0;
  const next = (): Job | undefined => (given++ < count ? nextJob() : undefined);
  return { ...common, next, total: count, unit: "runs" };
}

async function runJobs(jobs: Jobs, options: Options): Promise<number> {
  const { workers, verbose, json } = options;
  const limitSeconds = LIMIT_SECONDS + (jobs.virtualMs / 1000) * LIMIT_PER_VIRTUAL_SECOND;
  const pool = new Pool({ workersCount: workers, verbose, limitSeconds });
  const commit = currentCommit();
  const tally = new Tally();
  const failures: { readonly job: Job; readonly played: Played }[] = [];
  const many = jobs.unit === "s" || jobs.total > 1;
  const progress = many && !verbose ? Progress.onTerminal(tally, jobs.total, jobs.unit) : undefined;
  const print = (lines: readonly string[]): void => {
    if (!json) for (const line of lines) console.log(line);
  };
  let stopped = false;
  const onInterrupt = (): void => {
    if (stopped) process.exit(130);
    stopped = true;
  };
  process.on("SIGINT", onInterrupt);
  try {
    await playAll({
      pool,
      tally,
      workersCount: workers,
      next: () => (stopped ? undefined : jobs.next()),
      twiceEvery: many ? TWICE_EVERY : 0,
      onPlayed: (job, played) => {
        const { result, coreSeconds } = played;
        progress?.update(jobs.unit);
        if (json) console.log(JSON.stringify(jsonOf(job, played)));
        const told =
          verdictOf(result) !== "held" || (jobs.unit === "runs" && jobs.total <= LINES_MAX);
        if (told) print([lineOf(job, result, coreSeconds)]);
        if (result.failure === undefined) return;
        if (failures.length < DETAILED_MAX) print(failureOf({ job, result, commit }));
        failures.push({ job, played });
      },
    });
    progress?.end();
    if (options.shrink) {
      for (const failure of failures.slice(0, SHRINKS_MAX)) {
        print(await shrinkOne(pool, failure, commit));
      }
    }
  } finally {
    process.off("SIGINT", onInterrupt);
    pool.close();
  }
  if (json) console.log(JSON.stringify(jsonSummaryOf(tally, commit)));
  if (many) print(["", ...summaryOf(tally, commit), ...probesOf(tally)]);
  if (tally.failed.length > 0) return EXIT.FAILED;
  return tally.unknown.length > 0 ? EXIT.UNKNOWN : EXIT.HELD;
}

async function shrinkOne(
  pool: Pool,
  { job, played }: { readonly job: Job; readonly played: Played },
  commit: string,
): Promise<string[]> {
  const { plan, failure } = played.result;
  // Shrinking needs a fault plan, and cannot explain why two runs of one plan differ.
  if (job.kind === "scenario" || plan === undefined || failure === undefined) return [];
  if (failure.invariant === TRACES_DIFFER) return [];
  return shrinkFailure({
    pool,
    job,
    plan,
    invariant: failure.invariant,
    commit,
    runsMax: SHRINK_RUNS_MAX,
    secondsMax: SHRINK_SECONDS_MAX,
  });
}

function jsonOf(job: Job, { result, coreSeconds }: Played): object {
  const { timeline: _, ...rest } = result;
  return { job, verdict: verdictOf(result), coreSeconds, ...rest };
}

function jsonSummaryOf(tally: Tally, commit: string): object {
  const { probes, injected, ...counts } = tally;
  return {
    commit,
    ...counts,
    speed: Math.round(tally.speed),
    probes: Object.fromEntries(probes),
    injected: Object.fromEntries(injected),
  };
}
