/** Runs the bundled player with cached code, because compiling takes longer than most scenarios. */
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { loadParts } from "../../../src/cli/load-parts.ts";

loadParts(PACKAGE_ROOT, "dist-tools/mutants/play.cjs");
