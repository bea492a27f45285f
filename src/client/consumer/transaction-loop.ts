/**
 * The exactly-once loop of `Consumer.transform` and `ottla/streams`. Each transaction holds the
 * output of some input and the offsets after it. The loop ends a transaction before a revocation,
 * fences it with the group's generation, and continues after an abort that the data did not cause.
 */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { abortable } from "../abort.ts";
import type { ChangeSignal } from "../change-signal.ts";
import { RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import type { CommitOffsetMessage } from "../cluster/messages.ts";
import { isTransient } from "../producer/core/transaction-core.ts";
import type { Producer } from "../producer/producer.ts";
import type { OpenTransaction } from "../producer/transaction/open-transaction.ts";
import type { PartitionState } from "./core/partition-state.ts";
import { mayRepeat } from "./core/transform-inputs.ts";
import { type FailureParts, isAssigned } from "./failures.ts";
import type { GroupDriver } from "./group/driver.ts";

export interface LoopParts extends FailureParts {
  readonly group: GroupDriver;
  readonly change: ChangeSignal;
}

export type Output = OpenTransaction<unknown, unknown>;

/** The work of one transaction. */
export interface Intake<Item> {
  /** Waits for an item. Returns undefined when the transaction takes no more. */
  next(): Promise<Item | undefined>;
  /** The loop awaits any result but undefined. */
  handle(item: Item, output: Output): unknown;
  /** Called when the last item's handler has ended, also by a throw. */
  onHandled?(): void;
  /** Called after the last item, unless the transaction has failed. It may still send. */
  beforeCommit?(output: Output): Promise<void>;
  /** The partitions that the member must still own. */
  partitions(): readonly PartitionState[];
  commits(): readonly CommitOffsetMessage[];
  onCommitted(): void;
  /** The transaction has aborted, or its outcome is unknown. */
  onFailed(isInDoubt: boolean): void;
  close?(): Promise<unknown> | undefined;
}

export interface LoopOptions<Item> {
  readonly producer: Pick<Producer<unknown, unknown>, "initTransactions" | "transaction">;
  /** Called once for each transaction. */
  commitIntervalMs(): number;
  /** Commits the open transaction and ends the loop. */
  readonly stop: AbortSignal;
  /** Runs before each transaction, once the previous one has ended. Transient errors are retried. */
  prepare?(): Promise<void> | undefined;
  /** `end` aborts when the transaction is due to commit. */
  open(end: AbortSignal): Intake<Item>;
}

export class TransactionLoop<Item> {
  readonly #parts: LoopParts;
  readonly #options: LoopOptions<Item>;
  /** What `Intake.next` threw. The items before it are still committed. */
  #thrown: { readonly error: unknown } | undefined;

  constructor(parts: LoopParts, options: LoopOptions<Item>) {
    this.#parts = parts;
    this.#options = options;
  }

  async run(): Promise<void> {
    const { cluster, group } = this.#parts;
    await group.offsets.stopAutoCommit();
    let failingSinceMs: number | undefined;
    while (await this.#prepare()) {
      if (await this.#transact()) {
        failingSinceMs = undefined;
        continue;
      }
      failingSinceMs ??= cluster.nowMs();
      await this.#backOff(failingSinceMs);
    }
  }

  /** Waits until the producer is ready and no commit is in doubt. Returns false on a stop. */
  async #prepare(): Promise<boolean> {
    const { cluster } = this.#parts;
    const { prepare, producer, stop } = this.#options;
    const sinceMs = cluster.nowMs();
    while (!stop.aborted) {
      try {
        await abortable(producer.initTransactions(), stop);
        const preparing = prepare?.();
        if (preparing !== undefined) await abortable(preparing, stop);
        return true;
      } catch (thrown) {
        if (stop.aborted) break;
        const { wasReached } = cluster;
        if (!isTransient(toOttlaError(thrown)) || !wasReached) throw thrown;
        await this.#backOff(sinceMs);
      }
    }
    return false;
  }

  async #backOff(sinceMs: number): Promise<void> {
    const { cluster } = this.#parts;
    const waitMs = retryDelayMs(cluster.nowMs() - sinceMs, RETRY_LIMITS);
    await cluster.environment.timers.sleep(waitMs, this.#options.stop).catch(() => undefined);
  }

  /** Runs one transaction. Returns false if it failed and its input is to be read again. */
  async #transact(): Promise<boolean> {
    const { open, stop } = this.#options;
    const end = new AbortController();
    const intake = open(end.signal);
    const forget = onAbort(stop, () => end.abort());
    if (stop.aborted) end.abort();
    const unblock = this.#parts.group.rebalance.blockRevocation(() => end.abort());
    try {
      // An idle consumer holds no transaction open.
      const first = await intake.next().catch((thrown) => this.#onIntakeError(thrown, end));
      const isDone = first === undefined || (await this.#commit(intake, end, first));
      if (this.#thrown !== undefined) throw this.#thrown.error;
      return isDone;
    } finally {
      forget();
      await intake.close?.();
      unblock();
    }
  }

  #onIntakeError(thrown: unknown, end: AbortController): undefined {
    const isEnd = end.signal.aborted && thrown instanceof OttlaError && thrown.code === "ABORTED";
    if (!isEnd) this.#thrown = { error: thrown };
    return undefined;
  }

  async #commit(intake: Intake<Item>, end: AbortController, first: Item): Promise<boolean> {
    let hasHandlerThrown = false;
    try {
      await this.#options.producer.transaction(async (transaction) => {
        const output = transaction as Output;
        await this.#process(intake, end, first, output).catch((error: unknown) => {
          hasHandlerThrown = output.failure === undefined;
          throw error;
        });
        await this.#addOffsets(intake, output);
      });
    } catch (error) {
      const isPassing = !hasHandlerThrown && mayRepeat(error);
      intake.onFailed(isPassing && toOttlaError(error).code === "TRANSACTION_OUTCOME_UNKNOWN");
      if (isPassing) return false;
      throw error;
    }
    intake.onCommitted();
    return true;
  }

  async #process(
    intake: Intake<Item>,
    end: AbortController,
    first: Item,
    output: Output,
  ): Promise<void> {
    const { cluster } = this.#parts;
    // With an interval above the timeout, every transaction would abort and be repeated.
    const intervalMs = Math.min(this.#options.commitIntervalMs(), output.timeoutMs / 2);
    const dueMs = cluster.nowMs() + intervalMs;
    const timer = cluster.environment.timers.after(intervalMs, () => end.abort());
    try {
      for (let item: Item | undefined = first; item !== undefined;) {
        const result = intake.handle(item, output);
        if (result !== undefined) await result;
        // The timer cannot fire while buffered messages are handled without any I/O.
        if (cluster.nowMs() >= dueMs) end.abort();
        // A transaction that has failed takes no more input.
        if (output.failure !== undefined) return;
        try {
          item = await intake.next();
        } catch (thrown) {
          item = this.#onIntakeError(thrown, end);
        }
      }
    } finally {
      timer.cancel();
      intake.onHandled?.();
    }
    if (output.failure === undefined) await intake.beforeCommit?.(output);
  }

  /** Fails the transaction if another member may have read its input too (KIP-447). */
  async #addOffsets(intake: Intake<Item>, output: Output): Promise<void> {
    const { change, group } = this.#parts;
    let member = group.transactionGroup();
    while (member === "wait") {
      await change.next;
      member = group.transactionGroup();
    }
    const isLost = intake
      .partitions()
      .some((state) => !isAssigned(this.#parts, state) || !group.core.owns(state));
    if (member === "none" || isLost) {
      const message = "the consumer lost partitions that the transaction had read from";
      output.fail(new OttlaError("ILLEGAL_GENERATION", message));
    } else output.addOffsets(intake.commits(), member);
  }
}
