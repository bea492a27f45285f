import { execFileSync } from "node:child_process";
import { getPriority } from "node:os";
import { expect, test } from "vitest";

const SCRIPT = `
  import { readdirSync } from "node:fs";
  import { getPriority } from "node:os";
  import { lowerV8ThreadPriority } from "./dist/main/v8-threads.js";
  lowerV8ThreadPriority();
  const threads = readdirSync("/proc/self/task").map((id) => getPriority(Number(id)));
  console.log(JSON.stringify({ main: getPriority(), threads }));`;

function priorities(...options: string[]): { main: number; threads: number[] } {
  const args = [...options, "--input-type=module", "--eval", SCRIPT];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" }));
}

const canLower = process.platform === "linux" && getPriority() < 19;

test.runIf(canLower)("only V8's five threads get a lower priority", () => {
  const { main, threads } = priorities();
  expect(main).toBe(getPriority());
  expect(threads.filter((nice) => nice > main)).toHaveLength(5);
  expect(threads.filter((nice) => nice === main).length).toBeGreaterThan(1);
});

test.runIf(canLower)("priorities stay as they are if the operator sized V8's pool", () => {
  expect(new Set(priorities("--v8-pool-size=1").threads)).toEqual(new Set([getPriority()]));
});
