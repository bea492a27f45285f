import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterEach, beforeEach, expect, it } from "vitest";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { IS_POSIX } from "../../support/platform.ts";

const LOADER = pathToFileURL(join(PACKAGE_ROOT, "dist/cli/load-parts.js")).href;

let root: string;

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "ottla-parts-"));
  fs.writeFileSync(join(root, "main.cjs"), 'console.log(require("./word.cjs").word());');
  setWord("one");
});

afterEach(() => fs.rmSync(root, { recursive: true, force: true }));

function setWord(word: string): void {
  fs.writeFileSync(join(root, "word.cjs"), `exports.word = () => "${word}";`);
}

/** V8 would reuse code within one process. */
function start(flags: readonly string[] = [], disable = "", node = process.execPath): string {
  const script = `import("${LOADER}").then((it) => it.loadParts(process.argv[1], "main.cjs"))`;
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: disable };
  const words = [...flags, "--eval", script, root];
  return execFileSync(node, words, { env, encoding: "utf8" }).trim();
}

function cachedFiles(): string[] {
  const cache = join(root, "node_modules/.cache/ottla");
  return fs.readdirSync(cache).map((tag) => join(cache, tag, "word.cjs"));
}

/** A start writes the file again unless it has used it. */
function isUsedByStart(file: string): boolean {
  fs.utimesSync(file, 0, 0);
  expect(start()).toBe("one");
  return fs.statSync(file).mtimeMs === 0;
}

it("keeps compiled code for each set of V8 flags", () => {
  expect(start()).toBe("one");
  const [file] = cachedFiles();
  expect(start(["--max-lazy"])).toBe("one");
  expect(cachedFiles()).toHaveLength(2);
  expect(isUsedByStart(file!)).toBe(true);
});

it("does not run code that another binary with the same V8 compiled", () => {
  const other = join(root, "node.exe");
  fs.copyFileSync(process.execPath, other, fs.constants.COPYFILE_FICLONE);
  expect(start([], "", other)).toBe("one");
  const [file] = cachedFiles();
  expect(isUsedByStart(file!)).toBe(false);
  expect(isUsedByStart(file!)).toBe(true);
});

it("runs a changed source of the same length", () => {
  start();
  setWord("two");
  expect(start()).toBe("two");
});

it.each<[string, (file: string) => void]>([
  ["is empty", (file) => fs.truncateSync(file)],
  [
    "is damaged",
    (file) =>
      fs.writeFileSync(file, fs.readFileSync(file, "latin1").replace("one", "two"), "latin1"),
  ],
  ...Object.entries(
    IS_POSIX ? { "others can write": (file: string) => fs.chmodSync(file, 0o664) } : {},
  ),
])("replaces a file that %s", (_how, spoil) => {
  start();
  const [file] = cachedFiles();
  spoil(file!);
  expect(isUsedByStart(file!)).toBe(false);
  expect(isUsedByStart(file!)).toBe(true);
});

it("runs where the cache cannot be written", () => {
  fs.writeFileSync(join(root, "node_modules"), "");
  expect(start()).toBe("one");
});

it("writes nothing with NODE_DISABLE_COMPILE_CACHE", () => {
  expect(start([], "1")).toBe("one");
  expect(fs.existsSync(join(root, "node_modules"))).toBe(false);
});

it("loads each part of the built command, whichever comes first", () => {
  const parts = join(PACKAGE_ROOT, "dist/cli/parts");
  const names = fs.readdirSync(parts).filter((name) => name.endsWith(".cjs"));
  const requiredBy = (name: string): string[] => {
    const code = fs.readFileSync(join(parts, name), "utf8");
    return [...code.matchAll(/^(?:const \S+ = )?require\("\.\/(.*)"\);$/gm)].map(([, it]) => it!);
  };
  // In a cycle, one part would run before the exports of another exist.
  const waiting = new Map(names.map((name) => [name, requiredBy(name)]));
  for (const _round of names) {
    for (const [name, required] of waiting) {
      if (!required.some((other) => waiting.has(other))) waiting.delete(name);
    }
  }
  expect([...waiting.keys()]).toEqual([]);
  const files = names.filter((name) => !/^(main|ottla)\.cjs$/.test(name));
  const script = `for (const name of process.argv.slice(1)) require("./" + name)`;
  execFileSync(process.execPath, ["--eval", script, ...files], { cwd: parts });
  expect(fs.readFileSync(join(parts, "LICENSES.txt"), "utf8")).toContain("@grpc/grpc-js");
});
