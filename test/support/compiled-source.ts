/**
 * Tests import `src`, `tools` and `bench` by their TypeScript paths, and get the files in `dist-tools`.
 * Node loads those itself, once per worker. Vitest's own loader takes about two seconds per test file.
 */
import { execSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import type { Plugin } from "vitest/config";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export const compiledSource: Plugin = {
  name: "compiled-source",
  enforce: "pre",
  resolveId(specifier, importer) {
    if (importer === undefined || !specifier.startsWith(".")) return undefined;
    const source = resolve(dirname(importer), specifier);
    const path = relative(ROOT, source);
    // The output of a deleted file stays in `dist-tools`, and must not be found.
    if (!/^(src|tools|bench)[\\/].*\.[jt]s$/.test(path) || !existsSync(source)) return undefined;
    return join(ROOT, "dist-tools", path.replace(/\.ts$/, ".js")).replaceAll(sep, "/");
  },
};

/** Vitest calls this before every run, so a test never sees old code. */
export function setup(): void {
  execSync("npm run --silent build:tools", { cwd: ROOT, stdio: "inherit" });
}
