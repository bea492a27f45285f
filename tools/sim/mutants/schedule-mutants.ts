/** Mutants of the delivery of scheduled records. */
import type { Mutant } from "./mutant.ts";

const lane = "src/server/broker/schedule/lane.ts";
const state = "src/server/broker/schedule/core/lane-state.ts";
const due = "src/server/broker/schedule/core/due-records.ts";
const claim = "src/server/broker/schedule/core/claim.ts";

export const SCHEDULE_MUTANTS: readonly Mutant[] = [
  {
    name: "successor-resends-under-another-producer",
    file: state,
    find: "const isRestored = home !== this.#home;",
    replace: "const isRestored = home !== undefined;",
    scenario: "schedule-failover",
    seeds: "cluster",
  },
  {
    name: "successor-forgets-the-claim",
    file: state,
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
    file: due,
    find: " && writes.isSeen(record.key, indexOffset)",
    replace: "",
    scenario: "schedule-cancel-race",
    seeds: "cluster",
  },
  {
    name: "claim-ignores-an-open-transaction",
    file: due,
    find: " || entry.holds > 0",
    replace: "",
    scenario: "schedule-transactions",
    seeds: "cluster",
  },
  {
    name: "deleted-topic-keeps-its-schedules",
    file: lane,
    find: "return await this.#drop();",
    replace: "return undefined;",
    scenario: "schedule-lost-targets",
    seeds: "cluster",
  },
  {
    name: "cron-fires-for-each-missed-time",
    file: claim,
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
  {
    name: "schedule-index-trusts-its-values",
    file: "src/server/broker/schedule/index-store.ts",
    find: " && this.#crc32c(body) >>> 0 === readUint32(value, 0)",
    replace: "",
    scenario: "schedule-damaged-index",
    seeds: "cluster",
  },
  {
    name: "lane-keeps-a-refused-sequence",
    file: state,
    find: "return confirmedEpoch === sentEpoch;",
    replace: "return false;",
    scenario: "schedule-target-loses-data",
    seeds: "cluster",
  },
  {
    name: "restored-claim-keeps-its-producer",
    file: state,
    find: "producerId: producerId + RETIRED_PRODUCER_IDS",
    replace: "producerId",
    scenario: "restored-schedules",
    seeds: "cluster",
  },
  {
    name: "index-with-a-hole-is-trusted",
    file: "src/server/broker/schedule/schedule-index.ts",
    find: "return store.hasLostWrites === true;",
    replace: "return false;",
    scenario: "schedule-index-with-a-hole",
    seeds: "cluster",
  },
];
