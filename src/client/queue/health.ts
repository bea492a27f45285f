/** Finds what stops a queue consumer or its queue, for `status()`, and reports each finding once. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Timer } from "../../ports/clock.ts";
import { type ClusterClient, unhealthyAfterMs } from "../cluster/cluster-client.ts";
import type { TopicPartition } from "../consumer/types.ts";
import { type ClientStatus, type StatusOptions, withProblems } from "../observability/status.ts";
import { type HeldRecord, recordName } from "./core/held-record.ts";
import type { QueueDriver } from "./driver.ts";
import type { ResolvedQueueOptions } from "./options.ts";

export interface QueueStatus extends ClientStatus {
  /** The partitions that this member fetches from. Other members may fetch from them too. */
  readonly assignment: readonly TopicPartition[];
  /** Records that this member has acquired and whose outcome is not confirmed. */
  readonly heldRecords: number;
  /** Jobs that a handler, a loop or a deserializer is working on. */
  readonly runningJobs: number;
  /** How long the oldest of them has run, in ms; 0 if there is none. */
  readonly oldestRunningMs: number;
  /** Whether an operator has paused the queue. */
  readonly paused: boolean;
  /** What delays jobs and may be intended, such as a slow job or a pause. It leaves `healthy` true. */
  readonly warnings: readonly string[];
}

interface Finding {
  readonly text: string;
  /** Identifies the cause, if the text can change while it lasts. */
  readonly key?: string;
  readonly isProblem: boolean;
  readonly record?: HeldRecord;
}

type Driver = Pick<
  QueueDriver<unknown, unknown>,
  | "alerts"
  | "assignment"
  | "core"
  | "decodingOutage"
  | "failure"
  | "membership"
  | "missingTopics"
  | "stopping"
>;

export const CLOSE_ADVICE =
  "a job must call void close() instead of awaiting it, a loop must settle every message, and close({ timeoutMs }) sets the wait";

const CHECK_MS = 1_000;
/** How long a blocked event loop stays among the warnings. */
const BLOCK_WARNING_MS = 300_000;
/** Reasons of the coordinator that the worker knows sooner by itself. */
const KNOWN_HERE = new Set(["paused", "topic-missing", "no-workers"]);
/** Reasons that make a worker unhealthy. The others can come from load, long jobs or other workers. */
const FAULTS = new Set([
  "dead-letters-refused",
  "log-unreadable",
  "state-not-stored",
  "too-many-delayed",
  "under-min-isr",
]);

export class QueueHealth {
  /** The records whose handlers have not returned. */
  readonly running = new Set<HeldRecord>();
  readonly #cluster: ClusterClient;
  readonly #driver: Driver;
  readonly #options: ResolvedQueueOptions;
  /** In how many checks in a row each finding was made. */
  #seen = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(cluster: ClusterClient, driver: Driver, options: ResolvedQueueOptions) {
    this.#cluster = cluster;
    this.#driver = driver;
    this.#options = options;
  }

  start(): void {
    this.#timer ??= this.#cluster.environment.timers.every(CHECK_MS, () => this.#report());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  status(options: StatusOptions | undefined): QueueStatus {
    const { assignment, core, failure, missingTopics } = this.#driver;
    const client = this.#cluster.status(options);
    const nowMs = this.#cluster.nowMs();
    const jobs = this.#jobs();
    const findings = this.#findings(jobs, options);
    const texts = (wanted: boolean): string[] =>
      findings.filter(({ isProblem }) => isProblem === wanted).map(({ text }) => text);
    // The driver has events of its own for missing topics and for its failure.
    const problems = [
      ...missingTopics.map((topic) => `topic ${topic} does not exist`),
      ...texts(true),
    ];
    if (failure !== undefined) problems.push(`the queue consumer has stopped: ${failure.message}`);
    return {
      ...withProblems(client, problems),
      assignment: assignment.map(({ partition, topic }) => ({ topic, partition })),
      heldRecords: core.locks.count,
      runningJobs: jobs.length,
      oldestRunningMs: Math.round(
        jobs.reduce((most, { sinceMs }) => Math.max(most, nowMs - sinceMs), 0),
      ),
      paused: core.isPaused,
      warnings: texts(false),
    };
  }

  #jobs(): HeldRecord[] {
    const open = this.#driver.core.locks.open().filter(({ isAhead }) => !isAhead);
    return [...new Set([...this.running, ...open])];
  }

  #findings(jobs: readonly HeldRecord[], options?: StatusOptions): Finding[] {
    const { core, decodingOutage, membership, stopping } = this.#driver;
    const { groupId, maxProcessingMs, slowProcessingMs } = this.#options;
    const nowMs = this.#cluster.nowMs();
    const sinceMs = nowMs - unhealthyAfterMs(options);
    const findings: Finding[] = core.problems(sinceMs).map((text) => ({ text, isProblem: true }));
    const { failure } = membership;
    if (!stopping.aborted && failure !== undefined && failure.sinceMs < sinceMs) {
      findings.push({ text: `heartbeats fail: ${failure.error.message}`, isProblem: true });
    }
    for (const { message, reason, remedy, topic } of stopping.aborted ? [] : membership.problems) {
      if (KNOWN_HERE.has(reason)) continue;
      const key = `${reason} ${topic}`;
      findings.push({ key, text: `${message} ${remedy}`, isProblem: FAULTS.has(reason) });
    }
    if (decodingOutage !== undefined && nowMs < decodingOutage.untilMs) {
      const text = `jobs cannot be decoded: ${decodingOutage.error.message}`;
      findings.push({ key: "decoding", text, isProblem: true });
    }
    if (core.longBlock?.hasLostLocks && nowMs < core.longBlock.endMs + BLOCK_WARNING_MS) {
      const text = `jobs lost their locks while the event loop was blocked for ${Math.round(core.longBlock.blockedMs)} ms; move blocking work to worker threads, lower concurrency, or raise lockDurationMs`;
      findings.push({ key: "blocked", text, isProblem: false });
    }
    if (nowMs < core.locks.isolation.aloneUntilMs()) {
      const text = "the worker fetches nothing while it runs an isolated job";
      findings.push({ text, isProblem: false });
    }
    if (core.isPaused) findings.push({ text: `queue ${groupId} is paused`, isProblem: false });
    if (stopping.aborted && jobs.length > 0) {
      findings.push({
        text: `the queue consumer is stopping, and waits for its running jobs; ${CLOSE_ADVICE}`,
        isProblem: false,
      });
    }
    for (const record of jobs) {
      // A record that is still "begun" has not timed out. It may wait for its batch.
      if (record.state !== "begun" && record.sinceMs + maxProcessingMs < sinceMs) {
        const text = `the handler of ${recordName(record)} hangs: it has not returned after maxProcessingMs (${maxProcessingMs} ms)`;
        findings.push({ text, isProblem: true, record });
      } else if (record.sinceMs + slowProcessingMs < nowMs) {
        const text = `${recordName(record)} has run for longer than slowProcessingMs (${slowProcessingMs} ms)`;
        findings.push({ text, isProblem: false, record });
      }
    }
    return findings;
  }

  /** Reports a finding at its second check, because one check may fall into an ordinary election. */
  #report(): void {
    const seen = new Map<string, number>();
    for (const { isProblem, record, text, key = text } of this.#findings(this.#jobs())) {
      const count = (this.#seen.get(key) ?? 0) + 1;
      seen.set(key, count);
      if (count !== 2) continue;
      const where = record && {
        topic: record.place.topic,
        partition: record.place.partition,
        offset: record.offset,
      };
      const error = new OttlaError(record ? "SLOW_HANDLER" : "QUEUE_STALLED", text);
      this.#cluster.observer.emit("error", { operation: "stall", error, ...where });
      if (isProblem || record) this.#driver.alerts.raiseIfUnheard("stall", () => text);
    }
    this.#seen = seen;
  }
}
