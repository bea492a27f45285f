/**
 * Handles one failed delivery of `run`: retries it with backoff, then writes a dead letter or
 * reports it. The delivery stays unacknowledged throughout, so no commit passes the record.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import type { ChangeSignal } from "../change-signal.ts";
import { invalid } from "./arguments.ts";
import { backoffMsOf } from "./backoff.ts";
import { DeserializationError, type RawRecord } from "./core/messages.ts";
import type { PartitionState } from "./core/partition-state.ts";
import type { Delivery } from "./core/unacknowledged.ts";
import { type DeadLetters, errorMessage } from "./dead-letters.ts";
import { rawRecord } from "./decoding.ts";
import { type FailureParts, type Failures, isAssigned, moveTo, type Records } from "./failures.ts";
import type { GroupDriver, Thrown } from "./group/driver.ts";
import type { HandedOn } from "./handed-on.ts";
import type { RequestedCommits } from "./requested-commits.ts";
import type { ResolvedRetry } from "./run-options.ts";
import { type SlowHandlers, untilGivenUp } from "./slow-handlers.ts";
import type { DeadLetterOptions } from "./types.ts";

export interface RetryParts extends FailureParts {
  readonly group: GroupDriver | undefined;
  readonly change: ChangeSignal;
  readonly deadLetters: DeadLetters;
  readonly handedOn: HandedOn;
  readonly slow: SlowHandlers | undefined;
  readonly commits: RequestedCommits | undefined;
  readonly isClosing: () => boolean;
}

/** The last error of a message, and how many attempts it has spent. */
export interface Spent extends Thrown {
  readonly attempts: number;
}

export interface RetryPolicy {
  readonly retry: ResolvedRetry;
  readonly deadLetter: DeadLetterOptions | undefined;
  readonly failures: Failures;
}

/** Records, and how to process them. */
export interface Task extends Records {
  readonly attempt: () => unknown;
  /** For a batch of several messages: a task for each. */
  readonly split?: (() => readonly Task[]) | undefined;
}

/** Where the records go that the retries leave unprocessed. */
export interface Redelivery {
  /** Whether a seek or the loss of the partition has made the records obsolete. */
  hasMoved(): boolean;
  /** Delivers the records from `offset` on again. */
  putBack(offset: number): void;
  /** Hands the records to `onError`. */
  report(records: Records, error: unknown): void;
}

/** Lets other messages run during a backoff. Resolves false if the backoff was interrupted. */
export type Rest = (waitMs: number) => Promise<boolean>;

/** Whether a rebalance or the end of the run forbids another handler call in the partition. */
export function isInterrupted(
  parts: RetryParts,
  state: PartitionState,
  signal: AbortSignal,
): boolean {
  return state.held || signal.aborted || parts.isClosing() || !isAssigned(parts, state);
}

/** Redelivers by moving the partition's position back. */
export function rewinding(
  parts: FailureParts,
  failures: Failures,
  state: PartitionState,
): Redelivery {
  const { seeks } = state;
  return {
    hasMoved: () => state.seeks !== seeks || !isAssigned(parts, state),
    putBack: (offset) => moveTo(parts, state, offset),
    report: (records, error) => failures.report(records, error),
  };
}

export class Retries {
  readonly #parts: RetryParts;
  readonly #policy: RetryPolicy;
  readonly #delivery: Delivery;
  readonly #task: Task;
  readonly #redelivery: Redelivery & { readonly rest: Rest };
  /** The first record that is neither processed nor a dead letter. */
  #offset: number;

  constructor(
    parts: RetryParts,
    policy: RetryPolicy,
    delivery: Delivery,
    task: Task,
    redelivery: Redelivery & { readonly rest: Rest },
  ) {
    this.#parts = parts;
    this.#policy = policy;
    this.#delivery = delivery;
    this.#task = task;
    this.#redelivery = redelivery;
    this.#offset = task.offset;
  }

  /**
   * Returns true if the records are processed or dead letters. Rejects with what the application's
   * callbacks throw, and without `onError` with the last attempt's error.
   */
  async recover(spent: Spent): Promise<boolean> {
    const { cluster, slow } = this.#parts;
    const { offset, state } = this.#task;
    // A seek in the handler has discarded the delivery.
    this.#delivery.state = state;
    slow?.check(this.#delivery, cluster.nowMs());
    try {
      return await this.#settle(this.#task, spent);
    } catch (thrown) {
      this.#putBack();
      throw thrown;
    } finally {
      state.retrying.delete(offset);
    }
  }

  /** Returns true if the records are processed or dead letters. Otherwise they come again. */
  async #settle(task: Task, spent: Spent | undefined): Promise<boolean> {
    const { deadLetter, failures, retry } = this.#policy;
    let failure: Thrown | undefined = spent ?? (await this.#attempt(task, 1));
    let attempts = spent?.attempts ?? 1;
    for (;;) {
      // The attempt has cost the partition. Its count applies when the records are delivered again.
      if (this.#delivery.isOverdue && this.#redelivery.hasMoved()) return false;
      if (failure === undefined || attempts >= retry.attempts) break;
      if (!this.#mayRetry(failure.error)) break;
      if (retry.attempts === Number.POSITIVE_INFINITY)
        failures.onRetry(task, attempts, failure.error);
      let isDue = await this.#backOff(attempts, failure.error);
      // Another key may have paused the partition since the backoff ended.
      while (isDue && task.state.paused) isDue = await this.#redelivery.rest(0);
      if (!isDue || this.#isInterrupted()) return this.#putBack();
      failure = await this.#attempt(task, ++attempts);
    }
    if (failure === undefined) return true;
    if (deadLetter === undefined) {
      this.#report(task, failure.error);
      return false;
    }
    // The shutdown itself may have made the handler fail.
    if (this.#isStopping() || this.#redelivery.hasMoved()) return this.#putBack();
    if (task.split === undefined) return this.#deadLetter(task, deadLetter, failure, attempts);
    const { pace } = this.#parts.cluster;
    for (const part of task.split()) {
      this.#offset = part.offset;
      if (pace.isSpent()) await pace.next();
      if (this.#isInterrupted()) return this.#putBack();
      this.#narrowTo(part);
      if (!(await this.#settle(part, this.#parts.slow?.spentOn(this.#delivery)))) return false;
    }
    return true;
  }

  /** The messages before `part` may be committed, and only `part` can be overdue. */
  #narrowTo({ end, offset }: Task): void {
    const delivery = this.#delivery;
    if (offset > delivery.from) delivery.epochBefore = NONE;
    delivery.from = offset;
    delivery.end = end;
    delivery.begin(this.#parts.cluster.nowMs());
  }

  /** After `resume`, or in the next run, the records have all their attempts again. */
  #report(task: Task, error: unknown): void {
    this.#parts.slow?.settle(this.#delivery);
    if (!this.#policy.failures.hasOnError) throw error;
    this.#redelivery.report(task, error);
  }

  #mayRetry(error: unknown): boolean {
    // A synchronous deserializer fails on the same bytes again.
    if (error instanceof DeserializationError && !error.isAsync) return false;
    return this.#policy.retry.retryIf(error);
  }

  async #attempt(task: Task, attempt: number): Promise<Thrown | undefined> {
    const { cluster, slow } = this.#parts;
    const delivery = this.#delivery;
    delivery.attempt = attempt;
    this.#keepAlive();
    let failure: Thrown | undefined;
    try {
      await untilGivenUp(delivery, task.attempt);
    } catch (error) {
      failure = { error };
    }
    if (slow?.check(delivery, cluster.nowMs()) === false && failure === undefined) {
      slow.settle(delivery);
    }
    return failure;
  }

  async #deadLetter(
    task: Task,
    options: DeadLetterOptions,
    { error }: Thrown,
    attempts: number,
  ): Promise<boolean> {
    const { deadLetters, driver } = this.#parts;
    const raw = rawRecord(this.#delivery.sources, task.offset);
    const topic = typeof options.topic === "string" ? options.topic : options.topic(raw.topic);
    this.#keepAlive();
    try {
      if (driver.core.topics().includes(topic)) {
        throw invalid("deadLetter.topic", topic, "a topic that this consumer does not read");
      }
      await deadLetters.send(topic, raw, error, attempts);
    } catch (thrown) {
      if (this.#redelivery.hasMoved()) return this.#putBack();
      this.#report(task, notWritten(raw, topic, thrown, error));
      return false;
    }
    this.#parts.slow?.settle(this.#delivery);
    const place = { topic: raw.topic, partition: raw.partition, offset: raw.offset };
    this.#parts.cluster.observer.emit("error", { operation: "dead-letter", error, ...place });
    this.#policy.failures.watch(options.onSent?.({ topic, raw, error, attempts }));
    return true;
  }

  #backOff(attempts: number, error: unknown): Promise<boolean> {
    const { random } = this.#parts.cluster.environment;
    const waitMs = backoffMsOf(this.#policy.retry, { attempts, error }, random);
    this.#keepAlive();
    return this.#redelivery.rest(waitMs);
  }

  /**
   * Restarts `maxPollIntervalMs`. Otherwise long retries would make the consumer leave its group
   * and start over, and the record would never reach the dead-letter topic.
   */
  #keepAlive(): void {
    const { cluster, group } = this.#parts;
    this.#delivery.begin(cluster.nowMs());
    group?.pulled();
    group?.touch();
  }

  #isInterrupted(): boolean {
    const { signal } = this.#policy.failures;
    return (
      this.#task.state.paused ||
      isInterrupted(this.#parts, this.#task.state, signal) ||
      this.#redelivery.hasMoved()
    );
  }

  #isStopping(): boolean {
    return this.#parts.isClosing() || this.#policy.failures.signal.aborted;
  }

  #putBack(): false {
    if (!this.#redelivery.hasMoved()) this.#redelivery.putBack(this.#offset);
    return false;
  }
}

function notWritten(raw: RawRecord, topic: string, thrown: unknown, cause: unknown): OttlaError {
  const { code, message } = toOttlaError(thrown);
  const place = `${raw.topic}-${raw.partition} at offset ${raw.offset}`;
  const problem = `the dead letter was not written to ${topic}: ${message}`;
  const text = `${place}: ${problem}. The record failed with: ${errorMessage(cause)}`;
  return new OttlaError(code, text, { cause });
}
