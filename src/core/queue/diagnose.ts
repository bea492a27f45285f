/** Decides whether a queue is stuck or losing jobs, and words the reasons. */

import { formatDuration } from "../base/quantities.ts";
import { count } from "../base/text.ts";
import type { ShareGroupConfig } from "../config/group-config.ts";
import type { TopicConfig } from "../config/topic-config.ts";
import {
  QUEUE_REASONS,
  type QueueProblem,
  type QueueReason,
  queueProblem,
  withLastError,
} from "../model/queue-problems.ts";
import type { JobLosses } from "../model/share-state.ts";
import type { JobsReport, PartitionReport } from "./messages.ts";

export interface QueueFacts {
  readonly wallMs: number;
  readonly settings: Pick<
    ShareGroupConfig,
    "isPaused" | "deadLetterTopic" | "lockDurationMs" | "maxRecordLocks" | "retentionHoldMs"
  >;
  /** Why the coordinator takes no writes. */
  readonly writeRefusal: string | undefined;
  /** A worker has recently waited for its own `rateLimit`. */
  readonly isRateLimited?: boolean;
  /** Topics that workers subscribe to. */
  readonly missingTopics: readonly string[];
  readonly deadLetterTopic: "usable" | "missing" | "compacted";
  /** The letters need the default topic, which the cluster's level does not allow. */
  readonly lettersAwaitUpgrade?: boolean;
  readonly partitions: readonly PartitionFacts[];
}

export interface PartitionFacts {
  readonly topic: string;
  readonly partition: number;
  readonly config: Pick<TopicConfig, "cleanupPolicy" | "retentionMs" | "retentionBytes"> & {
    readonly hasDefaultRetention: boolean;
  };
  readonly hasWorkers: boolean;
  /** The topic is a mirror, or is demoted. */
  readonly isReadOnly?: boolean;
  /** The topic excludes the queue from retention holds. */
  readonly isExcluded?: boolean;
  readonly replicas: "enough" | "too-few" | "no-leader";
  /** Null if the leader did not answer. Undefined if the group has not read the partition. */
  readonly report: PartitionReport | null | undefined;
  readonly losses: JobLosses | undefined;
}

/** A wait below this is part of normal work, or of a failover. */
export const STALL_MS = 10_000;
/** A loss stays a problem for this long. Its count stays for good. */
export const RECENT_LOSS_MS = 3_600_000;
/** Slow workers take the partitions in turns. */
const TURN_MS = 300_000;
const NEAR_RETENTION = 0.75;
/** A job is held unusually long at this multiple of the longest one that was finished. */
const UNUSUAL_FACTOR = 3;
/** Fewer failed attempts are part of normal work. */
const FAILING_COUNT = 3;
/** Failures that have left nothing to retry are reported for this long. */
const RECENT_FAILURE_MS = 60_000;

type Finding = readonly [QueueReason, string];

/** How the whole queue moves. A partition may wait just because the workers are busy in others. */
interface Pace {
  readonly quietMs: number;
  readonly lockedCount: number;
  readonly unusualMs: number;
}

/** Returns at most one problem for each reason and topic, those that stop the queue first. */
export function diagnose(facts: QueueFacts): QueueProblem[] {
  const readOnly = facts.partitions.filter(({ isReadOnly }) => isReadOnly);
  // A standby's queue is meant to wait, even if its settings say that it is paused.
  const isStandby = readOnly.length > 0 && readOnly.length === facts.partitions.length;
  const problems = [...ofQueue(facts), ...ofLosses(facts), ...ofFailures(facts)].filter(
    ({ stuck }) => !(isStandby && stuck),
  );
  for (const topic of new Set(readOnly.map(({ topic }) => topic))) {
    const message = `Topic ${topic} is mirrored or demoted, so its jobs are not delivered here.`;
    problems.push(queueProblem("topic-read-only", message, topic));
  }
  const pace = paceOf(facts);
  const found = new Map<string, { readonly first: QueueProblem; moreCount: number }>();
  for (const partition of facts.partitions) {
    if (partition.isReadOnly) continue;
    for (const [reason, message] of ofPartition(partition, facts, pace)) {
      const key = `${reason} ${partition.topic}`;
      const known = found.get(key);
      if (known !== undefined) known.moreCount++;
      else found.set(key, { first: queueProblem(reason, message, partition.topic), moreCount: 0 });
    }
  }
  for (const { first, moreCount } of found.values()) {
    const more =
      moreCount === 0 ? "" : ` This also affects ${count(moreCount, "other partition")}.`;
    problems.push({ ...first, message: first.message + more });
  }
  const order = Object.keys(QUEUE_REASONS);
  return problems.sort((left, right) => order.indexOf(left.reason) - order.indexOf(right.reason));
}

function* ofQueue(facts: QueueFacts): Iterable<QueueProblem> {
  const { deadLetterTopic: dead, isPaused } = facts.settings;
  if (isPaused) yield queueProblem("paused", "The queue is paused.");
  if (facts.writeRefusal !== undefined) {
    const message = `The group's coordinator cannot store outcomes: ${facts.writeRefusal}.`;
    yield queueProblem("coordinator-unavailable", message);
  }
  for (const topic of facts.missingTopics) {
    yield queueProblem("topic-missing", `The workers' topic ${topic} does not exist.`, topic);
  }
  if (facts.deadLetterTopic === "missing") {
    const message = `The dead-letter topic ${dead} does not exist.`;
    yield queueProblem("dead-letter-topic-missing", message, dead);
  } else if (facts.deadLetterTopic === "compacted") {
    const message = `The dead-letter topic ${dead} is compacted and would lose letters, so they go to the default topic.`;
    yield queueProblem("dead-letter-topic-compacted", message, dead);
  }
}

function* ofLosses({ partitions, wallMs }: QueueFacts): Iterable<QueueProblem> {
  const byTopic = new Map<string, JobLosses>();
  for (const { losses, topic } of partitions) {
    if (losses === undefined || losses.count === 0) continue;
    const sum = byTopic.get(topic) ?? { ...losses, count: 0 };
    byTopic.set(topic, {
      ...(sum.lastAtMs > losses.lastAtMs ? sum : losses),
      count: sum.count + losses.count,
      isUpperBound: sum.isUpperBound || losses.isUpperBound,
    });
  }
  for (const [topic, sum] of byTopic) {
    if (wallMs - sum.lastAtMs > RECENT_LOSS_MS) continue;
    const jobs = `${sum.isUpperBound ? "up to " : ""}${count(sum.count, "unfinished job")}`;
    const message = `Topic ${topic} has lost ${jobs}, most recently to ${causeOf(sum)}.`;
    yield queueProblem("jobs-lost", message, topic);
  }
}

/** A queue is failing if no partition has finished a job lately, nor since the last failure. */
function* ofFailures({ partitions }: QueueFacts): Iterable<QueueProblem> {
  let acceptedAgoMs = Infinity;
  for (const { report } of partitions) {
    acceptedAgoMs = Math.min(acceptedAgoMs, report?.jobs?.acceptedAgoMs ?? Infinity);
  }
  if (acceptedAgoMs < STALL_MS) return;
  const failures = partitions
    .flatMap(({ report, topic }) => (report?.jobs?.failed ? { topic, ...report.jobs.failed } : []))
    .filter(({ agoMs, isRetried }) => isRetried || agoMs < RECENT_FAILURE_MS)
    .filter(({ agoMs }) => agoMs < acceptedAgoMs)
    .sort((left, right) => left.agoMs - right.agoMs);
  const failedCount = failures.reduce((sum, one) => sum + one.count, 0);
  const last = failures.find(({ cause }) => cause !== "") ?? failures[0];
  if (last === undefined || failedCount < FAILING_COUNT) return;
  const message = `The workers finish no jobs, and ${failedCount} attempts have failed.`;
  yield withLastError(queueProblem("jobs-failing", message, last.topic), last.cause);
}

export function causeOf({ wasCompacted }: JobLosses): string {
  return wasCompacted ? "compaction" : "retention or DeleteRecords";
}

function paceOf({ partitions, settings }: QueueFacts): Pace {
  const pace = {
    quietMs: Infinity,
    lockedCount: 0,
    unusualMs: settings.lockDurationMs,
  };
  for (const { report } of partitions) {
    if (report?.jobs === undefined) continue;
    pace.quietMs = Math.min(pace.quietMs, report.jobs.quietMs);
    pace.lockedCount += report.jobs.lockedCount;
    pace.unusualMs = Math.max(pace.unusualMs, UNUSUAL_FACTOR * report.jobs.longestJobMs);
  }
  return pace;
}

function* ofPartition(one: PartitionFacts, facts: QueueFacts, pace: Pace): Iterable<Finding> {
  const { replicas, report } = one;
  const name = nameOf(one);
  if (replicas === "no-leader") yield ["partition-offline", `Partition ${name} has no leader.`];
  else if (report === null) yield ["partition-offline", `The leader of ${name} does not answer.`];
  else if (replicas === "too-few") {
    yield [
      "under-min-isr",
      `Partition ${name} is below min.insync.replicas, and gets no new jobs.`,
    ];
  }
  if (!report) return;
  const { failures, jobs } = report;
  if (failures.state !== undefined && facts.writeRefusal === undefined) {
    yield ["state-not-stored", `The leader of ${name} cannot store outcomes: ${failures.state}.`];
  }
  if (failures.log !== undefined) {
    yield ["log-unreadable", `The next job of ${name} cannot be read: ${failures.log}.`];
  }
  if (jobs === undefined) return;
  if (failures.letters !== undefined) {
    const letters = count(jobs.archivingCount, "dead letter");
    const isRunning = facts.lettersAwaitUpgrade === true && !jobs.isFull;
    const reason = isRunning ? "dead-letter-topic-awaits-upgrade" : "dead-letters-refused";
    yield [reason, `${letters} of ${name} cannot be written: ${failures.letters}.`];
  }
  if (jobs.transactionMs >= STALL_MS) {
    const message = `A transaction has been open in ${name} for ${formatDuration(jobs.transactionMs)}, and read_committed hides the jobs after its start.`;
    yield ["open-transaction", message];
  }
  if (jobs.oldestLock !== undefined && jobs.oldestLock.heldMs >= pace.unusualMs) {
    const { heldMs, offset } = jobs.oldestLock;
    const held = `A worker has held offset ${offset} of ${name} for ${formatDuration(heldMs)}.`;
    yield ["job-held-long", held];
  }
  yield* ofRetention(one, jobs, facts.settings);
  if (jobs.readyCount === 0 || facts.settings.isPaused) return;
  if (!one.hasWorkers) {
    yield ["no-workers", `No worker reads ${name}, which has ${ready(jobs)}.`];
  }
  if (jobs.isolatedCount > 1) {
    const message = `${jobs.isolatedCount} waiting jobs of ${name} were running when a worker died, so each worker runs one of them at a time.`;
    yield ["jobs-isolated", message];
  }
  const stall = ofStall(one, report, facts, pace);
  if (stall !== undefined) yield stall;
}

/** Why ready jobs are not delivered, unless another finding says so. */
function ofStall(
  one: PartitionFacts,
  { failures, jobs, obstacle }: PartitionReport,
  { isRateLimited, settings, writeRefusal }: QueueFacts,
  pace: Pace,
): Finding | undefined {
  if (jobs === undefined || (writeRefusal ?? failures.state ?? failures.log)) return undefined;
  const has = `Partition ${nameOf(one)} has ${ready(jobs)}`;
  if (jobs.isFull && failures.letters !== undefined) return undefined;
  // Retries keep such a partition busy, so it never looks stalled.
  if (jobs.isFull && jobs.delayedCount > settings.maxRecordLocks && jobs.lockedCount === 0) {
    return ["too-many-delayed", `${has} behind ${jobs.delayedCount} that wait for a retry.`];
  }
  if (obstacle === "throttled") return [obstacle, `${has}, and a quota delays the workers.`];
  if (jobs.stalledMs < STALL_MS && one.hasWorkers) return undefined;
  if (obstacle === "access-denied") return [obstacle, `${has}, and an ACL has refused a worker.`];
  if (!one.hasWorkers) return undefined;
  if (jobs.isFull && jobs.lockedCount > 0) {
    return ["lock-limit", `${has}, and is at its limit of ${settings.maxRecordLocks} locks.`];
  }
  if (isRateLimited) return undefined;
  const stalled = formatDuration(jobs.stalledMs);
  if (pace.lockedCount > 0 && Math.min(pace.quietMs, jobs.stalledMs) >= pace.unusualMs) {
    const held = count(pace.lockedCount, "job");
    const message = `${has}. The workers hold ${held}, and have finished none for ${formatDuration(pace.quietMs)}.`;
    return ["handlers-busy", message];
  }
  const awaitsTurn = pace.quietMs < STALL_MS && jobs.stalledMs < TURN_MS;
  if (pace.lockedCount > 0 || awaitsTurn) return undefined;
  return ["not-fetching", `${has}, and no worker has taken one for ${stalled}.`];
}

function* ofRetention(
  one: PartitionFacts,
  jobs: JobsReport,
  { retentionHoldMs }: QueueFacts["settings"],
): Iterable<Finding> {
  const { cleanupPolicy, hasDefaultRetention, retentionBytes, retentionMs } = one.config;
  const holdMs = one.isExcluded ? 0 : retentionHoldMs;
  if (!cleanupPolicy.includes("delete") || jobs.lag === 0) return;
  const oldest = `oldest unfinished job of ${nameOf(one)}`;
  if (retentionBytes >= 0 && jobs.backlogBytes > NEAR_RETENTION * retentionBytes) {
    const message = `About ${jobs.backlogBytes} bytes follow the ${oldest}, and retention.bytes is ${retentionBytes}.`;
    yield ["near-retention", message];
  } else if (hasDefaultRetention && !one.isExcluded) {
    if (jobs.backlogMs <= NEAR_RETENTION * retentionMs) return;
    const message = `The ${oldest} is ${formatDuration(jobs.backlogMs)} old. It and the ${jobs.backlogBytes} bytes after it outlast the retention of ${formatDuration(retentionMs)}, so the topic keeps growing.`;
    yield ["topic-growing", message];
  } else if (retentionMs >= 0 && jobs.backlogMs > NEAR_RETENTION * (retentionMs + holdMs)) {
    const message = `The ${oldest} is ${formatDuration(jobs.backlogMs)} old, and is kept for ${formatDuration(retentionMs + holdMs)}.`;
    yield ["near-retention", message];
  }
}

function nameOf({ partition, topic }: PartitionFacts): string {
  return `${topic}-${partition}`;
}

function ready({ readyCount }: JobsReport): string {
  return count(readyCount, "waiting job");
}
