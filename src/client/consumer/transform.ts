/**
 * `Consumer.transform`: consume, transform and produce exactly once. Each transaction holds the
 * output of some messages and the offsets after them. If it aborts, the consumer rewinds.
 */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { abortable, onAbort } from "../abort.ts";
import type { ChangeSignal } from "../change-signal.ts";
import { RETRY_LIMITS } from "../cluster/cluster-client.ts";
import { retryDelayMs } from "../cluster/core/retry-delay.ts";
import { isTransient } from "../producer/core/transaction-core.ts";
import type { Producer } from "../producer/producer.ts";
import type { OpenTransaction } from "../producer/transaction/open-transaction.ts";
import { invalid } from "./arguments.ts";
import type { Message } from "./core/messages.ts";
import { mayRepeat, TransformInputs } from "./core/transform-inputs.ts";
import type { Delivery } from "./core/unacknowledged.ts";
import { type FailureParts, isAssigned, moveTo } from "./failures.ts";
import type { GroupDriver } from "./group/driver.ts";
import type { Item, Iterators } from "./iterators.ts";
import type { MessageBatch } from "./message-reader.ts";
import {
  type ResolvedTransformOptions,
  type TransformOptions,
  transformOptions,
} from "./transform-options.ts";

export interface TransformParts<Key, Value> extends FailureParts {
  readonly group: GroupDriver;
  readonly iterators: Iterators<Key, Value>;
  readonly change: ChangeSignal;
  /** Aborts when the consumer begins to close. */
  readonly closing: AbortSignal;
}

type Output = OpenTransaction<unknown, unknown>;
type AnyProducer = Producer<unknown, unknown>;

/** One call of `transform`. */
interface Transform<Key, Value> extends ResolvedTransformOptions {
  readonly producer: AnyProducer;
  readonly handler: (item: Item<Key, Value>, output: Output) => unknown;
  readonly stop: AbortSignal;
}

/** The messages for one transaction. They end when `end` aborts. */
interface Intake<Key, Value> {
  readonly items: AsyncIterableIterator<Item<Key, Value>>;
  readonly delivery: Delivery;
  readonly end: AbortController;
  readonly inputs: TransformInputs;
  /** What the iteration threw. The messages before it are still committed. */
  thrown?: { readonly error: unknown };
}

export class Transformer<Key, Value> {
  readonly #parts: TransformParts<Key, Value>;
  /** The input of a commit whose outcome is unknown. Reading cannot continue until it is known. */
  #inDoubt: TransformInputs | undefined;
  #isRunning = false;

  constructor(parts: TransformParts<Key, Value>) {
    this.#parts = parts;
  }

  async run<OutKey, OutValue>(
    options: TransformOptions<Key, Value, OutKey, OutValue>,
  ): Promise<void> {
    const resolved = transformOptions(options);
    if (this.#isRunning) throw invalid("transform", "already running", "one call at a time");
    const stop = new AbortController();
    const signals = [this.#parts.closing, ...(options.signal ? [options.signal] : [])];
    const listeners = signals.map((signal) => onAbort(signal, () => stop.abort()));
    if (signals.some(({ aborted }) => aborted)) stop.abort();
    this.#isRunning = true;
    try {
      const producer = options.producer as AnyProducer;
      await this.#loop({
        ...resolved,
        producer,
        handler: this.#handler(options),
        stop: stop.signal,
      });
    } finally {
      this.#isRunning = false;
      for (const forget of listeners) forget();
    }
  }

  #handler<OutKey, OutValue>(
    options: TransformOptions<Key, Value, OutKey, OutValue>,
  ): Transform<Key, Value>["handler"] {
    const { tracing } = this.#parts.cluster.observer;
    const given = (options.eachMessage ?? options.eachBatch) as Transform<Key, Value>["handler"];
    const plain = (item: Item<Key, Value>, output: Output): unknown => {
      const result = given(item, output);
      // Awaiting the result of `(message, tx) => tx.send(...)` would cost a round trip per message.
      return result === output.lastSend ? undefined : result;
    };
    if (tracing === undefined) return plain;
    return options.eachMessage === undefined
      ? (item, output) =>
          tracing.processBatch(item as MessageBatch<Key, Value>, () => plain(item, output))
      : (item, output) => tracing.process(item as Message<Key, Value>, () => plain(item, output));
  }

  async #loop(transform: Transform<Key, Value>): Promise<void> {
    const { cluster, group } = this.#parts;
    const { stop } = transform;
    await group.offsets.stopAutoCommit();
    let failingSinceMs: number | undefined;
    while (await this.#prepare(transform)) {
      if (await this.#transact(transform)) {
        failingSinceMs = undefined;
        continue;
      }
      failingSinceMs ??= cluster.nowMs();
      await this.#backOff(failingSinceMs, stop);
    }
  }

  /** Waits until the producer is ready and no commit is in doubt. Returns false on a stop. */
  async #prepare({ producer, stop }: Transform<Key, Value>): Promise<boolean> {
    const { cluster } = this.#parts;
    const sinceMs = cluster.nowMs();
    while (!stop.aborted) {
      try {
        await abortable(producer.initTransactions(), stop);
        if (this.#inDoubt !== undefined) await abortable(this.#resolveDoubt(this.#inDoubt), stop);
        return true;
      } catch (thrown) {
        if (stop.aborted) break;
        const wasReached = cluster.cache.brokers().length > 0;
        if (!isTransient(toOttlaError(thrown)) || !wasReached) throw thrown;
        await this.#backOff(sinceMs, stop);
      }
    }
    return false;
  }

  /** The transaction has ended by now, so the group's offsets tell how. */
  async #resolveDoubt(inputs: TransformInputs): Promise<void> {
    const ranges = inputs.ranges();
    const committed = await this.#parts.group.offsets.committed(
      ranges.map(({ state: { partition, topic } }) => ({ topic, partition })),
    );
    if (this.#inDoubt !== inputs) return;
    this.#inDoubt = undefined;
    for (const [index, { end, state }] of ranges.entries()) {
      if (committed[index]?.offset !== end || !isAssigned(this.#parts, state)) continue;
      moveTo(this.#parts, state, end);
    }
  }

  async #backOff(sinceMs: number, stop: AbortSignal): Promise<void> {
    const { cluster } = this.#parts;
    const waitMs = retryDelayMs(cluster.nowMs() - sinceMs, RETRY_LIMITS);
    await cluster.environment.timers.sleep(waitMs, stop).catch(() => undefined);
  }

  /** Runs one transaction. Returns false if it failed and its input is to be read again. */
  async #transact(transform: Transform<Key, Value>): Promise<boolean> {
    const { group, iterators } = this.#parts;
    const { limits, stop } = transform;
    const end = new AbortController();
    const settings = { cursor: undefined, limits, signal: end.signal, yieldsErrors: false };
    const inputs = new TransformInputs();
    const intake: Intake<Key, Value> = { ...iterators.open(settings), end, inputs };
    const forget = onAbort(stop, () => end.abort());
    if (stop.aborted) end.abort();
    const unblock = group.rebalance.blockRevocation(() => end.abort());
    try {
      // An idle consumer holds no transaction open.
      const first = await this.#next(intake);
      const isDone = first === undefined || (await this.#commit(transform, intake, first));
      if (intake.thrown !== undefined) throw intake.thrown.error;
      return isDone;
    } finally {
      forget();
      await intake.items.return?.();
      unblock();
    }
  }

  async #commit(
    transform: Transform<Key, Value>,
    intake: Intake<Key, Value>,
    first: Item<Key, Value>,
  ): Promise<boolean> {
    const { inputs } = intake;
    let hasHandlerThrown = false;
    try {
      await transform.producer.transaction(async (transaction) => {
        const output = transaction as Output;
        await this.#process(transform, intake, first, output).catch((error: unknown) => {
          hasHandlerThrown = output.failure === undefined;
          throw error;
        });
        await this.#addOffsets(inputs, output);
      });
      this.#parts.group.offsets.onCommitted(inputs.ranges());
      return true;
    } catch (error) {
      this.#rewind(inputs);
      if (hasHandlerThrown || !mayRepeat(error)) throw error;
      if (toOttlaError(error).code === "TRANSACTION_OUTCOME_UNKNOWN") this.#inDoubt = inputs;
      return false;
    }
  }

  /** Returns the next item and adds it to the input, or returns undefined when the intake ends. */
  async #next(intake: Intake<Key, Value>): Promise<Item<Key, Value> | undefined> {
    const { delivery, end, inputs, items } = intake;
    try {
      const { done, value } = await items.next();
      if (done === true) return undefined;
      if (delivery.state !== undefined) inputs.add(delivery.state, delivery.from);
      return value;
    } catch (thrown) {
      const isEnd = end.signal.aborted && thrown instanceof OttlaError && thrown.code === "ABORTED";
      if (!isEnd) intake.thrown = { error: thrown };
      return undefined;
    }
  }

  async #process(
    { commitIntervalMs, handler }: Transform<Key, Value>,
    intake: Intake<Key, Value>,
    first: Item<Key, Value>,
    output: Output,
  ): Promise<void> {
    const { cluster } = this.#parts;
    const { end } = intake;
    // With an interval above the timeout, every transaction would abort and be repeated.
    const intervalMs = Math.min(commitIntervalMs, output.timeoutMs / 2);
    const dueMs = cluster.nowMs() + intervalMs;
    const timer = cluster.environment.timers.after(intervalMs, () => end.abort());
    try {
      for (let item: Item<Key, Value> | undefined = first; item !== undefined; ) {
        const result = handler(item, output);
        if (result !== undefined) await result;
        // The timer cannot fire while buffered messages are handled without any I/O.
        if (cluster.nowMs() >= dueMs) end.abort();
        // A transaction that has failed takes no more input.
        item = output.failure === undefined ? await this.#next(intake) : undefined;
      }
    } finally {
      timer.cancel();
    }
  }

  /** Fails the transaction if another member may have read its input too (KIP-447). */
  async #addOffsets(inputs: TransformInputs, output: Output): Promise<void> {
    const { change, group } = this.#parts;
    let member = group.transactionGroup();
    while (member === "wait") {
      await change.next;
      member = group.transactionGroup();
    }
    const isLost = inputs
      .ranges()
      .some(({ state }) => !isAssigned(this.#parts, state) || !group.core.owns(state));
    if (member === "none" || isLost) {
      const message = "the consumer lost partitions that the transaction had read from";
      output.fail(new OttlaError("ILLEGAL_GENERATION", message));
    } else output.addOffsets(inputs.commits(), member);
  }

  #rewind(inputs: TransformInputs): void {
    for (const { from, state } of inputs.ranges()) {
      if (isAssigned(this.#parts, state)) moveTo(this.#parts, state, from);
    }
  }
}
