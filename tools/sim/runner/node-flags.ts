import { spawnSync } from "node:child_process";

/**
 * A cluster is thousands of functions, each a little warm, and a run takes seconds: compiled as
 * eagerly as by default they cost a third of the processor time of the first runs, and make later
 * ones no faster.
 */
const WANTED: readonly string[] = [
  "--interrupt-budget=400000",
  "--max-inlined-bytecode-size-cumulative=300",
  "--min-semi-space-size=16",
  "--max-semi-space-size=32",
  // Helper threads would take from the other processes what they give to this one.
  "--single-threaded-gc",
  // V8 aborts the process if optimized code is discarded during such a call, as in `Buffer.compare`.
  "--no-turbo-fast-api-calls",
];

let flags: readonly string[] | undefined;

/** What Node is told for a process that plays runs; it refuses to start with one that its V8 dropped. */
export function playFlags(): readonly string[] {
  if (flags === undefined) {
    const known = spawnSync(process.execPath, ["--v8-options"], { encoding: "utf8" }).stdout;
    flags = WANTED.filter((flag) => known.includes(`  ${flag.replace(/(?<=^--)no-|=.*/g, "")} (`));
  }
  return flags;
}
