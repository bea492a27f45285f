import { spawnSync } from "node:child_process";

/** `npm test` needs only Node and git. CI has bash, and fails if a test is skipped. */
export const HAS_BASH =
  // On Windows, `bash` may start WSL, which has other files and programs.
  process.platform !== "win32" && spawnSync("bash", ["--version"]).status === 0;
