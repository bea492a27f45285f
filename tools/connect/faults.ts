/** The drill's faults. Each kind has a lane of its own with a seeded schedule, so they also overlap. */
import { setTimeout as sleep } from "node:timers/promises";
import type { IsolationLevel } from "../../src/client/index.ts";
import type { Prng } from "../../src/core/base/prng.ts";
import { eventually } from "../support/eventually.ts";
import { columnChanges, LARGE_TRANSACTION, TRUNCATE } from "./application.ts";
import type { Copy } from "./copy.ts";
import { endOffsetsSum, type Site, SOURCE, topicOf } from "./site.ts";

/** Longer than a group's session, so the other copy takes over and this one wakes up as a zombie. */
const LONG_FREEZE_MS = 50_000;
const WAIT_MS = 240_000;

export interface Schedule {
  readonly random: Prng;
  /** By `performance.now()`. */
  readonly endMs: number;
}

/** Hits the source's active copy three times in the snapshot of the largest table, unless that ends first. */
export async function disturbFirstSnapshot(site: Site): Promise<void> {
  const copies = site.copies.get(SOURCE)!;
  const hasEnded = () => copies.some(({ output }) => output.includes("following the changes"));
  const kill = (copy: Copy) => restart(site, copy, " in the first snapshot");
  for (const hit of [kill, (copy: Copy) => freeze(site, copy, 3_000), kill]) {
    const hasGrown = await growthOf(site, "pgbench_accounts", "read_uncommitted");
    await eventually("the snapshot goes on", () => hasEnded() || hasGrown(), WAIT_MS);
    if (!hasEnded()) await hit(activeOf(copies));
  }
  await eventually("the snapshot ends", hasEnded, WAIT_MS);
}

export async function runFaults(site: Site, { endMs, random }: Schedule): Promise<void> {
  const laneOf = (name: string): Schedule => ({ endMs, random: random.fork(name) });
  await Promise.all([
    killBrokers(site, laneOf("brokers")),
    disturbDatabase(site, laneOf("database")),
    ...[...site.copies].map(([name, copies]) => disturbCopies(site, copies, laneOf(name))),
  ]);
}

/** Resolves with false once the schedule has ended. */
async function pause({ endMs, random }: Schedule, leastMs: number): Promise<boolean> {
  await sleep(
    Math.max(0, Math.min(random.between(leastMs, 2 * leastMs), endMs - performance.now())),
  );
  return performance.now() < endMs;
}

async function killBrokers({ cluster, say }: Site, schedule: Schedule): Promise<void> {
  while (await pause(schedule, 9_000)) {
    const id = schedule.random.pick(cluster.brokerIds);
    say(`kill -9 of broker ${id}`);
    await cluster.killBroker(id);
    await pause(schedule, 2_000);
    await cluster.startBroker(id);
  }
}

async function disturbCopies(site: Site, copies: readonly Copy[], schedule: Schedule) {
  const { endMs, random } = schedule;
  for (let count = 1; await pause(schedule, 7_000); count++) {
    const copy = random.chance(1, 2) ? random.pick(copies) : activeOf(copies);
    if (count % 4 === 2 && endMs - performance.now() > LONG_FREEZE_MS)
      await freeze(site, activeOf(copies), LONG_FREEZE_MS);
    else if (random.chance(1, 3)) await freeze(site, copy, random.between(1_000, 5_000));
    else await restart(site, copy, "");
  }
}

/** Every round has each statement once, and the first round ends even if the time is up. */
async function disturbDatabase(site: Site, schedule: Schedule): Promise<void> {
  const { postgres, say } = site;
  const execute = (sql: string) => async () => {
    say(sql);
    await postgres.psql("-c", sql);
  };
  const crash = async () => {
    say("kill -9 of PostgreSQL");
    await postgres.stop("SIGKILL");
    await postgres.start();
  };
  const importMuch = async () => {
    const hasGrown = await growthOf(site, "imports", "read_committed");
    await execute(LARGE_TRANSACTION)();
    await eventually("the large transaction's first part is committed", hasGrown, WAIT_MS);
    await restart(site, activeOf(site.copies.get(SOURCE)!), " in the large transaction");
  };
  for (let round = 1; performance.now() < schedule.endMs; round++) {
    const steps: (() => Promise<unknown>)[] = columnChanges(round).map(execute);
    for (const step of [crash, execute(TRUNCATE), round === 1 ? importMuch : crash])
      steps.splice(schedule.random.below(steps.length + 1), 0, step);
    for (const step of steps) {
      if (!(await pause(schedule, 4_000)) && round > 1) return;
      await step();
    }
  }
}

/** Returns a test of whether the table's topic has since got more records than the load could add. */
async function growthOf({ admin }: Site, table: string, isolationLevel: IsolationLevel) {
  const count = () => endOffsetsSum(admin, topicOf(SOURCE, table), isolationLevel).catch(() => 0);
  const target = (await count()) + 10_000;
  return async () => (await count()) > target;
}

/** The copy of a source that has last said that it works. Both copies of a sink work. */
function activeOf(copies: readonly Copy[]): Copy {
  const timeOf = ({ output }: Copy) =>
    output.match(/^\S+(?= \S+ (?:taking a snapshot|following))/gm)?.at(-1) ?? "";
  return copies.reduce((best, copy) => (timeOf(copy) > timeOf(best) ? copy : best));
}

async function restart({ say }: Site, copy: Copy, when: string): Promise<void> {
  say(`kill -9 of ${copy.name}${when}`);
  await copy.stop("SIGKILL");
  copy.start();
}

async function freeze({ say }: Site, copy: Copy, ms: number): Promise<void> {
  say(`${copy.name} is frozen for ${(ms / 1000).toFixed(1)} s`);
  await copy.freezeFor(ms);
}
