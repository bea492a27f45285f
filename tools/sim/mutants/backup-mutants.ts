/** Mutants of the backup job. */
import type { Mutant } from "./mutant.ts";

const seeds = "cluster";

export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    name: "cut-ignores-missing-markers",
    file: "src/core/tier/backup-cut.ts",
    find: "if (before.isCommitting) {",
    replace: "if (before.begunCount < 0) {",
    scenario: "backup-amid-markers",
    seeds,
  },
  {
    name: "cut-holds-no-commit",
    file: "src/server/coordinator/transactions/transaction-coordinator.ts",
    find: "request.commit ? this.commitHold.pass(end) : end()",
    replace: "end()",
    scenario: "backup-of-a-busy-producer",
    seeds,
  },
  {
    name: "cut-reads-positions-last",
    file: "src/server/tiering/backup/cut.ts",
    find: "[...positions, ...records, ...schemas]",
    replace: "[...(await readEnds(cluster, positionPartitions(before))), ...records, ...schemas]",
    scenario: "backup-reads-positions-first",
    seeds,
  },
  {
    name: "backup-keeps-asking-the-old-leader",
    file: "src/server/tiering/backup/capture.ts",
    find: "upload.leader = topics",
    replace: "upload.leader ??= topics",
    scenario: "backup-survives-failovers",
    seeds,
  },
  {
    name: "backup-uploads-the-whole-log-again",
    file: "src/core/metadata/remote-logs.ts",
    find: "  const log = image.remoteLogs.get(topicId)?.get(partition);",
    replace:
      "  const log = image.backups?.running?.startedMs && image.backups.last ? undefined : image.remoteLogs.get(topicId)?.get(partition);",
    scenario: "backup-uploads-what-is-new",
    seeds,
  },
  {
    name: "last-complete-point-expires",
    file: "src/core/tier/backup-schedule.ts",
    find: ", points.findLast(({ incomplete }) => incomplete === null)]",
    replace: "]",
    scenario: "backup-schedule-and-expiry",
    seeds,
  },
  {
    name: "backup-waits-for-its-store-for-ever",
    file: "src/server/tiering/backup/capture.ts",
    find: "++upload.storeFailuresCount >=",
    replace: "upload.storeFailuresCount >=",
    scenario: "backup-without-its-store",
    seeds,
  },
  {
    name: "retention-ignores-a-backup",
    file: "src/server/replication/replica-tier.ts",
    find: "at.isPinned ? 0 : highWatermark",
    replace: "highWatermark",
    scenario: "backup-delays-deletions",
    seeds,
  },
  {
    name: "tiered-retention-ignores-a-backup",
    file: "src/server/tiering/upload/partition-uploader.ts",
    find: "if (this.leader.isPinned()) return false;",
    replace: "",
    scenario: "backup-delays-deletions",
    seeds,
  },
  {
    name: "deletion-ignores-a-backup",
    file: "src/server/broker/admin/delete-records.ts",
    find: "PIN_WAIT_MS = 5_000",
    replace: "PIN_WAIT_MS = 0",
    scenario: "backup-delays-deletions",
    seeds,
  },
  {
    name: "point-lacks-deleted-records",
    file: "src/server/tiering/backup/capture.ts",
    find: "captured.problems.push(...deletionProblems(upload, result, starts));",
    replace: "",
    scenario: "backup-overtaken-by-deletions",
    seeds,
  },
];
