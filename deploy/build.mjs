/**
 * `npm run build` writes the package to `dist`. `npm run build:tools` writes the source, the tools
 * and the benchmarks to `dist-tools`. A running cluster or test loads files on demand, so a folder
 * is written only if it or its sources have changed since the last build.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";

const COMMAND = "dist/cli/ottla.cjs";
const STAMP = join("dist", ".fingerprint");
const SOURCES = [
  ...["src", "proto", "console", "deploy/build.mjs", "deploy/bundle.mjs"],
  ...["package.json", "node_modules/.package-lock.json", "tsconfig.json", "tsconfig.build.json"],
];

const TOOLS_STAMP = join("dist-tools", ".fingerprint");
const TOOLS_SOURCES = [
  ...SOURCES,
  "tools",
  "bench",
  "test/release/builds.ts",
  "tsconfig.tools.json",
];
const TOOLS_OUTPUT = ["src", "tools", "bench"].map((name) => join("dist-tools", name));

if (process.argv[2] === "tools") {
  if (!isCurrent(TOOLS_STAMP, TOOLS_SOURCES, TOOLS_OUTPUT)) buildTools();
} else if (!isForNpx() && !isCurrent(STAMP, SOURCES, ["dist"])) {
  await build();
}

/** In a checkout, `npx ottla` links the package into npm's cache, and so runs `prepare`. */
function isForNpx() {
  const { npm_command: command, npm_lifecycle_event: script } = process.env;
  return command === "exec" && script === "prepare" && fs.existsSync(COMMAND);
}

function isCurrent(stamp, sources, output) {
  if (!fs.existsSync(stamp)) return false;
  return fs.readFileSync(stamp, "utf8") === fingerprint(sources) + fingerprint(output);
}

function buildTools() {
  run("node proto/generate.mjs");
  const sources = fingerprint(TOOLS_SOURCES);
  run("tsc -p tsconfig.tools.json");
  fs.writeFileSync(TOOLS_STAMP, sources + fingerprint(TOOLS_OUTPUT));
}

async function build() {
  // The output of a source file that was deleted must not reach the package.
  fs.rmSync("dist", { recursive: true, force: true });
  run("node proto/generate.mjs");
  // Taken before compiling, so that an edit during the build causes another one.
  const sources = fingerprint(SOURCES);
  run("tsc -p tsconfig.build.json");
  const { bundleCommand, bundleLibrary } = await import("./bundle.mjs");
  await bundleCommand();
  // This replaces the compiler's entry points, so it comes after the command's bundle.
  await bundleLibrary();
  run("node console/build.mjs");
  // npm sets the mode only when it first links the command.
  fs.chmodSync(COMMAND, 0o755);
  fs.writeFileSync(STAMP, sources + fingerprint(["dist"]));
}

function run(command) {
  const { status } = spawnSync(command, { shell: true, stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}

/** Hashes the names and contents of all files at or below the paths. */
function fingerprint(paths) {
  const hash = createHash("sha256");
  const add = (path) => {
    const stats = fs.statSync(path, { throwIfNoEntry: false });
    if (stats === undefined || path === STAMP) return;
    if (stats.isFile()) hash.update(`${path} ${stats.size}\n`).update(fs.readFileSync(path));
    else for (const name of fs.readdirSync(path).sort()) add(join(path, name));
  };
  paths.forEach(add);
  return `${hash.digest("hex")}\n`;
}
