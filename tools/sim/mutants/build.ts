/**
 * Bundles the player with all mutants in it, because Node loads one file several times faster than a
 * thousand modules. Each mutated file becomes a switch between its versions, on the variable MUTANT.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { parseSync } from "oxc-parser";
import type { Mutant } from "./mutant.ts";

const UNCHANGED = "?unchanged";

/** Throws unless the mutant's text occurs exactly once, so a mutant never silently changes nothing. */
export function applyMutant(source: string, { name, file, find, replace }: Mutant): string {
  const count = source.split(find).length - 1;
  if (count !== 1) {
    throw new Error(
      `mutant ${name}: ${file} has ${count === 0 ? "no" : count} "${find}", and must have it once: fit the mutant to the code`,
    );
  }
  // A function, because the text may contain what `replace` gives a meaning to.
  return source.replace(find, () => replace);
}

/** Returns the path of the player. */
export async function buildPlayer(root: string, mutants: readonly Mutant[]): Promise<string> {
  const outfile = join(root, "dist-tools/mutants/play.js");
  await build({
    entryPoints: [join(root, "tools/sim/mutants/play.ts")],
    outfile,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    target: "node20",
    // Mutants are suspicious code on purpose.
    logLevel: "error",
    plugins: [mutantSwitches(root, mutants)],
  });
  return outfile;
}

function mutantSwitches(root: string, mutants: readonly Mutant[]): Plugin {
  return {
    name: "mutants",
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.ts$/ }, ({ path, suffix }) => {
        const own = mutants.filter(({ file }) => join(root, file) === path);
        if (own.length === 0 || suffix === UNCHANGED) return undefined;
        const mutant = own.find(({ name }) => suffix === `?${name}`);
        if (mutant !== undefined) {
          return { contents: applyMutant(readFileSync(path, "utf8"), mutant), loader: "ts" };
        }
        const load = (query: string): string => `require(${JSON.stringify(path + query)})`;
        const cases = own.map(
          ({ name }) => `process.env.MUTANT === "${name}" ? ${load(`?${name}`)} :`,
        );
        const names = exportedNames(path).join();
        return { contents: `export const { ${names} } = ${cases.join(" ")} ${load(UNCHANGED)};` };
      }),
  };
}

function exportedNames(path: string): readonly string[] {
  return parseSync(path, readFileSync(path, "utf8"))
    .module.staticExports.flatMap(({ entries }) => entries)
    .flatMap(({ isType, exportName }) => (isType ? [] : (exportName.name ?? [])));
}
