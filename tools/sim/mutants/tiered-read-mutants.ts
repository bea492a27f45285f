/** Mutants of remote reads and local deletion. */
import type { Mutant } from "./mutant.ts";

export const TIERED_READ_MUTANTS: readonly Mutant[] = [
  {
    name: "deleted-records-stay-in-the-store",
    file: "src/server/operations/admin/delete-records.ts",
    find: "uploader.deleteBefore(leader, before).then(deleteLocally)",
    replace: "deleteLocally()",
    scenario: "tiered-reads",
    seeds: "cluster",
  },
  {
    name: "local-start-is-the-log-start",
    file: "src/core/tier/joining.ts",
    find: "return Math.min(remote.startOffset, localStart);",
    replace: "return localStart;",
    scenario: "tiered-reads",
    seeds: "cluster",
  },
  {
    name: "local-retention-ignores-the-store",
    file: "src/server/replication/replica-tier.ts",
    find: "upTo: Math.max(storedEnd, log.logStartOffset),",
    replace: "upTo: Math.max(storedEnd, highWatermark),",
    scenario: "tiered-store-outage",
    seeds: "cluster",
  },
  {
    name: "local-retention-during-an-outage",
    file: "src/server/replication/replica-tier.ts",
    find: "Math.min(confirmedEnd, committed.endOffset)",
    replace: "Math.max(confirmedEnd, committed.endOffset)",
    scenario: "tiered-store-outage",
    seeds: "cluster",
  },
  {
    name: "producers-of-tiered-records-unread",
    file: "src/server/tiering/read/remote-partition.ts",
    find: "withoutOpenTransactions(producers) }",
    replace: "withoutOpenTransactions(producers.slice(0, 0)) }",
    scenario: "tiered-new-replica",
    seeds: "cluster",
  },
  {
    name: "short-leader-ignores-the-bucket",
    file: "src/core/tier/joining.ts",
    find: "  if (logEndOffset < Math.max(startOffset, endOffset)) return false;",
    replace: "  if (logEndOffset < Math.max(startOffset, endOffset)) return true;",
    scenario: "tiered-unclean-election",
    seeds: "cluster",
  },
  {
    name: "remote-aborts-unread",
    file: "src/server/tiering/read/store-reads.ts",
    find: "new AbortedIndex(aborted)",
    replace: "new AbortedIndex(aborted.slice(0, 0))",
    scenario: "tiered-aborted-records",
    seeds: "cluster",
  },
];
