/** Colour, escapes, sizes, hints and completion: what a person sees on a terminal. */
import { spawnSync } from "node:child_process";
import { afterEach, expect, it, vi } from "vitest";
import { hasColour, paint } from "../../../src/cli/colour.ts";
import { completionScript } from "../../../src/cli/completion.ts";
import { note, printable } from "../../../src/cli/output.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { formatSize } from "../../../src/cli/topic/topic-usage.ts";
import { HAS_BASH } from "../../support/bash.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

it.each([
  [true, {}, true],
  [true, { NO_COLOR: "1" }, false],
  [true, { TERM: "dumb" }, false],
  [true, { FORCE_COLOR: "0" }, false],
  [true, { FORCE_COLOR: "1", NO_COLOR: "1" }, true],
  [false, { FORCE_COLOR: "1" }, false],
])("colour: terminal %s with %j gives %s", (isTTY, environment, expected) => {
  expect(hasColour({ isTTY }, environment)).toBe(expected);
});

it("paints only for a terminal", () => {
  vi.stubEnv("FORCE_COLOR", "1");
  expect(paint("bad", "x", { isTTY: true })).toBe("\u001b[31mx\u001b[39m");
  expect(paint("bad", "x", {})).toBe("x");
});

it("escapes control characters in messages, and in JSON without changing its value", () => {
  const name = "a\u001b[2J\u009b\u202e";
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  note(`group ${name}\n  advice`);
  expect(written).toHaveBeenCalledWith("group a\\u001b[2J\\u009b\\u202e\n  advice\n");
  expect(JSON.parse(printable(JSON.stringify(name)))).toBe(name);
});

it("shows a size as one word", () => {
  const sizes = [null, 0, 1_023, 1_536, 1_048_575, 5 * 2 ** 30].map(formatSize);
  expect(sizes).toEqual(["-", "0B", "1023B", "1.5KiB", "1.0MiB", "5.0GiB"]);
});

it.runIf(HAS_BASH).each([
  ["topic list --output j", "json"],
  ["topic create -r", "-r"],
  ["config al", "alter"],
  ["completion f", "fish"],
  ["topic list --profile s", "staging"],
  ["profile use s", "staging"],
])("completes %s", (line, expected) => {
  const script = `${completionScript(makeProgram(), "bash")}
    ottla() { echo '{"name":"staging"}'; }
    COMP_WORDS=(ottla ${line}); COMP_CWORD=${line.split(" ").length}; _ottla; echo "\${COMPREPLY[*]}"`;
  expect(spawnSync("bash", ["-c", script], { encoding: "utf8" }).stdout.trim()).toBe(expected);
});

it("offers --output on every command", () => {
  const leavesOf = (each) => (each.commands.length > 0 ? each.commands.flatMap(leavesOf) : [each]);
  const leaves = leavesOf(makeProgram());
  const without = leaves.filter(({ options }) => !options.some(({ long }) => long === "--output"));
  expect(without.map((each) => each.name())).toEqual([]);
});
