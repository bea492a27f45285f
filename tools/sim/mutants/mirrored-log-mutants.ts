/** Mutants of the brokers' part in mirroring. */
import type { Mutant } from "./mutant.ts";

export const MIRRORED_LOG_MUTANTS: readonly Mutant[] = [
  {
    name: "mirror-keeps-other-copy",
    file: "src/server/replication/follower-stream.ts",
    find: "leader.mayHaveOtherCopy(this.#brokerId)",
    replace: "false",
    scenario: "mirror-versions",
    seeds: "cluster",
  },
  {
    name: "mirror-appends-before-followers-match",
    file: "src/server/replication/leader-replica.ts",
    find: "this.#core.maximalIsr.every((id) => this.#matched.has(id))",
    replace: "true",
    scenario: "mirror-versions",
    seeds: "cluster",
  },
  {
    name: "promotion-leaves-transactions-open",
    file: "src/server/replication/replica-host.ts",
    find: "if (mark !== undefined) this.#abortCopiedTransactions(leader);",
    replace: "",
    scenario: "mirror-promotion",
    seeds: "cluster",
  },
  {
    name: "mirror-follower-discards-log",
    file: "src/server/replication/follower-replica.ts",
    find: " && header.baseOffset < cleanableEnd",
    replace: "",
    scenario: "mirror-promotion",
    seeds: "cluster",
  },
  {
    name: "demotion-fails-written-batch",
    file: "src/server/operations/produce/produce.ts",
    find: "if (written === undefined) throw readOnly;",
    replace: "throw readOnly;",
    scenario: "demoted-topic",
    seeds: "cluster",
  },
  {
    name: "busy-mirror-has-no-backup",
    file: "src/server/tiering/upload/compaction-guard.ts",
    find: "Math.max(epochStart,",
    replace: "Math.max(log.logEndOffset,",
    scenario: "mirror-in-store",
    seeds: "cluster",
  },
];
