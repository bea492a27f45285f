/**
 * Handles one failed delivery of `run`: retries it with backoff, then writes a dead letter or
 * reports it. The delivery stays unacknowledged throughout, so no commit passes the record.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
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
import type { ResolvedRetry } from "./run-options.ts";
import type { DeadLetterOptions } from "./types.ts";

export interface RetryParts extends FailureParts {
  readonly group: GroupDriver | undefined;
  readonly change: ChangeSignal;
  readonly deadLetters: DeadLetters;
  readonly isClosing: () => boolean;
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
   * `error` is the first attempt's. Returns true if the records are processed or dead letters.
   * Rejects with what the application's callbacks throw.
   */
  async recover(error: unknown): Promise<boolean> {
    // A `commit()` may have acknowledged the delivery while its handler ran.
    this.#delivery.state = this.#task.state;
    try {
      return await this.#settle(this.#task, { error });
    } catch (thrown) {
      this.#putBack();
      throw thrown;
    }
  }

  /** Returns true if the records are processed or dead letters. Otherwise they come again. */
  async #settle(task: Task, first: Thrown | undefined): Promise<boolean> {
    const { deadLetter, retry } = this.#policy;
    let failure = first;
    let attempts = 1;
    while (failure !== undefined && attempts < retry.attempts && this.#mayRetry(failure.error)) {
      let isDue = await this.#backOff(attempts, failure.error);
      // Another key may have paused the partition since the backoff ended.
      while (isDue && task.state.paused) isDue = await this.#redelivery.rest(0);
      if (!isDue || this.#isInterrupted()) return this.#putBack();
      failure = await this.#attempt(task);
      attempts++;
    }
    if (failure === undefined) return true;
    if (deadLetter === undefined) {
      this.#redelivery.report(task, failure.error);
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
      if (!(await this.#settle(part, await this.#attempt(part)))) return false;
    }
    return true;
  }

  #mayRetry(error: unknown): boolean {
    // A synchronous deserializer fails on the same bytes again.
    if (error instanceof DeserializationError && !error.isAsync) return false;
    return this.#policy.retry.retryIf(error);
  }

  async #attempt(task: Task): Promise<Thrown | undefined> {
    this.#keepAlive();
    try {
      await task.attempt();
      return undefined;
    } catch (error) {
      return { error };
    }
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
      this.#redelivery.report(task, notWritten(raw, topic, thrown, error));
      return false;
    }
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
    this.#delivery.sinceMs = cluster.nowMs();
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
