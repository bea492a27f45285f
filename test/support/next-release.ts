/** A copy of the built package that stands in for a future release with one more level. */
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { HIGHEST_METADATA_VERSION } from "../../src/core/model/metadata-version.ts";

export const NEXT_LEVEL = HIGHEST_METADATA_VERSION + 1;

/** In that release, deleting a topic is the feature that needs the new level. */
const PATCHES = [
  [/(?<=SUPPORTED_METADATA_VERSIONS = \[\d+, )\d+/, `${NEXT_LEVEL}`],
  [/(?<="remove-topic": \{\s*version: 1,)/, ` since: ${NEXT_LEVEL},`],
] as const;

export function buildNextRelease(directory: string): string {
  cpSync(join(PACKAGE_ROOT, "dist"), join(directory, "dist"), {
    recursive: true,
    filter: (path) => !/\.(?:map|d\.ts)$/.test(path),
  });
  cpSync(join(PACKAGE_ROOT, "package.json"), join(directory, "package.json"));
  for (const name of ["node_modules", "proto"]) {
    symlinkSync(join(PACKAGE_ROOT, name), join(directory, name));
  }
  const parts = join(directory, "dist/cli/parts");
  const files = readdirSync(parts).map((name) => join(parts, name));
  for (const [pattern, text] of PATCHES) {
    const found = files.filter((file) => pattern.test(readFileSync(file, "utf8")));
    if (found.length === 0) throw new Error(`the built command has no ${pattern}`);
    for (const file of found) {
      writeFileSync(file, readFileSync(file, "utf8").replace(pattern, text));
    }
  }
  return directory;
}
