/** The public API of share groups: a job queue on topics. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortable } from "../abort.ts";
import { checkSignal } from "../arguments.ts";
import { checkOptions } from "../check-options.ts";
import { closeTimeoutMs, waitAtMost } from "../close-options.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import type { IterationOptions } from "../consumer/types.ts";
import { abortedError, closedError } from "../errors.ts";
import type { ConsumerEvents, Listener } from "../observability/events.ts";
import { traceMessage } from "../observability/instrument.ts";
import type { StatusOptions } from "../observability/status.ts";
import { type Loop, recordName } from "./core/held-record.ts";
import { QueueDriver } from "./driver.ts";
import { HandlerPool } from "./handler-pool.ts";
import { CLOSE_ADVICE, QueueHealth, type QueueStatus } from "./health.ts";
import type { Taken } from "./inbox.ts";
import { isInBody, isLeftBehind, Loops } from "./loops.ts";
import type { QueueMessage, TracedMessage } from "./message.ts";
import {
  addGroupConfigs,
  type QueueBatchRunOptions,
  type QueueConsumerOptions,
  type QueueRunOptions,
  queueOptions,
  queueRunOptions,
  type ResolvedQueueOptions,
} from "./options.ts";

export type QueueEvents = Omit<ConsumerEvents, "commit">;

export interface QueueCloseOptions {
  /**
   * How long to wait for the jobs that have started, in ms. Then they are released, and other workers
   * run them again. Default: `maxProcessingMs` but at least 30 s, or else 30 minutes. Set it if a loop holds
   * several messages at once, because those may otherwise get only 30 s.
   */
  readonly timeoutMs?: number | undefined;
}

/** How long `close` waits by default, because a job may hang. */
const CLOSE_MS = { usual: 30 * 60_000, least: 30_000 } as const;
/** How long `close` waits by default for messages that no handler or loop's body is working on. */
const UNSETTLED_MS = 30_000;
/** A job that awaits `close` looks like a long one, so a wait of this length is reported. */
const LONG_CLOSE_MS = 10_000;
const JOBS_CHECK_MS = 1_000;
/** How long `close` waits past its timeout for brokers to confirm the last outcomes. */
const CONFIRM_MS = 5_000;

/**
 * A member of a share group (KIP-932). Each record goes to one member at a time, however few
 * partitions there are. It is delivered at least once, in no particular order.
 *
 *     await using queue = new QueueConsumer({ bootstrapServers, groupId: "mail", topics: ["emails"] });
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
  readonly #loops: Loops;
  readonly #options: ResolvedQueueOptions;
  readonly #health: QueueHealth;
  readonly #runs = new Set<Promise<unknown>>();
  /** Aborts at the timeout of `close`. */
  readonly #overdue = new AbortController();
  readonly #closed = new AbortController();
  #closing: Promise<void> | undefined;

  constructor(options: QueueConsumerOptions<Key, Value>) {
    const resolved = queueOptions(options);
    this.#options = resolved;
    this.#cluster = new ClusterClient(options);
    this.#driver = new QueueDriver(this.#cluster, resolved, {
      key: options.keyDeserializer ?? undefined,
      value: options.valueDeserializer ?? undefined,
    });
    this.#loops = new Loops(this.#driver);
    this.#health = new QueueHealth(this.#cluster, this.#driver, resolved);
    this.#cluster.observer.start("consumer", () => this.status());
  }

  /** Calls `eachMessage` for each message, or `eachBatch` for each batch. Resolves after `close`, when the handlers have finished. */
  async run(
    options: QueueRunOptions<Key, Value> | QueueBatchRunOptions<Key, Value>,
  ): Promise<void> {
    const resolved = queueRunOptions(options, this.#options.topics);
    const { signal } = options;
    addGroupConfigs(this.#options, resolved.groupConfigs, this.#driver.hasStarted);
    const pool = new HandlerPool({
      cluster: this.#cluster,
      driver: this.#driver,
      maxProcessingMs: this.#options.maxProcessingMs,
      running: this.#health.running,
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
   * and may do so after it has asked for the next one. After a `break` or a throw, the messages without
   * an outcome go back to the queue when another loop starts, or at `close`.
   */
  messages(options: IterationOptions = {}): AsyncIterableIterator<QueueMessage<Key, Value>> {
    checkOptions(options, { call: "messages()", scope: "queue", known: { signal: true } });
    checkSignal(options.signal);
    return this.#iterate({ isForAwait: false }, options.signal);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<QueueMessage<Key, Value>> {
    return this.#iterate({ isForAwait: true }, undefined);
  }

  #iterate(
    first: Loop,
    signal: AbortSignal | undefined,
  ): AsyncIterableIterator<QueueMessage<Key, Value>> {
    const loops = this.#loops;
    const { pace } = this.#cluster;
    const done = { done: true, value: undefined } as const;
    let end: (() => void) | undefined;
    let isDone = false;
    let loopsCount = 0;
    const finish = (loop: Loop): typeof done => {
      if (!isDone) end?.();
      isDone = true;
      loop.isEnded = true;
      this.#driver.stepped.notify();
      return done;
    };
    const next = (loop: Loop) =>
      new Promise<IteratorResult<QueueMessage<Key, Value>>>((resolve, reject) => {
        const stop = (): void => {
          const wasDone = isDone;
          finish(loop);
          if (!wasDone) this.#throwIfFailed(signal);
          resolve(done);
        };
        const onTaken = (taken: Taken<Key, Value> | undefined): void => {
          if (taken !== undefined && loops.admit(loop, taken.delivery.record)) {
            resolve({ done: false, value: taken.message });
          } else
            Promise.resolve()
              .then(taken === undefined ? stop : take)
              .catch(reject);
        };
        const take = (): void => {
          if (isDone || signal?.aborted === true) stop();
          else if (pace.isSpent()) pace.next().then(take).catch(reject);
          else this.#driver.take(first, onTaken);
        };
        loops.moveOn(loop);
        if (!isDone) end ??= this.#begin(first, signal);
        take();
      });
    // A generator would queue `return` behind a `next` that waits for a message.
    const iteratorOf = (loop: Loop): AsyncIterableIterator<QueueMessage<Key, Value>> => ({
      [Symbol.asyncIterator]() {
        // Loops that share an iterator each have a current message.
        if (loopsCount++ > 0) return iteratorOf({ isForAwait: true });
        loop.isForAwait = true;
        return this;
      },
      next: () => next(loop),
      return: async () => {
        // During a shutdown, a pool's loop may break right after it has started a job.
        const isStopping = isDone || this.#closing !== undefined || signal?.aborted === true;
        if (!isStopping) loops.onLeft(loop);
        return finish(loop);
      },
    });
    return iteratorOf(first);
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
   * Stops fetching, waits for the jobs that have started, confirms their outcomes, and leaves the group.
   * A job that awaits it waits for itself until the timeout, so write `void queue.close()` there.
   * A later call can shorten the timeout.
   */
  close(options: QueueCloseOptions = {}): Promise<void> {
    let timeoutMs: number | undefined;
    try {
      timeoutMs = closeTimeoutMs(options);
    } catch (thrown) {
      return Promise.reject(thrown);
    }
    this.#closing ??= this.#close(timeoutMs);
    return timeoutMs === undefined ? this.#closing : this.#limitClose(this.#closing, timeoutMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #limitClose(closing: Promise<void>, timeoutMs: number): Promise<void> {
    if (Number.isFinite(timeoutMs)) {
      await waitAtMost(closing, timeoutMs, this.#cluster.environment.timers);
      this.#overdue.abort();
    }
    await closing;
  }

  /**
   * Waits for the jobs that have started. With `hasTimeout`, only a call of `close` that times out
   * ends the wait early.
   */
  async #drain(hasTimeout: boolean): Promise<void> {
    const { alerts, core, stepped } = this.#driver;
    const { signal } = this.#overdue;
    const { maxProcessingMs } = this.#options;
    const limitMs = Number.isFinite(maxProcessingMs)
      ? Math.max(CLOSE_MS.least, maxProcessingMs)
      : CLOSE_MS.usual;
    const startMs = this.#cluster.nowMs();
    let runningMs = startMs;
    let hasAlerted = false;
    while (!signal.aborted) {
      const nowMs = this.#cluster.nowMs();
      const held = core.locks.begun().filter((record) => !isLeftBehind(record));
      // A run ends without the handlers that hang past `maxProcessingMs`.
      if (this.#runs.size > 0 || held.some(isInBody)) runningMs = nowMs;
      else if (held.length === 0) return;
      if (!hasTimeout && nowMs >= Math.min(startMs + limitMs, runningMs + UNSETTLED_MS)) return;
      const [job = held[0]] = this.#health.running;
      if (!hasAlerted && job !== undefined && nowMs >= startMs + LONG_CLOSE_MS) {
        hasAlerted = true;
        alerts.raise("close", () => `close() still waits for ${recordName(job)}; ${CLOSE_ADVICE}`);
      }
      const changed = abortable(stepped.next, signal).catch(() => undefined);
      await waitAtMost(changed, JOBS_CHECK_MS, this.#cluster.environment.timers);
    }
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    const driver = this.#driver;
    const { timers } = this.#cluster.environment;
    driver.stop();
    const left = driver.membership.leave();
    this.#health.start();
    await this.#drain(timeoutMs !== undefined);
    this.#health.stop();
    driver.releaseAll(this.#health.running);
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
    this.#loops.releaseLeft();
    const remove = this.#driver.addReader();
    this.#health.start();
    const forget = signal && onAbort(signal, () => this.#driver.cancel(owner));
    return () => {
      forget?.();
      this.#driver.cancel(owner);
      remove();
      if (this.#driver.readersCount === 0 && this.#closing === undefined) this.#health.stop();
    };
  }

  #throwIfFailed(signal: AbortSignal | undefined): void {
    if (this.#driver.failure !== undefined) throw this.#driver.failure;
    if (signal?.aborted === true) throw abortedError(signal);
  }
}
