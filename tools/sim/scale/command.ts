/** `npm run sim -- --scale`: parses the options and prints one row per step. */
import { spawnSync } from "node:child_process";
import { totalmem } from "node:os";
import { Command } from "commander";
import { integer } from "../../../src/cli/arguments.ts";
import { LIMITS } from "../../../src/core/model/limits.ts";
import { runScale, type StepReport } from "./scale-run.ts";

const MEGABYTE = 1_000_000;
const HEAP_FLAG = "--max-old-space-size";

interface Flags {
  readonly brokers: number;
  readonly partitions: number;
  readonly restarts?: number;
  readonly whole: boolean;
  readonly seed: number;
  readonly json: boolean;
}

const COLUMNS: readonly (readonly [string, (report: StepReport) => string])[] = [
  ["virtual s", ({ virtualMs }) => (virtualMs / 1_000).toFixed(2)],
  ["controller CPU ms", ({ controllerCpuMs }) => controllerCpuMs.toFixed(0)],
  ["longest event ms", ({ controllerLongestEventMs }) => controllerLongestEventMs.toFixed(0)],
  ["one broker CPU ms", ({ brokerCpuMs }) => brokerCpuMs.toFixed(0)],
  ["log entries", ({ entriesCount }) => String(entriesCount)],
  ["metadata MB", ({ metadataBytes }) => (metadataBytes / MEGABYTE).toFixed(1)],
  ["process MB", ({ residentBytes }) => (residentBytes / MEGABYTE).toFixed(0)],
];

/** Returns the exit code. */
export async function runScaleCommand(words: readonly string[]): Promise<number> {
  const flags = new Command("sim --scale")
    .description("Measure how a large simulated cluster recovers from failures.")
    .option("--brokers <n>", "number of brokers", integer(4, 250), 10)
    .option(
      "--partitions <n>",
      "number of partitions, each with three replicas",
      integer(1, LIMITS.partitionsPerClusterCount),
      10_000,
    )
    .option("--restarts <n>", "brokers in the rolling restart (default: all)", integer(0, 250))
    .option("--whole", "run whole brokers with their replicas, not only the metadata layer", false)
    .option("--seed <n>", "seed of the latencies and the placement", integer(0, 0xffff_ffff), 1)
    .option("--json", "print one JSON line per step", false)
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse(
      words.filter((word) => word !== "--scale"),
      { from: "user" },
    )
    .opts<Flags>();
  if (!process.execArgv.some((flag) => flag.startsWith(HEAP_FLAG))) return runWithLargeHeap();
  if (!flags.json)
    console.log(
      rowOf(
        "step",
        COLUMNS.map(([title]) => title),
      ),
    );
  const options = {
    brokersCount: flags.brokers,
    partitionsCount: flags.partitions,
    restartsCount: flags.restarts ?? flags.brokers,
    whole: flags.whole,
    seed: flags.seed,
  };
  await runScale(options, (report) => {
    const cells = COLUMNS.map(([, cellOf]) => cellOf(report));
    console.log(flags.json ? JSON.stringify(report) : rowOf(report.step, cells));
  });
  return 0;
}

/** Node's default heap limit is too small for a hundred brokers. */
function runWithLargeHeap(): number {
  const heap = `${HEAP_FLAG}=${Math.floor(totalmem() / 2 / 2 ** 20)}`;
  const words = [...process.execArgv, heap, ...process.argv.slice(1)];
  return spawnSync(process.execPath, words, { stdio: "inherit" }).status ?? 1;
}

function rowOf(step: string, cells: readonly string[]): string {
  const padded = COLUMNS.map(([title], at) => (cells[at] ?? "").padStart(title.length));
  return [step.padEnd(22), ...padded].join("  ");
}
