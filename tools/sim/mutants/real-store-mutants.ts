/** Mutants of the rules for locked buckets, the upload limit and future timestamps. */
import type { Mutant } from "./mutant.ts";

export const REAL_STORE_MUTANTS: readonly Mutant[] = [
  {
    name: "mark-is-overwritten",
    file: "src/server/tiering/store-gate.ts",
    find: "!keys.has(mark)",
    replace: "true",
    scenario: "locked-bucket",
    seeds: "cluster",
  },
  {
    name: "refused-deletion-ends-the-sweep",
    file: "src/server/tiering/sweep/deletions.ts",
    find: "return false;",
    replace: "throw error;",
    scenario: "locked-bucket",
    seeds: "cluster",
  },
  {
    name: "locked-tokens-pile-up",
    file: "src/server/tiering/sweep/sweeper.ts",
    find: "TOKEN_INTERVALS * deletions.refusedCount",
    replace: "0",
    scenario: "locked-bucket",
    seeds: "cluster",
  },
  {
    name: "clone-of-a-locked-bucket-is-not-answered",
    file: "src/server/tiering/sweep/sweeper.ts",
    find: "this.#lockedIntervals > 0",
    replace: "false",
    scenario: "locked-bucket",
    seeds: "cluster",
  },
  {
    name: "upload-limit-paces-only-reads",
    file: "src/server/tiering/upload/log-copy.ts",
    find: "await sendPace.take(wantedBytes)",
    replace: "wantedBytes",
    scenario: "limited-uploads",
    seeds: "cluster",
  },
  {
    name: "future-timestamp-stays-local",
    file: "src/server/storage/log/retention-policy.ts",
    find: "Math.min(maxTimestamp, appendedMs)",
    replace: "maxTimestamp",
    scenario: "tiered-future-timestamp",
    seeds: "cluster",
  },
  {
    name: "future-timestamp-holds-the-active-segment",
    file: "src/server/storage/log/log-retention.ts",
    find: "isUnneeded || isHeld",
    replace: "isUnneeded",
    scenario: "tiered-future-timestamp",
    seeds: "cluster",
  },
];
