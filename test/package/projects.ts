/** Empty projects with the package installed, and the tools that users run in them. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { transformSync } from "esbuild";
import { COMPRESSIONS } from "../../src/client/index.ts";
import { run } from "../../tools/compat/programs.ts";
import { ROOT } from "../tidy/source-files.ts";

export const INSTALL = ["npm", "install", "--no-audit", "--no-fund", "--prefer-offline"];
/** TypeScript 5 resolves `--module commonjs` without `exports`; the project's own version uses them. */
export const TYPESCRIPT_5 = "typescript@5.9.3";
const TOOLS = ["jest@30.5.2", TYPESCRIPT_5];

/** What codecs.js prints if every codec works. */
export const EVERY_CODEC = COMPRESSIONS.map((name) => `${name}: 2000 bytes`);
/** Without this flag, Node would load the ES modules for `require`. */
export const COMMONJS_NODE = [process.execPath, "--no-experimental-require-module"];

/** The paths of all files below the directory, relative to it and sorted. */
export function filesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => statSync(join(directory, path)).isFile())
    .sort();
}

export function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

export async function installInto(directory: string, packages: readonly string[]): Promise<void> {
  const manifest = join(directory, "package.json");
  if (!existsSync(manifest)) write(manifest, JSON.stringify({ private: true }));
  await run([...INSTALL, ...packages], { directory, timeoutMs: 800_000 });
}

/** Projects below `directory` find these tools, and have only Ottla in their own node_modules. */
export function installTools(directory: string): Promise<void> {
  const { devDependencies } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const own = ["vitest", "@types/node"].map((name) => `${name}@${devDependencies[name]}`);
  return installInto(directory, [...TOOLS, ...own]);
}

/** Returns the path of the tarball. */
export async function pack(directory: string): Promise<string> {
  const command = ["npm", "pack", "--silent", "--ignore-scripts", "--pack-destination", directory];
  const { stdout } = await run(command, { directory: ROOT });
  return join(directory, stdout.trim().split("\n").at(-1) as string);
}

/** Commits the working tree to a new repository, so that uncommitted changes are tested too. */
export async function gitUrl(directory: string): Promise<string> {
  const list = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  for (const path of (await run(list, { directory: ROOT })).stdout.split("\0")) {
    if (path !== "" && existsSync(join(ROOT, path)))
      cpSync(join(ROOT, path), join(directory, path));
  }
  const git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid"];
  for (const step of ["init --quiet", "add --all", "commit --quiet --no-gpg-sign --message=test"]) {
    await run([...git, ...step.split(" ")], { directory });
  }
  return `git+${pathToFileURL(directory)}`;
}

export function toCommonJs(source: string): string {
  return transformSync(withoutTopLevelAwait(source), { format: "cjs" }).code;
}

/** CommonJS has no top-level await, so everything after the imports moves into a function. */
export function withoutTopLevelAwait(source: string): string {
  const last = [...source.matchAll(/ from "[^"]+";\n/g)].at(-1) as RegExpExecArray;
  const end = last.index + last[0].length;
  return `${source.slice(0, end)}async function main() {\n${source.slice(end)}}\nmain();\n`;
}
