import { expect, test } from "vitest";
import {
  diagnose,
  type PartitionFacts,
  RECENT_LOSS_MS,
} from "../../../../src/core/queue/diagnose.ts";
import { LockAges } from "../../../../src/core/queue/lock-ages.ts";
import { noLosses } from "../../../../src/core/queue/loss-ledger.ts";
import type { JobsReport, PartitionReport } from "../../../../src/core/queue/messages.ts";
import { Ranges } from "../../../../src/core/share-partition/ranges.ts";

const MOVING: JobsReport = {
  startOffset: 0,
  lag: 5,
  readyCount: 5,
  lockedCount: 0,
  delayedCount: 0,
  archivingCount: 0,
  isFull: false,
  stalledMs: 0,
  quietMs: 0,
  longestJobMs: 0,
  transactionMs: 0,
  backlogMs: 0,
  backlogBytes: 0,
  losses: noLosses(0),
};
const STALLED = { stalledMs: 40_000, quietMs: 40_000 };
const HELD = { ...STALLED, lockedCount: 1, oldestLock: { offset: 0, heldMs: 40_000 } };
const failed = (more = {}) => ({
  failed: { count: 3, agoMs: 1_000, cause: "no route", isRetried: true, ...more },
});

function partition(jobs: Partial<JobsReport>, more: Partial<PartitionReport> = {}): PartitionFacts {
  return {
    topic: "mail",
    partition: 0,
    hasWorkers: true,
    replicas: "enough",
    losses: jobs.losses,
    config: { cleanupPolicy: ["delete"], retentionMs: 1_000, retentionBytes: -1 },
    report: { jobs: { ...MOVING, ...jobs }, failures: {}, ...more },
  };
}

function problemsOf(partitions: PartitionFacts[], isRateLimited = false) {
  const settings = {
    isPaused: false,
    deadLetterTopic: "",
    lockDurationMs: 30_000,
    maxRecordLocks: 100,
    retentionHoldMs: 1_000,
  };
  return diagnose({
    wallMs: RECENT_LOSS_MS + 1,
    settings,
    isRateLimited,
    partitions,
    writeRefusal: undefined,
    missingTopics: [],
    deadLetterTopic: "usable",
  });
}

test.each<[string, string, ...PartitionFacts[]]>([
  ["a backlog that moves", "", partition({})],
  ["a full window that moves", "", partition({ isFull: true, lockedCount: 100 })],
  ["jobs that all fail", "jobs-failing", partition(failed())],
  ["two failed attempts", "", partition(failed({ count: 2 }))],
  ["failures beside finished jobs", "", partition(failed()), partition({ acceptedAgoMs: 5_000 })],
  [
    "failures since the last finished job",
    "jobs-failing",
    partition({ ...failed(), acceptedAgoMs: 20_000 }),
  ],
  ["a long wait for a retry", "jobs-failing", partition(failed({ agoMs: 600_000 }))],
  ["old failures that became letters", "", partition(failed({ agoMs: 600_000, isRetried: false }))],
  ["idle workers", "not-fetching", partition(STALLED)],
  ["slow workers that take turns", "", partition(STALLED), partition({})],
  ["hung handlers", "handlers-busy job-held-long", partition(HELD)],
  ["jobs that always take long", "", partition({ ...HELD, longestJobMs: 20_000 })],
  ["workers that are busy elsewhere", "", partition(STALLED), partition({ lockedCount: 1 })],
  [
    "retries that fill the window",
    "too-many-delayed",
    partition({ isFull: true, delayedCount: 10_100 }),
  ],
  ["a refused worker", "access-denied", partition(STALLED, { obstacle: "access-denied" })],
  ["a refused stranger", "", partition({}, { obstacle: "access-denied" })],
  ["a quota", "throttled", partition({}, { obstacle: "throttled" })],
  ["failing writes", "state-not-stored", partition(STALLED, { failures: { state: "no" } })],
  ["failing reads", "log-unreadable", partition(STALLED, { failures: { log: "no" } })],
  ["an old job within its hold", "", partition({ backlogMs: 1_400 })],
  ["an older one", "near-retention", partition({ backlogMs: 1_600 })],
  ["a loss long ago", "", partition({ losses: { ...noLosses(0), count: 1 } })],
])("%s: %j", (_, reasons, ...partitions) => {
  expect(
    problemsOf(partitions)
      .map(({ reason }) => reason)
      .join(" "),
  ).toBe(reasons);
});

test("the partitions of a topic share one problem for each reason", () => {
  const one = partition({ ...STALLED, losses: { ...noLosses(0), count: 2, lastAtMs: 5 } });
  expect(problemsOf([one, one]).map(({ message }) => message)).toEqual([
    "Partition mail-0 has 5 waiting jobs, and no worker has taken one for 40 s. This also affects 1 other partition.",
    "Topic mail has lost 4 unfinished jobs, most recently to retention or DeleteRecords.",
  ]);
});

test("a lock's age starts anew with each delivery, and only a finished job counts as usual", () => {
  const ages = new LockAges();
  const range = new Ranges(7).extend(7, "acquired");
  ages.sample([range], 0);
  expect(ages.sample([range], 50).oldestLock).toEqual({ offset: 7, heldMs: 50 });
  range.deliveryCount++;
  expect(ages.sample([range], 60)).toEqual({ oldestLock: undefined, longestJobMs: 0 });
  ages.sample([range], 80);
  expect(ages.sample([], 90).longestJobMs).toBe(20);
});

test("workers at their rate limit are not stuck", () => {
  expect(problemsOf([partition(STALLED)], true)).toEqual([]);
});
