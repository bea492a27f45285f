/** The public API of share groups: a job queue on topics. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { abortable } from "../abort.ts";
import { checkSignal } from "../arguments.ts";
import { closeTimeoutMs, waitAtMost } from "../close-options.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import type { IterationOptions } from "../consumer/types.ts";
import { abortedError, closedError } from "../errors.ts";
import type { ConsumerEvents, Listener } from "../observability/events.ts";
import { traceMessage } from "../observability/instrument.ts";
import type { StatusOptions } from "../observability/status.ts";
import { callersOf, isAwaitedBy, loopsOver, SeparatelyAwaited } from "./awaiters.ts";
import { type HeldRecord, recordName } from "./core/held-record.ts";
import { hasBody, type Loop, Loops } from "./core/loops.ts";
import { APART_MS, isIsolated, reasonToGiveUp } from "./core/unsettled.ts";
import { QueueDriver } from "./driver.ts";
import { frameName, HandlerPool } from "./handler-pool.ts";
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
   * them again. Default: 30 minutes (or `maxProcessingMs`, if set) for the current message of a handler
   * or of a `for await` loop's body, and 30 s for any other. Set it if longer jobs run beside a loop.
   */
  readonly timeoutMs?: number | undefined;
}

/** How long `close` waits by default. A job may hang, and any other message may never be settled. */
const CLOSE_MS = { job: 30 * 60_000, other: 30_000, afterJobs: 10_000 } as const;
const JOBS_CHECK_MS = 1_000;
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
  readonly #loops = new Loops();
  /** Aborts at the timeout of `close`. */
  readonly #overdue = new AbortController();
  readonly #closed = new AbortController();
  #closing: Promise<void> | undefined;
  /** Whether the first call of `close` had a timeout, which replaces the default limits. */
  #hasTimeout = false;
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
    checkSignal(options.signal);
    return this.#iterate({ places: [] }, options.signal);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<QueueMessage<Key, Value>> {
    return this.#iterate({ places: loopsOver(this[Symbol.asyncIterator]) }, undefined);
  }

  #iterate(
    first: Loop,
    signal: AbortSignal | undefined,
  ): AsyncIterableIterator<QueueMessage<Key, Value>> {
    const done = { done: true, value: undefined } as const;
    let end: (() => void) | undefined;
    let isDone = false;
    let loopsCount = 0;
    const finish = (loop: Loop): typeof done => {
      if (!isDone) end?.();
      isDone = true;
      loop.isEnded = true;
      this.#loops.active.delete(loop);
      this.#driver.stepped.notify();
      return done;
    };
    const next = async (loop: Loop): Promise<IteratorResult<QueueMessage<Key, Value>>> => {
      this.#loops.moveOn(loop);
      if (isDone) return finish(loop);
      end ??= this.#begin(first, signal);
      if (loop.places.length > 0) this.#loops.active.add(loop);
      // Recursion would keep a promise for each record that is not admitted.
      while (!isDone && signal?.aborted !== true) {
        const taken = await this.#driver.take(first);
        // A pool calls `next` concurrently, so another call may have got a record meanwhile.
        this.#loops.moveOn(loop);
        if (taken === undefined) break;
        if (this.#admit(loop, taken.delivery.record)) return { done: false, value: taken.message };
      }
      if (isDone) return finish(loop);
      finish(loop);
      this.#throwIfFailed(signal);
      return done;
    };
    // A generator would queue `return` behind a `next` that waits for a message.
    const iteratorOf = (loop: Loop): AsyncIterableIterator<QueueMessage<Key, Value>> => ({
      [Symbol.asyncIterator]() {
        const places = loopsOver(this[Symbol.asyncIterator]);
        // Loops that share an iterator each have a current message.
        if (loopsCount++ > 0) return iteratorOf({ places });
        loop.places = places;
        return this;
      },
      get next() {
        loop.nextReadsCount = (loop.nextReadsCount ?? 0) + 1;
        return () => next(loop);
      },
      return: async () => {
        if (isDone) return finish(loop);
        // A pool's other jobs go on after one has thrown.
        // During a shutdown, a pool's loop may break right after it has started a job.
        loop.isLeft = hasBody(loop) && this.#closing === undefined && signal?.aborted !== true;
        if (!loop.isLeft && loop.isConcurrent === true) this.#loops.moveOn(loop);
        return finish(loop);
      },
    });
    return iteratorOf(first);
  }

  /** Returns false if it has settled the record instead of giving it to the loop. */
  #admit(loop: Loop, record: HeldRecord): boolean {
    const reason = reasonToGiveUp(record);
    if (reason !== undefined) {
      const message = `${recordName(record)} is given up: ${reason}`;
      this.#driver.report("process", record, new OttlaError("INVALID_RECORD_STATE", message));
      this.#driver.settle(record, "reject", reason);
      return false;
    }
    // In a batch, an isolated record would take the blame for a death that another one causes.
    record.unsettled = isIsolated(record) && loop.isConcurrent === true && this.#begun().length > 1;
    const delayMs = record.unsettled ? APART_MS.least : this.#driver.admit(record);
    if (delayMs === 0) this.#loops.take(loop, record);
    else this.#driver.postpone(record, delayMs);
    return delayMs === 0;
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
   * the group. A job that awaits it is given up after 30 s. A later call can shorten the timeout.
   */
  close(options: QueueCloseOptions = {}): Promise<void> {
    let timeoutMs: number | undefined;
    try {
      timeoutMs = closeTimeoutMs(options);
    } catch (thrown) {
      return Promise.reject(thrown);
    }
    this.#closing ??= this.#close(timeoutMs);
    const closing = this.#closing;
    return timeoutMs === undefined
      ? new SeparatelyAwaited(closing, () => this.#awaitClose(closing))
      : this.#limitClose(closing, timeoutMs);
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

  /** If the awaiter is a job, `close` waits only for the other jobs. */
  async #awaitClose(closing: Promise<void>): Promise<void> {
    const { timers } = this.#cluster.environment;
    // A stack trace shows the awaiters only after an `await`.
    await Promise.resolve();
    const jobsCount = (): number =>
      this.#health.running.size + this.#loops.jobsCount(this.#hasTimeout ? this.#begun() : []);
    const countAtAwait = this.#awaitingJob() && jobsCount();
    await waitAtMost(closing, CLOSE_MS.other, timers);
    if (this.#closed.signal.aborted) return closing;
    const job = this.#awaitingJob();
    if (job !== undefined) {
      if (job === "handler") this.#closersCount++;
      else job.awaitsClose = true;
      while (jobsCount() > this.#closersCount && !this.#closed.signal.aborted) {
        await timers.sleep(JOBS_CHECK_MS);
      }
      this.#overdue.abort();
    } else if (countAtAwait === jobsCount()) {
      // The job has not ended, so others have joined it at a promise of the application's own.
      this.#overdue.abort();
    }
    await closing;
  }

  #awaitingJob(): Loop | "handler" | undefined {
    if (isAwaitedBy(frameName(this.#driver.membership.memberId))) return "handler";
    const callers = new Set(callersOf(callersOf));
    return this.#loops
      .busy()
      .find(
        ({ awaitsClose, places }) => !awaitsClose && places.some((place) => callers.has(place)),
      );
  }

  #begun(): HeldRecord[] {
    return this.#driver.core.locks.open().filter(({ state }) => state === "begun");
  }

  /** Waits for the messages in progress. If `close` has a timeout, only `#overdue` limits that. */
  async #drain(isRead: boolean): Promise<void> {
    const driver = this.#driver;
    const waitWhile = (isBusy: () => boolean, defaultMs: number): Promise<void> => {
      const finished = async (): Promise<void> => {
        await Promise.all(this.#runs);
        while (isBusy()) await driver.stepped.next;
      };
      const ended = abortable(finished(), this.#overdue.signal).catch(() => undefined);
      return this.#hasTimeout
        ? ended
        : waitAtMost(ended, defaultMs, this.#cluster.environment.timers);
    };
    const { maxProcessingMs } = this.#options;
    const jobMs = Number.isFinite(maxProcessingMs) ? maxProcessingMs : CLOSE_MS.job;
    const isAwaited = (record: HeldRecord): boolean => isRead || this.#loops.isOutlivedBy(record);
    const hasJobs = (): boolean => this.#loops.jobsCount() > 0;
    const hasOutlived = (): boolean => this.#begun().some((each) => this.#loops.isOutlivedBy(each));
    const others = waitWhile(() => this.#begun().some(isAwaited), CLOSE_MS.other);
    await waitWhile(hasJobs, jobMs);
    // A loop can save its partial batch only after its body has finished.
    if (!hasJobs() && hasOutlived()) await waitWhile(hasOutlived, CLOSE_MS.afterJobs);
    await others;
  }

  async #close(timeoutMs: number | undefined): Promise<void> {
    const driver = this.#driver;
    const { timers } = this.#cluster.environment;
    this.#hasTimeout = timeoutMs !== undefined;
    driver.stop();
    const left = driver.membership.leave();
    // Without a run or a loop, the messages that have begun may never be settled.
    const isRead = driver.readersCount > 0;
    const awaited = this.#begun();
    const isWithholding = driver.core.locks.separation.isWithholding(this.#cluster.nowMs());
    this.#health.start();
    await this.#drain(isRead);
    this.#health.stop();
    driver.releaseAll(this.#loops.abandoned(awaited, isWithholding));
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
      if (this.#driver.readersCount === 0 && this.#closing === undefined) this.#health.stop();
    };
  }

  #throwIfFailed(signal: AbortSignal | undefined): void {
    if (this.#driver.failure !== undefined) throw this.#driver.failure;
    if (signal?.aborted === true) throw abortedError(signal);
  }
}
