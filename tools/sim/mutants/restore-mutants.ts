/** Mutants of `ottla cluster restore`. */
import type { Mutant } from "./mutant.ts";

const LEADER = "src/server/broker/admin/restore-batches.ts";

export const RESTORE_MUTANTS: readonly Mutant[] = [
  {
    name: "restore-leaves-transactions-open",
    file: LEADER,
    find: "  if (isLast) abortOpenTransactions(ports, leader);\n",
    replace: "",
    scenario: "lost-cluster",
    seeds: "cluster",
  },
  {
    name: "restore-keeps-uncommitted-offsets",
    file: "src/server/tiering/restore/partition-copy.ts",
    find: "positions.add(key, value, producerId)",
    replace: "positions.add(key, value)",
    scenario: "lost-cluster",
    seeds: "cluster",
  },
  {
    name: "restore-revives-deleted-records",
    file: "src/server/tiering/restore/partition-copy.ts",
    find: "isOffsets ? 0 : backup.startOffset",
    replace: "0",
    scenario: "restored-topic",
    seeds: "cluster",
  },
  {
    name: "restore-drops-topic-settings",
    file: "src/server/tiering/restore/restore.ts",
    find: "{ ...topic.configs, ...options.configs }",
    replace: "{ ...options.configs }",
    scenario: "restored-tiered-topic",
    seeds: "cluster",
  },
];
