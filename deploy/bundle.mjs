/** Bundles the compiler's output. Dependencies are not bundled. */
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { rolldown } from "rolldown";

const COMMONJS_TYPES = "dist/cjs/types";

export const MANIFEST = JSON.parse(readFileSync("package.json", "utf8"));
/** The `exports` of package.json are the only list of entry points. */
export const ENTRY_POINTS = Object.values(MANIFEST.exports).filter((entry) => entry.import);
export const BUNDLE_OPTIONS = { platform: "node", external: /^[^./]/ };

/** Finding and opening hundreds of modules would take a quarter of a broker's startup time. */
export async function bundleCommand() {
  const bundle = await rolldown({ ...BUNDLE_OPTIONS, input: "dist/cli/main.js" });
  // The bundle replaces the compiler's output, so the command keeps its path.
  // Comments are about a third of the text that a starting broker would have to scan.
  await bundle.write({ dir: "dist/cli", chunkFileNames: "parts/[name].js", comments: false });
}

/**
 * Adds a CommonJS form of the entry points to the package at `root`, for loaders that cannot `require`
 * an ES module, such as Jest's.
 */
export async function bundleCommonJs(entryPoints, root) {
  const input = Object.fromEntries(
    entryPoints.map((entry) => [basename(entry.require.default, ".cjs"), entry.import.default]),
  );
  const bundle = await rolldown({ ...BUNDLE_OPTIONS, input, cwd: resolve(root) });
  await bundle.write({
    dir: "dist/cjs",
    comments: { legal: true, annotation: true, jsdoc: false },
    format: "cjs",
    entryFileNames: "[name].cjs",
    chunkFileNames: "parts/[name].cjs",
    // Jest's default mode cannot run `import()`.
    dynamicImportInCjs: false,
  });
  // TypeScript takes the module format of a declaration file from the nearest package.json.
  for (const entry of entryPoints) copyDeclarations(entry.import.types, join(root, COMMONJS_TYPES));
  writeFileSync(join(root, COMMONJS_TYPES, "package.json"), '{ "type": "commonjs" }\n');
}

/** Copies a declaration file in `dist`, and all that it imports, to the same places in `folder`. */
export function copyDeclarations(file, folder) {
  const copy = join(folder, relative("dist", file));
  if (existsSync(copy)) return;
  cpSync(file, copy);
  const imports = readFileSync(file, "utf8").matchAll(/(?:from |import\()"(\.[^"]*)\.[jt]s"/g);
  for (const [, target] of imports) copyDeclarations(join(dirname(file), `${target}.d.ts`), folder);
}
