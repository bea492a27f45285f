/** The public API of share groups: a job queue on topics. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortable } from "../abort.ts";
import { checkSignal } from "../arguments.ts";
import { closeTimeoutMs, waitAtMost } from "../close-options.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import type { IterationOptions } from "../consumer/types.ts";
import { abortedError, closedError } from "../errors.ts";
import type { ConsumerEvents, Listener } from "../observability/events.ts";
import { traceMessage } from "../observability/instrument.ts";
import type { StatusOptions } from "../observability/status.ts";
import { QueueDriver } from "./driver.ts";
import { HandlerPool, isAwaitedByHandler } from "./handler-pool.ts";
import { QueueHealth, type QueueStatus } from "./health.ts";
import type { QueueMessage, TracedMessage } from "./message.ts";
import {
  addGroupConfigs,
  checkQueueCall,
  type QueueConsumerOptions,
  type QueueGroupOptions,
  type QueueRunOptions,
  queueOptions,
  queueRunOptions,
  type ResolvedQueueOptions,
} from "./options.ts";

export type QueueEvents = Omit<ConsumerEvents, "commit">;

export interface QueueCloseOptions {
  /**
   * How long to wait for messages in progress, in ms. Then they are released, and other workers run
   * them again. Default: 30 minutes for `run` (or `maxProcessingMs`, if set), and 30 s for a loop.
   */
  readonly timeoutMs?: number | undefined;
}

/** How long `close` waits by default. A loop may never settle its message, and a handler may hang. */
const CLOSE_MS = { loop: 30_000, run: 30 * 60_000 } as const;
const HANDLERS_CHECK_MS = 1_000;
/** How long `close` waits past its timeout for brokers to confirm the last outcomes. */
const CONFIRM_MS = 5_000;

/**
 * A member of a share group (KIP-932). Each record goes to one member at a time, however few
 * partitions there are. It is delivered at least once, in no particular order.
 *
 *     await using queue = new QueueConsumer({
 *       bootstrapServers,
 *       groupId: "mail",
 *       topics: ["emails"],
 *       autoOffsetReset: "earliest",
 *       deadLetterTopic: "emails.dead",
 *     });
 *     await queue.run({ concurrency: 32, eachMessage: (message) => send(message.value) });
 *
 * The consumer joins its group at the first `run` or loop. These end at `close`. They throw only
 * errors that retrying cannot cure, such as NO_BROKER_REACHABLE (no broker was ever reached),
 * GROUP_ID_NOT_FOUND (the group is of another type), INVALID_CONFIG or a denied request.
 */
export class QueueConsumer<Key = Buffer | null, Value = Buffer | null>
  implements AsyncDisposable, AsyncIterable<QueueMessage<Key, Value>>
{
  readonly #cluster: ClusterClient;
  readonly #driver: QueueDriver<Key, Value>;
  readonly #settings: Pick<QueueGroupOptions, "autoOffsetReset">;
  readonly #options: ResolvedQueueOptions;
  readonly #health: QueueHealth;
  readonly #runs = new Set<Promise<unknown>>();
  /** Aborts at the timeout of `close`. */
  readonly #overdue = new AbortController();
  readonly #closed = new AbortController();
  #closing: Promise<void> | undefined;
  /** Handlers that await `close`, and so cannot finish before it. */
  #closersCount = 0;

  constructor(options: QueueConsumerOptions<Key, Value>) {
    const resolved = queueOptions(options);
    this.#options = resolved;
    this.#settings = { autoOffsetReset: options.autoOffsetReset };
    this.#cluster = new ClusterClient(options);
    this.#driver = new QueueDriver(this.#cluster, resolved, {
      key: options.keyDeserializer ?? undefined,
      value: options.valueDeserializer ?? undefined,
    });
    this.#health = new QueueHealth(this.#cluster, this.#driver, resolved);
    this.#cluster.observer.start("consumer", () => this.status());
  }

  /** Calls `eachMessage` for each message. Resolves after `close`, when the handlers have finished. */
  async run(options: QueueRunOptions<Key, Value>): Promise<void> {
    const resolved = queueRunOptions(options, this.#settings, this.#options.topics);
    const { eachMessage, signal } = options;
    addGroupConfigs(this.#options, resolved.groupConfigs, this.#driver.hasStarted);
    const pool = new HandlerPool({
      cluster: this.#cluster,
      driver: this.#driver,
      maxProcessingMs: this.#options.maxProcessingMs,
      running: this.#health.running,
      eachMessage,
      signal,
      ...resolved,
    });
    const end = this.#begin(pool, signal);
    const workers = pool.run();
    this.#runs.add(workers);
    // A handler that outlasts the timeout of `close` must not keep `run` from resolving.
    await abortable(workers, this.#closed.signal).catch(() => undefined);
    this.#runs.delete(workers);
    end();
    // The application may exit next, so the last outcomes must be confirmed first.
    await this.#closing;
    this.#throwIfFailed(signal);
  }

  /**
   * Yields messages until `close`. The application must call `ack`, `release` or `reject` on each,
   * and may do so after it has asked for the next one.
   */
  messages(options: IterationOptions = {}): AsyncIterableIterator<QueueMessage<Key, Value>> {
    checkQueueCall("messages()", options, { signal: true }, this.#settings);
    const { signal } = options;
    checkSignal(signal);
    const done = { done: true, value: undefined } as const;
    let end: (() => void) | undefined;
    let isDone = false;
    const finish = (): typeof done => {
      if (!isDone) end?.();
      isDone = true;
      return done;
    };
    // A generator would queue `return` behind a `next` that waits for a message.
    const iterator: AsyncIterableIterator<QueueMessage<Key, Value>> = {
      [Symbol.asyncIterator]: () => iterator,
      next: async () => {
        if (isDone) return done;
        end ??= this.#begin(iterator, signal);
        const taken = signal?.aborted === true ? undefined : await this.#driver.take(iterator);
        if (taken !== undefined) return { done: false, value: taken.message };
        if (isDone) return done;
        finish();
        this.#throwIfFailed(signal);
        return done;
      },
      return: async () => finish(),
    };
    return iterator;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<QueueMessage<Key, Value>> {
    return this.messages();
  }

  /** Calls `handler` in the message's consumer span, if tracing is on. `run` does this by itself. */
  trace<Result>(
    message: TracedMessage<Key, Value>,
    handler: () => Result,
  ): Promise<Awaited<Result>> {
    return traceMessage(this.#cluster.observer.tracing, message, handler);
  }

  /** Adds an event listener. Returns a function that removes it. */
  on<Name extends keyof QueueEvents>(
    name: Name,
    listener: Listener<QueueEvents[Name]>,
  ): () => void {
    return this.#cluster.observer.on(name, listener);
  }

  /** Returns what is known at once, for health checks. */
  status(options?: StatusOptions): QueueStatus {
    return this.#health.status(options);
  }

  /**
   * Stops fetching, waits for the messages of an active run or loop, releases all others, and leaves
   * the group. A handler that awaits it is given up after 30 s. A later call can shorten the timeout.
   */
  async close(options: QueueCloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeoutMs(options);
    const { timers } = this.#cluster.environment;
    this.#closing ??= this.#close(timeoutMs);
    if (timeoutMs === undefined) {
      await waitAtMost(this.#closing, CLOSE_MS.loop, timers);
      const { memberId } = this.#driver.membership;
      if (!this.#closed.signal.aborted && isAwaitedByHandler(memberId))
        await this.#outwaitOtherHandlers();
    } else if (Number.isFinite(timeoutMs)) {
      await waitAtMost(this.#closing, timeoutMs, timers);
      this.#overdue.abort();
    }
    await this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #outwaitOtherHandlers(): Promise<void> {
    this.#closersCount++;
    while (this.#health.running.size > this.#closersCount && !this.#closed.signal.aborted) {
      await this.#cluster.environment.timers.sleep(HANDLERS_CHECK_MS);
    }
    this.#overdue.abort();
  }

  #defaultCloseMs(): number {
    const { maxProcessingMs } = this.#options;
    if (this.#runs.size === 0) return CLOSE_MS.loop;
    return Number.isFinite(maxProcessingMs)
      ? Math.max(maxProcessingMs, CLOSE_MS.loop)
      : CLOSE_MS.run;
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    const driver = this.#driver;
    const { timers } = this.#cluster.environment;
    driver.stop();
    const left = driver.membership.leave();
    // Without a run or a loop, nothing is left to settle the messages that have begun.
    const isRead = driver.readersCount > 0;
    const finished = async (): Promise<void> => {
      await Promise.all(this.#runs);
      while (isRead && driver.core.locks.open().some(({ state }) => state === "begun")) {
        await driver.stepped.next;
      }
    };
    const drained = abortable(finished(), this.#overdue.signal).catch(() => undefined);
    await (timeoutMs === undefined ? waitAtMost(drained, this.#defaultCloseMs(), timers) : drained);
    this.#health.stop();
    driver.releaseAll(driver.readersCount > 0);
    const confirmed = async (): Promise<void> => {
      while (driver.core.isBusy()) await driver.stepped.next;
    };
    // Without a timeout, outcomes need deadlines of their own.
    if (!Number.isFinite(timeoutMs)) driver.core.stop();
    await abortable(confirmed(), this.#overdue.signal).catch(() => undefined);
    await waitAtMost(confirmed(), CONFIRM_MS, timers);
    driver.close();
    await left;
    this.#cluster.close();
    this.#closed.abort();
  }

  /** Throws CLOSED. Returns a function that ends the run or loop. */
  #begin(owner: object, signal: AbortSignal | undefined): () => void {
    if (this.#closing !== undefined) throw closedError("queue consumer");
    const remove = this.#driver.addReader();
    this.#health.start();
    const forget = signal && onAbort(signal, () => this.#driver.cancel(owner));
    return () => {
      forget?.();
      this.#driver.cancel(owner);
      remove();
      if (this.#driver.readersCount === 0) this.#health.stop();
    };
  }

  #throwIfFailed(signal: AbortSignal | undefined): void {
    if (this.#driver.failure !== undefined) throw this.#driver.failure;
    if (signal?.aborted === true) throw abortedError(signal);
  }
}
