/** Mutants of the brokers' part in mirroring. */
import type { Mutant } from "./mutant.ts";

export const MIRRORED_LOG_MUTANTS: readonly Mutant[] = [
  {
    name: "mirror-keeps-other-copy",
    file: "src/server/replication/follower-stream.ts",
    find: "leader.mayHaveOtherCopy(this.#brokerId)",
    replace: "false",
    scenario: "mirror-versions",
    seeds: "mirror",
  },
  {
    name: "mirror-appends-before-followers-match",
    file: "src/server/replication/leader-replica.ts",
    find: "this.#core.maximalIsr.every((id) => this.#matched.has(id))",
    replace: "true",
    scenario: "mirror-versions",
    seeds: "mirror",
  },
  {
    name: "promotion-leaves-transactions-open",
    file: "src/server/replication/replica-host.ts",
    find: "if (mark !== undefined) this.#abortCopiedTransactions(leader);",
    replace: "",
    scenario: "mirror-promotion",
    seeds: "mirror",
  },
  {
    name: "mirror-takes-other-writers",
    file: "src/server/operations/partitions.ts",
    find: "readOnlyError(this.#options.image(), name.topicId)",
    replace: "undefined",
    scenario: "mirror-promotion",
    seeds: "mirror",
  },
  {
    name: "mirror-follower-discards-log",
    file: "src/server/replication/follower-replica.ts",
    find: "hasCompactedBelow(cleanableEnd)",
    replace: "hasCompactedBelow(Infinity)",
    scenario: "mirror-promotion",
    seeds: "mirror",
  },
  {
    name: "demotion-fails-written-batch",
    file: "src/server/operations/produce/produce.ts",
    find: "if (written === undefined) throw refusal;",
    replace: "throw refusal;",
    scenario: "demoted-topic",
    seeds: "mirror",
  },
  {
    name: "busy-mirror-has-no-backup",
    file: "src/server/tiering/upload/compaction-guard.ts",
    find: "Math.max(epochStart,",
    replace: "Math.max(log.logEndOffset,",
    scenario: "mirror-in-store",
    seeds: "mirror",
  },
];
