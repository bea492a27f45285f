/** Mutants of the SDK's queue workers, and of the assignment that they get. */
import type { Mutant } from "./mutant.ts";

export const QUEUE_WORKER_MUTANTS: readonly Mutant[] = [
  {
    name: "each-worker-gets-its-own-partitions",
    file: "src/core/group/share/assignor.ts",
    find: "Math.ceil(totalCount / ASSIGNED_PARTITIONS_COUNT)",
    replace: "totalCount",
    scenario: "workers-share-every-job",
    seeds: "cluster",
  },
  {
    name: "busy-worker-keeps-its-prefetch",
    file: "src/client/queue/core/locks.ts",
    find: "record.limitAtMs = nowMs + AHEAD_MS;",
    replace: "record.limitAtMs = NEVER;",
    scenario: "workers-share-every-job",
    seeds: "cluster",
  },
  {
    name: "idle-worker-locks-while-it-waits",
    file: "src/client/queue/core/leader-stream.ts",
    find: 'watch: mode === "watch",',
    replace: "watch: mode === 'watch' && credit === 0,",
    scenario: "workers-share-every-job",
    seeds: "cluster",
  },
  {
    name: "prefetched-job-counts-as-started",
    file: "src/client/queue/core/locks.ts",
    find: "    record.isAhead = true;\n",
    replace: "    record.isAhead = true;\n    this.#reportStart(record);\n",
    scenario: "workers-spend-attempts-by-running",
    seeds: "cluster",
  },
  {
    name: "worker-renews-too-late-for-a-block",
    file: "src/client/queue/core/locks.ts",
    find: "RENEWALS_PER_LOCK = 4",
    replace: "RENEWALS_PER_LOCK = 2",
    scenario: "workers-spend-attempts-by-running",
    seeds: "cluster",
  },
  {
    name: "worker-drops-its-locks-with-their-leader",
    file: "src/client/queue/core/queue-core.ts",
    find: "else this.locks.reclaim(record, nowMs);",
    replace: 'else this.locks.end(record, new OttlaError("NETWORK_EXCEPTION", "lost"));',
    scenario: "workers-outlast-rolling-restarts",
    seeds: "cluster",
  },
  {
    name: "worker-repeats-no-acknowledgement",
    file: "src/client/queue/core/outbox.ts",
    find: "error.retriable || isUnreachable(error)",
    replace: "false",
    scenario: "workers-outlast-rolling-restarts",
    seeds: "cluster",
  },
];
