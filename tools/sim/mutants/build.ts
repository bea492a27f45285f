/**
 * Bundles the player with all mutants in it, because Node loads one file several times faster than a
 * thousand modules. The variable MUTANT selects a version of a function, or else of a whole file.
 */
import { readFileSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import { build, type Plugin } from "esbuild";
import { parseSync } from "oxc-parser";
import { applyMutant, type Mutant } from "./mutant.ts";
import { withSwitches } from "./switches.ts";

/** Every process loads these packages, and they have no native code. */
const BUNDLED = /^(@grpc\/grpc-js|protobufjs|zod)(\/|$)/;
const SWITCHED = "?switched";

/** Returns the mutants that take effect only if a process starts with them. */
export async function buildPlayer(
  root: string,
  mutants: readonly Mutant[],
): Promise<ReadonlySet<Mutant>> {
  const atStart = new Set<Mutant>();
  await build({
    entryPoints: [join(root, "tools/sim/mutants/play.ts")],
    outfile: join(root, "dist-tools/mutants/play.cjs"),
    bundle: true,
    platform: "node",
    // `start.ts` can cache the compiled code only of a script, which cannot call `import()`.
    format: "cjs",
    banner: { js: '"use strict"; var MUTANT = process.env.MUTANT;' },
    supported: { "dynamic-import": false },
    minifyWhitespace: true,
    target: "node26",
    // Mutants are suspicious code on purpose.
    logLevel: "error",
    plugins: [mutantSwitches(root, mutants, atStart), externalPackages],
  });
  return atStart;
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

function mutantSwitches(root: string, mutants: readonly Mutant[], atStart: Set<Mutant>): Plugin {
  return {
    name: "mutants",
    setup: ({ onLoad }) =>
      onLoad({ filter: /\.ts$/ }, ({ path, suffix }) => {
        const own = mutants.filter(({ file }) => join(root, file) === path);
        if (own.length === 0) return undefined;
        const source = readFileSync(path, "utf8");
        const mutant = own.find(({ name }) => suffix === `?${name}`);
        if (mutant !== undefined) return { contents: applyMutant(source, mutant), loader: "ts" };
        const { contents, outside } = withSwitches(source, own);
        if (outside.length === 0 || suffix === SWITCHED) return { contents, loader: "ts" };
        for (const each of outside) atStart.add(each);
        const load = (query: string): string => `require(${JSON.stringify(path + query)})`;
        const cases = outside.map(({ name }) => `MUTANT === "${name}" ? ${load(`?${name}`)} :`);
        const names = exportedNames(path).join();
        return { contents: `export const { ${names} } = ${cases.join(" ")} ${load(SWITCHED)};` };
      }),
  };
}

function exportedNames(path: string): readonly string[] {
  return parseSync(path, readFileSync(path, "utf8"))
    .module.staticExports.flatMap(({ entries }) => entries)
    .flatMap(({ isType, exportName }) => (isType ? [] : (exportName.name ?? [])));
}
