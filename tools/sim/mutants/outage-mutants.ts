/** Mutants of what happens when several brokers are down at once. */
import type { Mutant } from "./mutant.ts";

export const OUTAGE_MUTANTS: readonly Mutant[] = [
  {
    name: "empty-disk-stays-eligible",
    file: "src/core/metadata/decide/brokers/register-broker.ts",
    find: "const tailLost = gone || lost.has(",
    replace: "const tailLost = lost.has(",
    scenario: "outage-with-a-lost-disk",
    seeds: "cluster",
  },
  {
    name: "leader-commits-without-a-dead-follower",
    file: "src/core/replica/partition-leader.ts",
    find: "      const durableEnd = this.#followers.get(id)?.durableEnd ?? -1;",
    replace:
      "      if (this.#followers.get(id)?.brokenSinceMs !== undefined) continue;\n      const durableEnd = this.#followers.get(id)?.durableEnd ?? -1;",
    scenario: "outage-of-most-voters",
    seeds: "cluster",
  },
  {
    name: "last-leader-returns-empty",
    file: "src/core/metadata/partition-change.ts",
    find: "const returning = pick(last.filter(not(incomplete)));",
    replace: "const returning = pick(last);",
    scenario: "outage-of-two-disks",
    seeds: "cluster",
  },
  {
    name: "running-replica-reports-no-log-end",
    file: "src/server/replication/replica-manager.ts",
    find: "this.leaderless.add(host);",
    replace: "this.leaderless.delete(host);",
    scenario: "outage-of-two-disks",
    seeds: "cluster",
  },
  {
    name: "log-reports-start-no-election",
    file: "src/server/controller/broker-fencing.ts",
    find: "this.#noteReports(logEnds ?? []);",
    replace: "",
    scenario: "outage-of-two-disks-and-a-setting",
    seeds: "cluster",
  },
  {
    name: "unclean-election-waits-for-no-report",
    file: "src/core/metadata/log-ends.ts",
    find: "if (running.length < 2) return [];",
    replace: "return [];",
    scenario: "unclean-failover-compares-logs",
    seeds: "cluster",
  },
];
