import { readFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { knownNodeFlags, NODE_FLAGS, restartWithNodeFlags } from "../../../src/main/node-flags.ts";

function restart(differences = {}) {
  const execve = vi.fn();
  const node = {
    execPath: "/node",
    argv0: "node",
    execArgv: [],
    env: {},
    platform: "linux",
    execve,
  };
  restartWithNodeFlags({ ...node, argv: ["/node", "/ottla", "broker"], ...differences });
  return execve.mock.calls.map(([, args]) => args);
}

test("the command's first line works with BusyBox, whose env takes no options", () => {
  expect(readFileSync("src/cli/ottla.cts", "utf8").split("\n")[0]).toBe("#!/usr/bin/env node");
});

test("a broker restarts once with its V8 flags", () => {
  expect(restart()).toEqual([["node", ...NODE_FLAGS, "/ottla", "broker"]]);
  expect(restart({ execArgv: NODE_FLAGS })).toEqual([]);
});

test("a flag that this Node does not know is left out", () => {
  const flags = ["--no-such-flag", ...NODE_FLAGS, "--gone-size=4"];
  expect(knownNodeFlags(flags)).toEqual(NODE_FLAGS);
});

test("a value that the operator chose is kept", () => {
  const externalFlag = "--external-memory-accounted-in-global-limit";
  const threadFlags = ["--no-concurrent-array-buffer-sweeping", "--no-memory-reducer"];
  expect(restart({ env: { NODE_OPTIONS: "--max_semi_space_size=16" } })).toEqual([
    [
      "node",
      "--initial-old-space-size=128",
      externalFlag,
      "--no-allocation-site-pretenuring",
      ...threadFlags,
      "/ottla",
      "broker",
    ],
  ]);
  const execArgv = ["--initial-old-space-size=64", "--allocation-site-pretenuring"];
  expect(restart({ execArgv })).toEqual([
    [
      "node",
      externalFlag,
      "--max-semi-space-size=16",
      ...threadFlags,
      ...execArgv,
      "/ottla",
      "broker",
    ],
  ]);
});

test.each([{ platform: "win32" }, { send: () => true }, { execve: undefined }])(
  "it goes on without the flags where it cannot restart: %o",
  (differences) => expect(restart(differences)).toEqual([]),
);
