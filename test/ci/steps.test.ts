/** The logic of .ci/run, in a repository of its own with fake steps. */
import { execFileSync, spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { WatchedProcess } from "../support/watched-process.ts";
import { ROOT } from "../tidy/source-files.ts";

/** Each step appends its name to `ran`, and then runs the shell text in the variable of its name. */
const SCRIPT = `
set -euo pipefail
source .ci/steps.sh
short_list() { stop_at_failure install; on_idle_cores idle; two_at_a_time one two; wait_for idle; }
full_list() { stop_at_failure install; steps one two three; }
SETUP=(install)
fake() { REPORT="$results/$step" run 600 bash -c "echo $step >>ran; \${!step:-}"; }
step_install() { fake; }
step_idle() { fake; }
step_one() { fake; }
step_two() { fake; }
step_three() { needs two; fake; }
main "$@"
`;
const SEVEN_CHECKS = `echo '{"passed":7,"failed":0,"failures":[]}' >$REPORT/checks.json`;
const SKIPPED_TEST = `echo '${JSON.stringify({
  numPassedTests: 0,
  numFailedTests: 0,
  testResults: [{ status: "passed", assertionResults: [{ status: "skipped", fullName: "a" }] }],
})}' >$REPORT/vitest.json`;

type Scripts = Readonly<Record<string, string>>;

describe.runIf(process.platform === "linux")(".ci/run", () => {
  let cwd: string;

  beforeEach(() => {
    cwd = mkdtempSync(join(tmpdir(), "ottla-ci-"));
    cpSync(join(ROOT, ".ci"), join(cwd, ".ci"), { recursive: true });
    mkdirSync(join(cwd, "node_modules"));
    writeFileSync(join(cwd, ".ci/run"), SCRIPT);
    writeFileSync(join(cwd, ".gitignore"), "ran\n");
    execFileSync("git", ["init", "--quiet"], { cwd });
    execFileSync("git", ["add", "--all"], { cwd });
  });
  afterEach(() => rmSync(cwd, { recursive: true }));

  function start(words: readonly string[], scripts: Scripts): WatchedProcess {
    writeFileSync(join(cwd, "ran"), "");
    const env = { ...process.env, ...scripts };
    return new WatchedProcess(spawn("bash", [".ci/run", ...words], { cwd, env }));
  }

  async function run(words: readonly string[], scripts: Scripts = {}) {
    const ci = start(words, scripts);
    const code = await new Promise((resolve) => ci.child.once("close", resolve));
    const ran = readFileSync(join(cwd, "ran"), "utf8").match(/\w+/g)?.sort() ?? [];
    return { code, ran, last: ci.stdout.trim().split("\n").at(-1), output: ci.stdout };
  }

  it("runs each step of the short list once, and goes on after a failure", async () => {
    expect(await run([], { one: "exit 3", idle: SEVEN_CHECKS })).toMatchObject({
      code: 1,
      ran: ["idle", "install", "one", "two"],
      last: "10 passed, 1 failed",
    });
  });

  it("ends at once if a first step fails", async () => {
    const ended = await run([], { install: "exit 1" });
    expect(ended).toMatchObject({ code: 1, ran: ["install"], last: "0 passed, 1 failed" });
  });

  it("runs named steps and those that they need, and refuses an unknown name", async () => {
    expect(await run(["three"])).toMatchObject({ code: 0, ran: ["three", "two"] });
    expect(await run(["one", "four"])).toMatchObject({ code: 2, ran: [] });
  });

  it("leaves no process after an interruption, continues, and then starts again", async () => {
    const two = "sleep 600 & echo sleeper $! waits; wait";
    const ci = start(["--all"], { one: SEVEN_CHECKS, two });
    const sleeper = () => /sleeper (\d+)/.exec(ci.stdout)?.[1];
    await ci.until("the second step runs", () => sleeper() !== undefined);
    // The sleeper holds the output open, so `stop` also waits for it.
    expect(await ci.stop()).toBe(143);

    expect(await run(["--all"])).toMatchObject({
      code: 0,
      ran: ["install", "three", "two"],
      last: "11 passed, 0 failed",
      output: expect.stringMatching(/Continuing.*: one\n/),
    });
    expect((await run(["--all"])).ran).toEqual(["install", "one", "three", "two"]);
  });

  it("repeats a step that skipped a test, failed, or needed one that failed", async () => {
    expect((await run(["--all"], { one: SKIPPED_TEST, two: "exit 1" })).code).toBe(1);
    expect((await run(["--all"])).ran).toEqual(["install", "one", "three", "two"]);
  });

  it("starts again after a file has changed", async () => {
    await run(["--all"], { three: "exit 1" });
    writeFileSync(join(cwd, "new-file"), "");
    expect(await run(["--all"])).toMatchObject({
      ran: ["install", "one", "three", "two"],
      output: expect.stringContaining("starts again"),
    });
  });

  it("repeats a step during which a file changed, even if the change is undone", async () => {
    await run(["--all"], { two: "touch new-file", three: "exit 1" });
    rmSync(join(cwd, "new-file"));
    expect((await run(["--all"])).ran).toEqual(["install", "three", "two"]);
  });
});
