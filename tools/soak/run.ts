/** Churns clients against three brokers, and checks that their memory and open files level off. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { InvalidArgumentError } from "commander";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { scriptCommand } from "../support/script-command.ts";
import { churn, LASTING_TOPIC, SHORT_EXPIRY } from "./churn.ts";
import { SAMPLES_MIN, trendOf } from "./trend.ts";
import { measure, probeArguments, type Usage } from "./usage.ts";

const SAMPLE_EVERY_MS = 30_000;
const ROUND_TIMEOUT_MS = 180_000;
/** How much one broker may grow during the second half of a run. */
const ALLOWANCES = [
  { measure: "rssMiB", label: "RSS (MiB)", allowance: 10 },
  { measure: "heapMiB", label: "heap (MiB)", allowance: 2 },
  // An open segment has four files, and stays open for up to a minute after its last use.
  { measure: "files", label: "open files", allowance: 12 },
] as const;

interface Options {
  readonly minutes: number;
  readonly rate: number;
  readonly gc: boolean;
}

/** One entry for each broker. */
type Sample = readonly Usage[];

async function main(): Promise<void> {
  const options = scriptCommand("soak")
    .description("Churn clients against three brokers, and check that the brokers do not leak.")
    .option("--minutes <n>", "duration of the run", positive, 30)
    .option("--rate <n>", "rounds per second, at most", positive, 1)
    .option("--no-gc", "do not force a garbage collection before a sample, or judge the heap")
    .parse()
    .opts<Options>();
  process.env["KAFKAJS_NO_PARTITIONER_WARNING"] = "1";
  const directory = mkdtempSync(join(tmpdir(), "ottla-soak-"));
  const cluster = await startCluster({
    directory,
    topics: [{ name: LASTING_TOPIC, partitions: 3, replicationFactor: 3 }],
    properties: { "group.initial.rebalance.delay.ms": 0, ...SHORT_EXPIRY },
    nodeArguments: probeArguments(directory, options.gc),
  });
  let isClean = false;
  try {
    const { failedCount, samples } = await soak(cluster, options);
    isClean = judge(cluster, samples, options) && failedCount === 0;
  } finally {
    await cluster.stop({ graceful: false });
    if (isClean) rmSync(directory, { recursive: true, force: true });
    console.log(isClean ? "passed" : `failed; the brokers' logs are in ${directory}`);
  }
  // A round that timed out still has its clients.
  process.exit(isClean ? 0 : 1);
}

/** Samples between rounds, when no client is connected. */
async function soak(
  cluster: Cluster,
  { minutes, rate }: Options,
): Promise<{ samples: Sample[]; failedCount: number }> {
  const durationMs = minutes * 60_000;
  const everyMs = Math.min(SAMPLE_EVERY_MS, durationMs / SAMPLES_MIN);
  const began = performance.now();
  const samples: Sample[] = [];
  let failedCount = 0;
  for (let round = 0; samples.length * everyMs < durationMs; round++) {
    const pause = sleep(1_000 / rate);
    try {
      await Promise.race([churn(cluster, round), failAfter(ROUND_TIMEOUT_MS)]);
    } catch (thrown) {
      failedCount++;
      console.log(`round ${round} failed: ${thrown}`);
    }
    await pause;
    const elapsedMs = performance.now() - began;
    if (elapsedMs < (samples.length + 1) * everyMs) continue;
    const sample = await Promise.all(
      cluster.brokerIds.map((id) => measure(pidOf(cluster, id), cluster.directory)),
    );
    samples.push(sample);
    const columns = ALLOWANCES.map(
      ({ label, measure }) => `${label} ${sample.map((usage) => short(usage[measure])).join(" ")}`,
    );
    console.log(
      [`${Math.round(elapsedMs / 1_000)} s`, `${round + 1} rounds`, ...columns].join(" | "),
    );
  }
  console.log(`${failedCount} rounds failed`);
  return { samples, failedCount };
}

/** Prints the verdicts, and returns whether everything has levelled off. */
function judge(cluster: Cluster, samples: readonly Sample[], { gc }: Options): boolean {
  let isLevel = true;
  for (const [index, id] of cluster.brokerIds.entries()) {
    const usages = samples.map((sample) => sample[index] as Usage);
    for (const { allowance, label, measure } of ALLOWANCES) {
      if (measure === "heapMiB" && !gc) continue;
      const trend = trendOf(
        usages.map((usage) => usage[measure]),
        allowance,
      );
      const verdict = trend.isLevel ? "level" : `STILL RISING by more than ${allowance}`;
      console.log(
        `broker ${id} ${label}: ${short(trend.before)} to ${short(trend.after)}, ${verdict}`,
      );
      isLevel &&= trend.isLevel;
    }
    const moments = { first: 0, middle: Math.floor(usages.length / 2), last: usages.length - 1 };
    for (const [moment, at] of Object.entries(moments)) {
      const kinds = [...(usages[at] as Usage).filesByKind].map(([kind, n]) => `${n} ${kind}`);
      console.log(`  files in the ${moment} sample: ${kinds.join(", ")}`);
    }
  }
  return isLevel;
}

function pidOf(cluster: Cluster, id: number): number {
  const pid = cluster.pidOf(id);
  if (pid === undefined) throw new Error(`broker ${id} has exited:\n${cluster.logOf(id, 20)}`);
  return pid;
}

async function failAfter(ms: number): Promise<never> {
  await sleep(ms, undefined, { ref: false });
  throw new Error(`it did not end within ${ms} ms`);
}

function short(value: number): string {
  return String(Math.round(value * 10) / 10);
}

function positive(text: string): number {
  const value = Number(text);
  if (value > 0 && Number.isFinite(value)) return value;
  throw new InvalidArgumentError("It must be a number above 0.");
}

await main();
