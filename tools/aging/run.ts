/** Ages three brokers and their clients, and fails on whatever would pass its budget within a year. */
import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { InvalidArgumentError } from "commander";
import {
  buildRelease,
  LAST_RELEASE,
  loadBuild,
  REPOSITORY,
  type Release,
} from "../../test/release/builds.ts";
import { Checks } from "../proof/checks.ts";
import { Ledger } from "../proof/ledger.ts";
import { scriptCommand } from "../support/script-command.ts";
import { churn, fillExpiredIds } from "./churn.ts";
import { judge } from "./judge.ts";
import { killDemo, writeQuietPartitions } from "./kill-demo.ts";
import { startLasting } from "./lasting.ts";
import { watchCollections } from "./memory.ts";
import { type Activities, type Site, shortenCreatedTopics, startSite } from "./site.ts";
import { measure, type Sample } from "./usage.ts";

/** A round never takes less, so that state with an expiry has a known bound. */
const ROUND_MS = 4_000;
/** A little more than a minute, the longest time for which a temporary name is rightly kept. */
const EXPIRY_ROUNDS = 17;
/** Some work is done only in every third round, or takes turns between the brokers. */
const ROUNDS_PER_SAMPLE = 3;
/** A shorter run would take the warm-up for growth. */
const ROUNDS_MIN = 48;
const TIMEOUT_MS = 180_000;

interface Options {
  readonly rounds: number;
  readonly build?: Release | string;
  readonly keep?: boolean;
  readonly report?: string;
}

async function main(): Promise<void> {
  const {
    build = REPOSITORY,
    keep,
    report,
    rounds,
  } = scriptCommand("aging")
    .description("Age three brokers, and fail on anything that would pass its budget in a year.")
    .option("--rounds <n>", "rounds of work; 48 take about three minutes", parseRounds, 432)
    .option("--build <version|directory>", "test a release, or a built package", parseBuild)
    .option("--keep", "keep the samples and the brokers' data and logs, even if the run passes")
    .option("--report <file>", "write the counts and failures to this file as JSON")
    .parse()
    .opts<Options>();
  watchCollections();
  const tested = await (typeof build === "string" ? loadBuild(build) : buildRelease(build));
  const directory = mkdtempSync(join(tmpdir(), "ottla-aging-"));
  const site = await startSite(tested, directory);
  const checks = new Checks();
  try {
    await inTime(fillExpiredIds(site));
    const ledger = new Ledger();
    const activities = {
      "quiet partitions": () => writeQuietPartitions(site, ledger),
      ...(await startLasting(site)),
      ...churn(site),
    };
    judge(await age(site, activities, rounds, checks), ROUNDS_PER_SAMPLE, checks);
    await inTime(killDemo(site, ledger, checks));
  } catch (thrown) {
    checks.fail("the run ends", String(thrown));
  }
  await site.cluster.stop({ graceful: false });
  const { failed, failures, passed } = checks;
  if (failed > 0 || keep) console.log(`the samples and the brokers' logs are in ${directory}`);
  else rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  if (report !== undefined) writeFileSync(report, JSON.stringify({ passed, failed, failures }));
  console.log(`${passed} passed, ${failed} failed`);
  // The lasting clients are still running.
  process.exit(failed === 0 ? 0 : 1);
}

/** Round 0 creates the internal topics, and the first quarter of the others is warm-up. */
async function age(
  site: Site,
  activities: Activities,
  rounds: number,
  checks: Checks,
): Promise<Sample[]> {
  // Samples wait in a file, because this process's heap is measured too.
  const file = join(site.cluster.directory, "samples.jsonl");
  const working = new Map(Object.entries(activities));
  for (let round = 0; round <= rounds; round++) {
    const pause = sleep(ROUND_MS);
    await Promise.all(
      [...working].map(([name, activity]) =>
        inTime(activity(round)).catch((thrown: unknown) => {
          working.delete(name);
          checks.fail(name, `round ${round}: ${thrown}`);
        }),
      ),
    );
    if (round === 0) await shortenCreatedTopics(site);
    if (round > rounds / 4 && round % ROUNDS_PER_SAMPLE === 0) {
      const sample = await measure(site.cluster, round - EXPIRY_ROUNDS);
      appendFileSync(file, `${JSON.stringify(sample)}\n`);
    }
    await pause;
    if (round % 12 === 0)
      console.log(`round ${round} of ${rounds}, ${Math.round(process.uptime())} s`);
  }
  for (const name of working.keys()) checks.expect(name, []);
  return readFileSync(file, "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Sample);
}

function inTime(work: Promise<unknown>): Promise<unknown> {
  return new Promise((done, fail) => {
    const timer = setTimeout(() => fail(new Error(`timed out after ${TIMEOUT_MS} ms`)), TIMEOUT_MS);
    work.then(done, fail).finally(() => clearTimeout(timer));
  });
}

function parseRounds(text: string): number {
  const rounds = Number(text);
  if (Number.isSafeInteger(rounds) && rounds >= ROUNDS_MIN) return rounds;
  throw new InvalidArgumentError(`It must be an integer of at least ${ROUNDS_MIN}.`);
}

function parseBuild(text: string): Release | string {
  if (text === LAST_RELEASE.version) return LAST_RELEASE;
  if (existsSync(join(text, "dist", "testing"))) return resolve(text);
  throw new InvalidArgumentError(
    `It must be a built package's directory, or ${LAST_RELEASE.version}.`,
  );
}

await main();
