/**
 * Bundles the player with all mutants in it, because Node loads one file several times faster than a
 * thousand modules. Each mutated file becomes a switch between its versions, on the variable MUTANT.
 */
import { readFileSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { build, type Plugin } from "esbuild";
import { parseSync } from "oxc-parser";
import type { Mutant } from "./mutant.ts";

/** Every process loads these packages, and they have no native code. */
const BUNDLED = /^(@grpc\/grpc-js|protobufjs|zod)(\/|$)/;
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

export async function buildPlayer(root: string, mutants: readonly Mutant[]): Promise<void> {
  await build({
    entryPoints: [join(root, "tools/sim/mutants/play.ts")],
    outfile: join(root, "dist-tools/mutants/play.cjs"),
    bundle: true,
    platform: "node",
    // `start.ts` can cache the compiled code only of a script, which cannot call `import()`.
    format: "cjs",
    banner: { js: '"use strict";' },
    supported: { "dynamic-import": false },
    minifyWhitespace: true,
    target: "node20",
    // Mutants are suspicious code on purpose.
    logLevel: "error",
    plugins: [mutantSwitches(root, mutants), externalPackages],
  });
}

const externalPackages: Plugin = {
  name: "external-packages",
  setup: ({ onResolve }) =>
    onResolve({ filter: /^[@a-z]/ }, ({ path, importer }) =>
      isAbsolute(path) || BUNDLED.test(path) || importer.includes("node_modules")
        ? undefined
        : { external: true },
    ),
};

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
