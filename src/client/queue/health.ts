/** Finds what stops a queue consumer or its queue, for `status()`, and reports each finding once. */
import { OttlaError } from "../../core/model/errors.ts";
import { QUEUE_REASONS } from "../../core/model/queue-problems.ts";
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
  /** Jobs that this worker has rejected or failed on their last attempt, and that got no dead letter. */
  readonly givenUpJobs: number;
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
  | "assignment"
  | "core"
  | "decodingOutage"
  | "failure"
  | "legacy"
  | "membership"
  | "missingTopics"
  | "onGivenUp"
  | "stopping"
>;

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
  #givenUpCount = 0;
  #hasAlerted = false;

  constructor(cluster: ClusterClient, driver: Driver, options: ResolvedQueueOptions) {
    this.#cluster = cluster;
    this.#driver = driver;
    this.#options = options;
    driver.onGivenUp = (record) => {
      this.#givenUpCount++;
      const why = record.outcome === "reject" ? "it was rejected" : "its last attempt failed";
      this.#alert(
        `The job in ${recordName(record)} was given up, because ${why}: ${record.reason}.`,
      );
    };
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
      givenUpJobs: this.#givenUpCount,
      paused: core.isPaused,
      warnings: texts(false),
    };
  }

  #jobs(): HeldRecord[] {
    const open = this.#driver.core.locks
      .open()
      .filter(({ isAhead, state }) => !isAhead && state !== "delayed");
    return [...new Set([...this.running, ...open])];
  }

  #findings(jobs: readonly HeldRecord[], options?: StatusOptions): Finding[] {
    const { core, decodingOutage, legacy, membership, stopping } = this.#driver;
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
    if (legacy.separation.isWithholding(nowMs)) {
      const text =
        "messages that loops left unsettled several times are kept apart, so a batch or pool may not fill; use run() with eachBatch, or save partial batches after a timeout and release the message that fails";
      findings.push({ text, isProblem: false });
    }
    if (core.lacksPriorities) {
      const text = "byPriority needs brokers of release 0.6.0 or later, so the topics take turns";
      findings.push({ text, isProblem: false });
    }
    if (core.isPaused) findings.push({ text: `queue ${groupId} is paused`, isProblem: false });
    if (stopping.aborted && jobs.length > 0) {
      findings.push({
        text: "the queue consumer is stopping, and waits for its running jobs; pass close({ timeoutMs }) to limit the wait, or to give jobs beside a loop more than 30 s; a loop must settle every message that it took, and a job must not await close()",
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

  #alert(what: string): void {
    if (this.#hasAlerted) return;
    this.#hasAlerted = true;
    const { remedy } = QUEUE_REASONS["jobs-given-up"];
    this.#cluster.observer.alert(
      `Queue ${this.#options.groupId} skips failed jobs. ${what} ${remedy}`,
    );
  }

  /** Reports a finding at its second check, because one check may fall into an ordinary election. */
  #report(): void {
    // Only the broker knows of a job that was given up for killing its workers.
    const givenUp = this.#driver.membership.problems.find(
      ({ reason }) => reason === "jobs-given-up",
    );
    if (givenUp !== undefined) this.#alert(givenUp.message);
    const seen = new Map<string, number>();
    for (const { record, text, key = text } of this.#findings(this.#jobs())) {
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
    }
    this.#seen = seen;
  }
}
