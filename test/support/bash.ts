import { spawnSync } from "node:child_process";

/** `npm test` needs only Node and git. CI has bash, and fails if a test is skipped. */
export const HAS_BASH = spawnSync("bash", ["--version"]).status === 0;
