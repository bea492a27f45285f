/** The build replaces `dist` after any change, and otherwise leaves it to the running cluster. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { ROOT } from "../tidy/source-files.ts";

const BUILD_STARTED = 42;
const NPX = { npm_command: "exec", npm_lifecycle_event: "prepare" };

let root: string;

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "ottla-build-"));
  linkEntries(".");
  for (const folder of ["src", "dist"]) {
    fs.unlinkSync(join(root, folder));
    fs.mkdirSync(join(root, folder));
    linkEntries(folder);
  }
  // This replaces the build's first step. The install from git tests a whole build.
  fs.writeFileSync(join(root, "node"), `#!/bin/sh\nexit ${BUILD_STARTED}\n`, { mode: 0o755 });
});

afterEach(() => fs.rmSync(root, { recursive: true, force: true }));

function linkEntries(folder: string): void {
  for (const name of fs.readdirSync(join(ROOT, folder))) {
    fs.symlinkSync(join(ROOT, folder, name), join(root, folder, name));
  }
}

function build(variables: Readonly<Record<string, string>> = {}): number | null {
  const PATH = `${root}${delimiter}${process.env["PATH"]}`;
  const env = { ...process.env, PATH, npm_lifecycle_event: "build", ...variables };
  return spawnSync(process.execPath, ["deploy/build.mjs"], { cwd: root, env }).status;
}

it("builds after a source changes, but never for npx", () => {
  expect(build()).toBe(0);
  fs.writeFileSync(join(root, "src/added.ts"), "");
  expect(build(NPX)).toBe(0);
  expect(build()).toBe(BUILD_STARTED);
});

it("builds after dist changes, and for npx if there is no command", () => {
  fs.unlinkSync(join(root, "dist/console"));
  expect(build()).toBe(BUILD_STARTED);
  expect(build(NPX)).toBe(BUILD_STARTED);
});
