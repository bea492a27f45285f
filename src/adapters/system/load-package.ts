// A named import of `createRequire` would collide with the banner that ESM bundles usually have.
import nodeModule from "node:module";
import { CODE_FILE } from "./code-file.ts";

/**
 * Loads an installed package, or throws. Bundlers do not follow this call, so a bundle builds without
 * the package and its native files. Unlike `import()`, it also works in Jest's default mode.
 */
export function loadPackage<Exports>(name: string): Exports {
  return nodeModule.createRequire(CODE_FILE)(name) as Exports;
}
