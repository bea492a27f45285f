import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { CODE_FILE } from "./code-file.ts";

/**
 * The directory of the package that this file belongs to, whether it runs as source (under a test
 * runner), from `dist`, or from the build of the tools.
 */
export const PACKAGE_ROOT: string = findPackageRoot(dirname(CODE_FILE));

function findPackageRoot(from: string): string {
  if (existsSync(join(from, "package.json"))) return from;
  const parent = dirname(from);
  if (parent === from) throw new Error("no package.json above the code");
  return findPackageRoot(parent);
}
