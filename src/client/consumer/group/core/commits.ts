/**
 * A consumer's commits. One request is in flight at a time, and commits made meanwhile share the
 * next. A retry of an older commit can therefore never overtake a newer one.
 */
import { type ErrorCode, OttlaError } from "../../../../core/model/errors.ts";
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
} from "../../../../core/model/ids.ts";
import { LIMITS } from "../../../../core/model/limits.ts";
import { type RetryLimits, retryDelayMs } from "../../../cluster/core/retry-delay.ts";
import { errorFrom } from "../../../errors.ts";
import type { CommitIdentity } from "./member.ts";
import type { SessionCalls, Settlement } from "./session-calls.ts";

export interface OffsetToCommit {
  readonly topic: string;
  readonly partition: PartitionIndex;
  /** The next offset to process. */
  readonly offset: Offset;
  /** Leader epoch of the last processed record; -1 if unknown. */
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
  /** Id of the topic that the offset refers to; empty if unknown. */
  readonly topicId: string;
}

export interface GroupCommitsOptions {
  readonly groupId: string;
  readonly groupInstanceId: string | null;
  readonly requestTimeoutMs: number;
  readonly retry: RetryLimits;
}

/** The part of the membership that commits depend on. */
export interface CommitGate {
  identity(): CommitIdentity;
  owns(topic: string, partition: PartitionIndex): boolean;
  onPassed(
    error: OttlaError,
    sent: { readonly memberId: string; readonly generationId: number },
    nowMs: number,
  ): void;
}

interface Job {
  readonly offsets: readonly OffsetToCommit[];
  readonly deadlineMs: number;
  readonly settled: (error: OttlaError | undefined) => void;
  /** When the coordinator first reported one of the job's topics as unknown. */
  unknownSinceMs?: number;
}

/**
 * The member's generation has ended or not begun. Offsets of partitions that it keeps are retried
 * in the next.
 */
const PASSED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNKNOWN_MEMBER_ID",
  "ILLEGAL_GENERATION",
  "STALE_MEMBER_EPOCH",
  "FENCED_MEMBER_EPOCH",
  "REBALANCE_IN_PROGRESS",
]);
const REFUSALS: ReadonlySet<ErrorCode> = new Set<ErrorCode>(["REBALANCE_IN_PROGRESS"]);
/** These errors may only mean that the coordinator's metadata is stale. */
const UNKNOWN_TOPIC_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
]);
/** How long to retry such errors. It is short because a rebalance may be waiting for the commit. */
const UNKNOWN_TOPIC_MS = 1_000;

export class GroupCommits {
  readonly #options: GroupCommitsOptions;
  readonly #calls: SessionCalls;
  readonly #gate: CommitGate;
  #waiting: Job[] = [];
  #inFlight: readonly Job[] = [];
  /** In-flight jobs that must not be retried in a later generation, with the error to report. */
  #last = new Map<Job, OttlaError>();
  #retryAtMs = 0;
  #failingSinceMs: number | undefined;

  constructor(options: GroupCommitsOptions, calls: SessionCalls, gate: CommitGate) {
    this.#options = options;
    this.#calls = calls;
    this.#gate = gate;
  }

  /** At most `LIMITS.offsetsPerRequestCount` offsets, each partition once. */
  commit(job: Job): void {
    this.#waiting.push(job);
  }

  /**
   * Called when the owned partitions change. A revoked partition is committed in this generation or
   * not at all. If it is assigned again, the member starts at the group's offset, which a late
   * commit must not change.
   */
  onOwned(): void {
    for (const job of this.#inFlight) {
      const refusal = refusalOf(this.#foreignOf(job));
      if (refusal !== undefined) this.#last.set(job, refusal);
    }
    this.#refuse((job) => refusalOf(this.#foreignOf(job)));
  }

  /** Fails the jobs that are not in flight. */
  failAll(error: OttlaError): void {
    for (const { settled } of this.#waiting.splice(0)) settled(error);
  }

  /** Sends waiting commits, and returns when to drain again. */
  drain(nowMs: number): number {
    if (this.#inFlight.length > 0 || this.#waiting.length === 0) return Number.POSITIVE_INFINITY;
    const gone = this.#gate.identity() === "none";
    this.#refuse((job) => {
      const foreign = this.#foreignOf(job) ?? (gone ? job.offsets[0] : undefined);
      return refusalOf(foreign) ?? (job.deadlineMs <= nowMs ? timedOut() : undefined);
    });
    if (this.#waiting.length === 0) return Number.POSITIVE_INFINITY;
    const identity = this.#gate.identity();
    if (typeof identity === "string") {
      return Math.min(...this.#waiting.map(({ deadlineMs }) => deadlineMs));
    }
    if (this.#retryAtMs > nowMs) return this.#retryAtMs;
    this.#send(identity, nowMs);
    return Number.POSITIVE_INFINITY;
  }

  /** Fails the waiting jobs for which `why` returns an error. */
  #refuse(why: (job: Job) => OttlaError | undefined): void {
    const kept: Job[] = [];
    const refused: (readonly [Job, OttlaError])[] = [];
    for (const job of this.#waiting) {
      const error = why(job);
      if (error === undefined) kept.push(job);
      else refused.push([job, error]);
    }
    this.#waiting = kept;
    for (const [job, error] of refused) job.settled(error);
  }

  #foreignOf({ offsets }: Job): OffsetToCommit | undefined {
    return offsets.find(({ partition, topic }) => !this.#gate.owns(topic, partition));
  }

  #send(identity: Exclude<CommitIdentity, string>, nowMs: number): void {
    const { jobs, offsets } = nextRequest(this.#waiting);
    const deadlineMs = jobs.reduce((latest, job) => Math.max(latest, job.deadlineMs), nowMs);
    this.#waiting = this.#waiting.slice(jobs.length);
    this.#inFlight = jobs;
    const { groupId, groupInstanceId, requestTimeoutMs: patienceMs } = this.#options;
    const commit = {
      groupId,
      ...identity,
      groupInstanceId: groupInstanceId ?? "",
      offsets,
    };
    const settled = (settlement: Settlement) => this.#onSettled(settlement, jobs, identity);
    this.#calls.send({ commit }, { deadlineMs, patienceMs, refusals: REFUSALS, settled });
  }

  #onSettled(
    { answer, error, nowMs }: Settlement,
    jobs: readonly Job[],
    sent: Exclude<CommitIdentity, string>,
  ): void {
    this.#inFlight = [];
    const last = this.#last;
    this.#last = new Map();
    if (error !== undefined && PASSED.has(error.code) && sent.generationId !== NONE) {
      this.#waiting = [...jobs.filter((job) => !last.has(job)), ...this.#waiting];
      this.#retryLater(nowMs);
      if (error.code !== "REBALANCE_IN_PROGRESS") this.#gate.onPassed(error, sent, nowMs);
      for (const [job, refusal] of last) job.settled(refusal);
      return;
    }
    const refused = new Map<string, OttlaError>();
    for (const result of answer?.commit?.partitions ?? []) {
      if (result.error === null) continue;
      refused.set(keyOf(result), errorFrom(result.error, `${result.topic}-${result.partition}: `));
    }
    const again: Job[] = [];
    const done: (readonly [Job, OttlaError | undefined])[] = [];
    for (const job of jobs) {
      const errors =
        refused.size === 0 ? [] : job.offsets.flatMap((each) => refused.get(keyOf(each)) ?? []);
      const isUnknownTopic =
        errors.length > 0 && errors.every(({ code }) => UNKNOWN_TOPIC_ERRORS.has(code));
      if (isUnknownTopic) job.unknownSinceMs ??= nowMs;
      const mayBeStale = isUnknownTopic && nowMs - (job.unknownSinceMs ?? nowMs) < UNKNOWN_TOPIC_MS;
      if (mayBeStale && !last.has(job)) {
        // Retry only the rejected offsets. A later job in the same request may have advanced the
        // others.
        const offsets = job.offsets.filter((each) => refused.has(keyOf(each)));
        again.push({ ...job, offsets });
      } else done.push([job, error ?? errors[0]]);
    }
    this.#waiting = [...again, ...this.#waiting];
    if (again.length > 0) this.#retryLater(nowMs);
    else this.#failingSinceMs = undefined;
    for (const [job, refusal] of done) job.settled(refusal);
  }

  #retryLater(nowMs: number): void {
    this.#failingSinceMs ??= nowMs;
    this.#retryAtMs = nowMs + retryDelayMs(nowMs - this.#failingSinceMs, this.#options.retry);
  }
}

/** The first jobs that fit one request, with the latest offset of each partition. */
function nextRequest(waiting: readonly Job[]): {
  readonly jobs: readonly Job[];
  readonly offsets: readonly OffsetToCommit[];
} {
  if (waiting.length === 1) return { jobs: waiting, offsets: (waiting[0] as Job).offsets };
  const jobs: Job[] = [];
  const offsets = new Map<string, OffsetToCommit>();
  for (const job of waiting) {
    if (jobs.length > 0 && offsets.size + job.offsets.length > LIMITS.offsetsPerRequestCount) break;
    jobs.push(job);
    for (const each of job.offsets) offsets.set(keyOf(each), each);
  }
  return { jobs, offsets: [...offsets.values()] };
}

function keyOf({
  partition,
  topic,
}: {
  readonly topic: string;
  readonly partition: number;
}): string {
  return `${topic}/${partition}`;
}

function refusalOf(foreign: OffsetToCommit | undefined): OttlaError | undefined {
  return foreign === undefined ? undefined : notOwned(foreign);
}

function notOwned(offset: OffsetToCommit | undefined): OttlaError {
  const what = offset === undefined ? "nothing" : `${offset.topic}-${offset.partition}`;
  const message = `${what} is not assigned to this consumer, so its offset was not committed`;
  return new OttlaError("ILLEGAL_GENERATION", message, { field: "partition" });
}

function timedOut(): OttlaError {
  const message = "the group's rebalance did not end in time: the offsets were not committed";
  return new OttlaError("REQUEST_TIMED_OUT", message);
}
