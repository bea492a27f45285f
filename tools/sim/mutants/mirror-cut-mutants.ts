/** Mutants of the rules for cuts and rewinds. */
import type { Mutant } from "./mutant.ts";

export const MIRROR_CUT_MUTANTS: readonly Mutant[] = [
  {
    name: "cut-never-rewinds",
    file: "src/core/metadata/mirror-cuts.ts",
    find: "isDue ? offset : undefined",
    replace: "undefined",
    scenario: "cut-absent-replica",
    seeds: "mirror",
  },
  {
    name: "cut-rewinds-again",
    file: "src/core/metadata/mirror-cuts.ts",
    find: " && predatesRewind(topic, log)",
    replace: "",
    scenario: "cut-absent-replica",
    seeds: "mirror",
  },
  {
    name: "cut-holds-nothing",
    file: "src/core/metadata/mirror-cuts.ts",
    find: "mark.cut.stableOffsets[partition] ?? 0",
    replace: "Infinity",
    scenario: "cut-holds-compaction",
    seeds: "mirror",
  },
  {
    name: "cut-rewinds-compacted-log",
    file: "src/mirror/cuts/rewind.ts",
    find: "(log.fixedEnd ?? 0)",
    replace: "0",
    scenario: "cut-holds-compaction",
    seeds: "mirror",
  },
  {
    name: "cut-trusts-compacted-copy",
    file: "src/mirror/cuts/core/whole.ts",
    find: "removedEnd > earlierEnd",
    replace: "false",
    scenario: "cut-compacted-on-source",
    seeds: "mirror",
  },
  {
    name: "cut-saves-no-open-transaction",
    file: "src/mirror/cuts/removed-records.ts",
    find: "topic.stableOffsets[partition]",
    replace: "cut",
    scenario: "cut-reopened-transaction",
    seeds: "mirror",
  },
  {
    name: "cut-leaves-transaction-open",
    file: "src/core/replica/mirror-rewinds.ts",
    find: "{ ...header, producerId }",
    replace: "header",
    scenario: "cut-reopened-transaction",
    seeds: "mirror",
  },
];
