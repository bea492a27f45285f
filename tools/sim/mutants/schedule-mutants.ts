/** Mutants of the delivery of scheduled records. */
import type { Mutant } from "./mutant.ts";

const lane = "src/server/broker/schedule/lane.ts";

export const SCHEDULE_MUTANTS: readonly Mutant[] = [
  {
    name: "successor-resends-under-another-producer",
    file: lane,
    find: "const isRestored = home !== this.#owner.leader.name.topicId;",
    replace: "const isRestored = home !== undefined;",
    scenario: "schedule-failover",
    seeds: "cluster",
  },
  {
    name: "successor-forgets-the-claim",
    file: lane,
    find: 'this.#claim = hasClaim ? "unsent" : "none";',
    replace: 'this.#claim = "none";',
    scenario: "schedule-claimed-only",
    seeds: "cluster",
  },
  {
    name: "claim-is-sent-before-its-commit",
    file: lane,
    find: "      await owner.committed(claimed.endOffset);\n",
    replace: "",
    scenario: "schedule-deposed-leader",
    seeds: "cluster",
  },
  {
    name: "scheduler-believes-a-clock-jump",
    file: "src/server/broker/schedule/core/steady-clock.ts",
    find: "if (monotonicMs - this.#jump.sinceMs < SETTLE_MS) {",
    replace: "if (false) {",
    scenario: "schedule-clock-jumps",
    seeds: "cluster",
  },
  {
    name: "claim-overtakes-a-cancellation",
    file: lane,
    find: " && writes.isSeen(record.key, indexOffset)",
    replace: "",
    scenario: "schedule-cancel-race",
    seeds: "cluster",
  },
  {
    name: "claim-ignores-an-open-transaction",
    file: lane,
    find: " || entry.holds > 0",
    replace: "",
    scenario: "schedule-transactions",
    seeds: "cluster",
  },
  {
    name: "deleted-topic-keeps-its-schedules",
    file: lane,
    find: "if (partition === undefined) return await this.#drop();",
    replace: "if (partition === undefined) return undefined;",
    scenario: "schedule-lost-targets",
    seeds: "cluster",
  },
  {
    name: "cron-fires-for-each-missed-time",
    file: lane,
    find: "calendar.next(cron, timeZone, nowMs)",
    replace: "calendar.next(cron, timeZone, timing.dueMs)",
    scenario: "schedule-cron-outage",
    seeds: "cluster",
  },
  {
    name: "schedule-tombstone-goes-before-replicas-have-it",
    file: "src/core/record/batch-compaction.ts",
    find: "    if (cursor.offset >= tombstonesKeptFrom) return true;\n",
    replace: "",
    scenario: "schedule-stale-replica",
    seeds: "cluster",
  },
];
