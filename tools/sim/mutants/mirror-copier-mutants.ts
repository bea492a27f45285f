/** Mutants of the copier's rules against silent loss. */
import type { Mutant } from "./mutant.ts";

export const MIRROR_COPIER_MUTANTS: readonly Mutant[] = [
  {
    name: "mirror-keeps-producer-ids",
    file: "src/core/model/ids.ts",
    find: "RETIRED_PRODUCER_IDS: number = 2 ** 52",
    replace: "RETIRED_PRODUCER_IDS: number = 0",
    scenario: "mirror-producer-ids",
    seeds: "mirror",
  },
  {
    name: "mirror-misses-tombstone",
    file: "src/mirror/core/partition/source-gaps.ts",
    find: "nowMs - safeSinceMs > this.#rules.deleteRetentionMs",
    replace: "false",
    scenario: "mirror-long-pause",
    seeds: "mirror",
  },
  {
    name: "mirror-ignores-truncation",
    file: "src/mirror/core/partition-copy.ts",
    find: "isChecked ? epoch : NONE",
    replace: "NONE",
    scenario: "mirror-source-truncated",
    seeds: "mirror",
  },
  {
    name: "mirror-skips-deleted-records",
    file: "src/mirror/core/partition/log-start.ts",
    find: "isLoss && !skipsDeleted",
    replace: "false",
    scenario: "mirror-source-deleted",
    seeds: "mirror",
  },
  {
    name: "mirror-trusts-source-minority",
    file: "src/mirror/copier.ts",
    find: "if (doubt === undefined)",
    replace: "if (true)",
    scenario: "mirror-deposed-source-leader",
    seeds: "mirror",
  },
  {
    name: "mirror-trusts-deposed-leader",
    file: "src/mirror/core/partition-copy.ts",
    find: "if (leaderEpoch !== this.leaderEpoch)",
    replace: "if (false)",
    scenario: "mirror-deposed-source-leader",
    seeds: "mirror",
  },
  {
    name: "mirror-trusts-new-leader",
    file: "src/mirror/core/partition/catch-up.ts",
    find: "isCurrent ? sentMs : -Infinity",
    replace: "sentMs",
    scenario: "mirror-new-source-leader",
    seeds: "mirror",
  },
  {
    name: "mirror-takes-a-test-for-a-move",
    file: "src/mirror/groups/diverged-groups.ts",
    find: "!isBehind && !runsOnSource",
    replace: "!runsOnSource",
    scenario: "mirror-test-commit",
    seeds: "mirror",
  },
];
