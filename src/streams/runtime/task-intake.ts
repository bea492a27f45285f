/** One transaction of an instance: batches of its tasks, then their changelog records and offsets. */

import type { CommitOffsetMessage } from "../../client/cluster/messages.ts";
import type { PartitionState } from "../../client/consumer/core/partition-state.ts";
import { deadLetterOf } from "../../client/consumer/dead-letters.ts";
import type { Intake, Output } from "../../client/consumer/transaction-loop.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { Timer } from "../../ports/clock.ts";
import { OversizedBatch } from "../core/batch-size.ts";
import type { BatchResult, OutputRecord } from "../plan.ts";
import { explain, recordName } from "../processor/failures.ts";
import type { BatchSends } from "./batch-sends.ts";
import { isTooLargeFor } from "./record-limits.ts";
import { DROP_COUNTS, noCounts, type RecordCounts } from "./status.ts";
import type { Task, TaskParts } from "./task.ts";
import type { Tasks } from "./tasks.ts";

/** A transaction commits early when its changed rows take this much memory. */
const CHANGED_BYTES = 8 * 1024 * 1024;
/** The share of the transaction's timeout for its batches. The rest is for the commit. */
const DEADLINE_SHARE = 0.8;
const REPEATING = "repeating a transaction in smaller batches";

export class TaskIntake implements Intake<Task> {
  readonly #parts: TaskParts;
  readonly #tasks: Tasks;
  readonly #totals: RecordCounts;
  readonly #end: AbortSignal;
  readonly #counts = noCounts();
  readonly #included = new Set<Task>();
  readonly #deadline = new AbortController();
  readonly #sends: BatchSends;
  #timer: Timer | undefined;
  #startMs: number | undefined;
  #processingMs = 0;
  #hasAbandoned = false;
  #mayKeep = false;

  constructor(
    parts: TaskParts,
    tasks: Tasks,
    totals: RecordCounts,
    end: AbortSignal,
    sends: BatchSends,
  ) {
    this.#sends = sends;
    this.#parts = parts;
    this.#tasks = tasks;
    this.#totals = totals;
    this.#end = end;
  }

  async next(): Promise<Task | undefined> {
    if (
      this.#included.size > 0 &&
      this.#tasks.all().some(({ batchSize }) => batchSize.needsWholeTransaction)
    )
      return undefined;
    if ([...this.#included].some(({ batchSize }) => batchSize.isSpent)) return undefined;
    const room = this.#sends.room();
    if (room !== undefined) await room;
    const bytes = [...this.#included].reduce((sum, task) => sum + task.changedBytes, 0);
    if (bytes >= CHANGED_BYTES) return undefined;
    const task = await this.#tasks.next(this.#end, this.#included.size > 0);
    if (task !== undefined || this.#included.size === 0) return task;
    // A watermark needs a turn of every task. With many tasks, that would take many commits.
    const { maxCommitIntervalMs, transactionTimeoutMs } = this.#parts.settings;
    const hasTime = this.#elapsedMs() < Math.min(maxCommitIntervalMs, transactionTimeoutMs / 4);
    return hasTime ? await this.#tasks.linkedBesides(this.#included) : undefined;
  }

  async handle(task: Task, output: Output): Promise<void> {
    const { clock, timers } = this.#parts.clients.environment;
    const limitMs = output.timeoutMs * DEADLINE_SHARE;
    const { signal } = this.#deadline;
    this.#startMs ??= clock.monotonicMs();
    this.#timer ??= timers.after(limitMs, () => this.#deadline.abort());
    this.#included.add(task);
    try {
      const beganMs = clock.monotonicMs();
      const result = await task.process(signal);
      this.#processingMs += clock.monotonicMs() - beganMs;
      // The timer cannot fire during a synchronous call.
      if (this.#elapsedMs() >= limitMs) this.#deadline.abort();
      signal.throwIfAborted();
      if (result?.drops.length && !this.#mayKeep) await this.#prepareKeeping(output);
      if (result !== undefined) this.#send(result, output);
    } catch (cause) {
      if (signal.aborted) this.#abandon(task, output, `did not finish within ${limitMs} ms`);
      else if (cause instanceof OversizedBatch) this.#abandon(task, output, "took too much memory");
      else abortIfStopped(task, output, cause);
    }
  }

  async beforeCommit(output: Output): Promise<void> {
    const tasks = [...this.#included];
    await Promise.all(tasks.map((task) => task.storing));
    const sent = tasks.map((task) =>
      task.sendChanges(output).catch((cause: unknown) => abortIfStopped(task, output, cause)),
    );
    this.#sends.flush();
    // Every send must have ended before a task can restart.
    const results = await Promise.allSettled(sent);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  partitions(): PartitionState[] {
    return [...this.#included].flatMap(({ inputs }) => inputs);
  }

  commits(): CommitOffsetMessage[] {
    return [...this.#included].flatMap((task) => task.commits);
  }

  onCommitted(): void {
    this.#parts.limits.forgetOld();
    this.#parts.onProgress();
    for (const task of this.#included) {
      task.batchSize.committed(this.#elapsedMs() - this.#processingMs);
      task.onCommitted();
    }
    this.#tasks.shareTime();
    for (const name of Object.keys(this.#counts) as (keyof RecordCounts)[]) {
      this.#totals[name] += this.#counts[name];
    }
  }

  onFailed(): void {
    this.#deadline.abort();
    const { clients, settings } = this.#parts;
    const hasExpired = !this.#hasAbandoned && this.#elapsedMs() >= settings.transactionTimeoutMs;
    for (const task of this.#included) {
      if (hasExpired) {
        const reason = `the results up to ${task.describeBatch()}, were not committed within the transactionTimeoutMs of ${settings.transactionTimeoutMs}`;
        clients.warn({ task: task.name, reason }, REPEATING);
        task.batchSize.expired();
      }
      task.batchSize.aborted();
      task.start();
    }
  }

  close(): undefined {
    this.#timer?.cancel();
  }

  #elapsedMs(): number {
    const nowMs = this.#parts.clients.environment.clock.monotonicMs();
    return nowMs - (this.#startMs ?? nowMs);
  }

  /** Aborts the transaction, or stops the application if no smaller batch is left to try. */
  #abandon(task: Task, output: Output, problem: string): void {
    const reason = `a batch of ${task.name} ${problem}: it worked on ${task.describeBatch()}`;
    this.#hasAbandoned = true;
    task.batchSize.abandoned();
    if (task.batchSize.isStuck) {
      throw new OttlaError(
        "REQUEST_TIMED_OUT",
        `${reason}; make that step faster, or raise transactionTimeoutMs`,
      );
    }
    this.#parts.clients.warn({ task: task.name, reason }, REPEATING);
    output.fail(new OttlaError("REQUEST_TIMED_OUT", reason));
  }

  /** An outage only aborts the transaction. */
  async #prepareKeeping(output: Output): Promise<void> {
    try {
      await this.#parts.keeper.prepare(this.#deadline.signal);
      this.#mayKeep = true;
    } catch (cause) {
      const { message, retriable } = toOttlaError(cause);
      if (!retriable && !this.#deadline.signal.aborted) throw cause;
      this.#parts.clients.warn({ err: cause }, "retrying after an error");
      output.fail(new OttlaError("TRANSACTION_ABORTABLE", message, { cause }));
    }
  }

  /** The commit waits for the sends, and the transaction reports their failures. */
  #send({ drops, failures, outOfOrder, outputs, processed }: BatchResult, output: Output): void {
    const { applicationId: group, deadLetterTopic } = this.#parts.settings;
    const byTopic = new Map<string, OutputRecord[]>();
    for (const record of outputs) {
      const records = byTopic.get(record.topic);
      if (records === undefined) byTopic.set(record.topic, [record]);
      else records.push(record);
    }
    const sends: Promise<unknown>[] = [];
    for (const [topic, records] of byTopic) sends.push(output.sendBatch(topic, records));
    for (const { error, record } of failures) {
      const letter = deadLetterOf(deadLetterTopic as string, record, { group, error, attempts: 1 });
      sends.push(
        output.send(letter).catch((cause: unknown) => {
          if (!isTooLargeFor(letter.topic, cause)) return;
          this.#parts.fail(explain(`cannot write the dead letter of ${recordName(record)}`, cause));
        }),
      );
    }
    for (const warning of outOfOrder) {
      this.#counts.outOfOrder += warning.count;
      this.#parts.warnings.onOutOfOrder(warning);
    }
    if (drops.length > 0) sends.push(this.#parts.keeper.send(drops, output));
    for (const drop of drops) {
      this.#counts[DROP_COUNTS[drop.reason]]++;
      this.#parts.warnings.onKept(drop, group);
    }
    this.#sends.add(sends);
    this.#counts.processed += processed;
    this.#counts.deadLetters += failures.length;
  }
}

/** A lost task or a storage error aborts the transaction. Other errors stop the application. */
function abortIfStopped(task: Task, output: Output, cause: unknown): void {
  if (task.isRunning) throw cause;
  const message = `the task of ${task.name} was lost, or its local state failed`;
  output.fail(new OttlaError("TRANSACTION_ABORTABLE", message, { cause }));
}
