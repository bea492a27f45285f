/** The last step of the build: bundles the compiler's output. Dependencies are not bundled. */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { rolldown } from "rolldown";

const options = { platform: "node", external: /^[^./]/ };

await bundleCommand();
await bundleCommonJs();

/** Finding and opening hundreds of modules would take a quarter of a broker's startup time. */
async function bundleCommand() {
  const bundle = await rolldown({ ...options, input: "dist/cli/main.js" });
  // The bundle replaces the compiler's output, so the command keeps its path.
  // Comments are about a third of the text that a starting broker would have to scan.
  await bundle.write({ dir: "dist/cli", chunkFileNames: "parts/[name].js", comments: false });
}

/** For loaders that cannot `require` an ES module, such as Jest's. */
async function bundleCommonJs() {
  rmSync("dist/cjs", { recursive: true, force: true });
  const input = {
    client: "dist/client/index.js",
    testing: "dist/testing/index.js",
    "schema-client": "dist/schema-client/index.js",
  };
  const bundle = await rolldown({ ...options, input });
  await bundle.write({
    dir: "dist/cjs",
    format: "cjs",
    entryFileNames: "[name].cjs",
    chunkFileNames: "parts/[name].cjs",
    // Jest's default mode cannot run `import()`.
    dynamicImportInCjs: false,
  });
  // TypeScript takes the module format of a declaration file from the nearest package.json.
  for (const name of Object.keys(input)) copyDeclarations(`${name}/index.d.ts`);
  writeFileSync("dist/cjs/types/package.json", '{ "type": "commonjs" }\n');
}

/** Copies a declaration file and all that it imports. */
function copyDeclarations(path) {
  const [source, copy] = [join("dist", path), join("dist/cjs/types", path)];
  if (existsSync(copy)) return;
  cpSync(source, copy);
  const imports = readFileSync(source, "utf8").matchAll(/(?:from |import\()"(\.[^"]*)\.[jt]s"/g);
  for (const [, target] of imports) copyDeclarations(join(dirname(path), `${target}.d.ts`));
}
