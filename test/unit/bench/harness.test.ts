/** Targets, options and inputs of the comparisons, and their errors for missing programs. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { orderOf } from "../../../bench/in-turn.ts";
import { problemOf } from "../../../bench/peers/command.ts";
import { type Readings, rowsOf, type Side } from "../../../bench/peers/comparison.ts";
import { Journal } from "../../../bench/peers/journal.ts";
import { linesFor } from "../../../bench/peers/partitions.ts";
import { ratiosTable } from "../../../bench/peers/tables.ts";
import { kloadProgram } from "../../../bench/peers/toolchain.ts";
import { summarize } from "../../../bench/report.ts";
import { partitionOfKey } from "../../../src/core/base/murmur2.ts";
import { HAS_BASH } from "../../support/bash.ts";

function tableOf(measured: Partial<Record<Side, Readings>>): string {
  const journal = new Journal();
  journal.say = () => undefined;
  for (const [side, readings] of Object.entries(measured)) journal.add(side as Side, 1, readings);
  return ratiosTable(rowsOf(journal.samples)).replace(/ *│ */g, " | ");
}

describe("targets", () => {
  it.each([
    [{ ottla: { kilo: 90 }, kafka: { kilo: 100 } }, "0.90x | - | - | at least 1.25x: missed"],
    [{ ottla: { slowCpu: 1 }, kafka: { slowCpu: 2 } }, "0.50x | - | - | at most 0.6x: met"],
    [{ ottla: { round3000: 9, round300: 1 } }, "9.00x | - | - | at most 8x: missed"],
    [{ ottla: { coordinatorGap: 1.2 } }, "1.20 s | - | - | - | at most 1.5 s: met"],
    [{ ottla: { kilo: 0.5 } }, "at least 1.25x: not measured"],
  ])("judge %j", (measured, expected) => {
    expect(tableOf(measured)).toContain(expected);
  });

  it("stand beside the generator's share of the CPU", () => {
    const samples = Object.entries({ ottla: 0.15, kafka: 0.4 }).map(([side, generatorShare]) => ({
      side,
      figure: "readers",
      round: 1,
      value: 1,
      generatorShare,
    }));
    expect(ratiosTable(rowsOf(samples))).toContain("15 / 40 %");
  });

  it("leave out a figure that could not be read", () => {
    expect(tableOf({ ottla: { slowCpu: Number.NaN } })).not.toContain("brokers' CPU");
  });
});

describe("rounds", () => {
  it("alternate as A B B A", () => {
    expect([1, 2].flatMap((round) => orderOf(["A", "B"], round))).toEqual(["A", "B", "B", "A"]);
  });

  it("have the mean of the middle samples as the median of an even count", () => {
    expect(summarize([4, 1, 2, 9]).median).toBe(3);
  });

  it("write ten records to every partition", () => {
    const counts = new Array<number>(300).fill(0);
    for (const line of linesFor(300).trim().split("\n")) {
      const partition = partitionOfKey(line.split(":")[0] as string, 300);
      counts[partition] = (counts[partition] ?? 0) + 1;
    }
    expect(new Set(counts)).toEqual(new Set([10]));
  });
});

describe("options", () => {
  it.each([
    [{ rounds: "0" }, "--rounds is 0; it must be an integer from 1 to 20"],
    [{ seconds: "1.5" }, "--seconds is 1.5"],
    [{ kafkaWarmSeconds: "x" }, "--kafka-warm-seconds is x"],
    [{ against: ["kafka"] }, "--against needs --peers"],
    [{ peers: true as const, against: ["redis"] }, "--against redis: choose from"],
    [{ peers: true as const, against: ["baseline"] }, "--baseline is given"],
    [{ json: "bench/results/peers.json" }, "holds several runs"],
    [{ writeDocs: true as const, scale: "0.5" }, "with --write-docs it must be 1"],
    [{ scale: "2" }, "--scale is 2"],
    [{ set: ["key"] }, "--set is key; it must be KEY=VALUE"],
    [{ baseline: "docs" }, "--baseline is docs"],
    [{ only: ["bulk", "kill"] }, "--only kill: choose from"],
  ])("reject %j", (flags, expected) => {
    expect(problemOf({ scale: "1", only: ["bulk"], ...flags })).toContain(expected);
  });

  it("accept the names of groups of rows with --peers", () => {
    const only = ["everyday", "idle", "throughput", "consume", "latency", "memory", "kill"];
    expect(problemOf({ scale: "1", peers: true, only })).toBeUndefined();
  });
});

describe.runIf(process.platform === "linux" && HAS_BASH)("a missing program", () => {
  let home = "";
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), "ottla-bench-"));
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });

  it.each([
    ["CC", "/nonexistent", "needs a C compiler"],
    ["CC", "false", "needs librdkafka"],
    ["KLOAD", "/nonexistent", "KLOAD is /nonexistent, which does not exist"],
  ])("is named when %s is %s", (variable, value, expected) => {
    vi.stubEnv("PEERS_HOME", home);
    vi.stubEnv("KLOAD", "");
    vi.stubEnv(variable, value);
    expect(kloadProgram).toThrow(expected);
  });

  it.each([
    ["kafka", "needs a JDK"],
    ["nats", "needs Go"],
  ])("is named by the launcher of %s", (peer, expected) => {
    for (const tool of ["bash", "cat", "cut", "dirname", "sha256sum"]) {
      const path = spawnSync("sh", ["-c", `command -v ${tool}`], { encoding: "utf8" }).stdout;
      symlinkSync(path.trim(), join(home, tool));
    }
    const options = { env: { PATH: home, PEERS_HOME: home }, encoding: "utf8" } as const;
    const { status, stderr } = spawnSync(`bench/peers/launchers/${peer}`, ["install"], options);
    expect(stderr).toContain(expected);
    expect(status).toBe(2);
  });
});
