import { expect, test } from "vitest";
import { DEFAULT_BUDGET, type World } from "../../../src/simulation/world/world.ts";
import { cpuTimeMs, isRunnable, RunLimit } from "../../../tools/sim/runner/run-limit.ts";
import { timelineOf } from "../../../tools/sim/runner/timeline.ts";
import { runWorld } from "../../../tools/sim/simulations/run-world.ts";

test("the timeline has a column per broker that shows its state", () => {
  const lines = [
    { atMs: 0, text: "broker 1 starts, life 1" },
    { atMs: 5, text: "broker 1 has started" },
    { atMs: 6, text: "broker 2 starts, life 1" },
    { atMs: 7, text: "broker 2 has started" },
    { atMs: 9, text: "broker 2: crash" },
    { atMs: 10, text: "the network is slow" },
  ];
  const [, ...rows] = timelineOf(lines, 2);
  expect(rows).toEqual([
    "    0.009  |  x   broker 2: crash",
    "    0.010  |      the network is slow",
  ]);
});

test("a run that spends its budget is unknown, and says of what", async () => {
  const play = (world: World) => ({
    async play() {
      world.budget = { ...DEFAULT_BUDGET, eventsMax: 50 };
      const tick = (): void => {
        world.schedule(1, "tick", tick);
      };
      tick();
      await world.runFor(1_000);
    },
    summary: () => ({ acknowledgedCount: 0, faultsCount: 0 }),
  });
  const result = await runWorld({ seed: 1 }, play);
  expect(result.failure).toBeUndefined();
  expect(result.unknown).toMatch(/50 events/);
});

test("what is thrown, or rejected without anybody looking, fails the run", async () => {
  const summary = () => ({ acknowledgedCount: 0, faultsCount: 0 });
  const thrown = await runWorld({ seed: 1 }, () => ({
    play: () => Promise.reject(new Error("broken")),
    summary,
  }));
  expect(thrown.failure).toMatchObject({ invariant: "the simulation itself" });
  const rejected = await runWorld({ seed: 1 }, (world) => ({
    async play() {
      world.schedule(1, "rejects", () => void Promise.reject(new Error("unseen")));
      await world.runFor(5);
    },
    summary,
  }));
  expect(rejected.failure).toMatchObject({ invariant: "no unhandled rejection" });
});

test("a run is over by processor time, not because it was stopped or had to wait", () => {
  const limit = new RunLimit({ limitMs: 10_000, nowMs: 0, usedMs: 500 });
  expect(limit.isOver(1_000, 1_500)).toBe(false);
  expect(limit.isOver(300_000, 1_510)).toBe(false);
  expect(limit.isOver(301_000, 10_500)).toBe(true);
  const waiting = new RunLimit({ limitMs: 10_000, nowMs: 0, usedMs: 0 });
  for (let second = 1; second < 50; second++) {
    expect(waiting.isOver(second * 1_000, 10)).toBe(false);
  }
  expect(waiting.isOver(50_000, 10)).toBe(true);
  const untold = new RunLimit({ limitMs: 10_000, nowMs: 0, usedMs: undefined });
  expect(untold.isOver(60_000, undefined)).toBe(false);
  for (let second = 61; second < 68; second++) untold.isOver(second * 1_000, undefined);
  expect(untold.isOver(68_000, undefined)).toBe(true);
});

test.runIf(process.platform === "linux")("a process's processor time is read", () => {
  const before = process.cpuUsage();
  const used = cpuTimeMs(process.pid) ?? Number.NaN;
  const after = process.cpuUsage();
  const slackMs = 50;
  expect(used).toBeGreaterThanOrEqual((before.user + before.system) / 1_000 - slackMs);
  expect(used).toBeLessThanOrEqual((after.user + after.system) / 1_000 + slackMs);
  expect(cpuTimeMs(0)).toBeUndefined();
});

test("a run may wait for a core for any time", () => {
  const limit = new RunLimit({ limitMs: 10_000, nowMs: 0, usedMs: 0 });
  for (let second = 1; second < 100; second++) {
    expect(limit.isOver(second * 1_000, 10, true)).toBe(false);
  }
  expect(limit.isOver(100_000, 10_000, true)).toBe(true);
});

test.runIf(process.platform === "linux")("a sleeping process is not runnable", async () => {
  expect(isRunnable(process.pid)).toBe(true);
  await expect.poll(() => isRunnable(process.ppid)).toBe(false);
});
