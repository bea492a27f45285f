/** The public API of share groups: a job queue on topics. */

import { onAbort } from "../../adapters/system/on-abort.ts";
import { abortable } from "../abort.ts";
import { checkSignal } from "../arguments.ts";
import { closeTimeoutMs, waitAtMost } from "../close-options.ts";
import { ClusterClient, unhealthyAfterMs } from "../cluster/cluster-client.ts";
import { backoffMsOf } from "../consumer/backoff.ts";
import type { IterationOptions, TopicPartition } from "../consumer/types.ts";
import { abortedError, closedError } from "../errors.ts";
import type { ConsumerEvents, Listener } from "../observability/events.ts";
import { traceMessage } from "../observability/instrument.ts";
import { type ClientStatus, type StatusOptions, withProblems } from "../observability/status.ts";
import type { HeldRecord } from "./core/held-record.ts";
import { QueueDriver } from "./driver.ts";
import { doubledDelayMs, type QueueMessage, reasonOf, type TracedMessage } from "./message.ts";
import {
  addGroupConfigs,
  checkQueueCall,
  type QueueConsumerOptions,
  type QueueGroupOptions,
  type QueueRunOptions,
  queueOptions,
  queueRunOptions,
  type ResolvedQueueOptions,
  type ResolvedQueueRun,
} from "./options.ts";
import { type RateLimit, RateLimiter } from "./rate-limiter.ts";

export type QueueEvents = Omit<ConsumerEvents, "commit">;

export interface QueueStatus extends ClientStatus {
  /** The partitions that this member fetches from. Other members may fetch from them too. */
  readonly assignment: readonly TopicPartition[];
  /** Records that this member has acquired and whose outcome is not confirmed. */
  readonly heldRecords: number;
}

export interface QueueCloseOptions {
  /** How long to wait for messages in progress, in ms. Then they are released. Default 30,000. */
  readonly timeoutMs?: number | undefined;
}

const CLOSE_MS = 30_000;
/** How long `close` waits for brokers to confirm the last outcomes. */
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
  readonly #runs = new Set<Promise<unknown>>();
  readonly #closed = new AbortController();
  #closing: Promise<void> | undefined;

  constructor(options: QueueConsumerOptions<Key, Value>) {
    const resolved = queueOptions(options);
    this.#options = resolved;
    this.#settings = { autoOffsetReset: options.autoOffsetReset };
    this.#cluster = new ClusterClient(options);
    this.#driver = new QueueDriver(this.#cluster, resolved, {
      key: options.keyDeserializer ?? undefined,
      value: options.valueDeserializer ?? undefined,
    });
    this.#cluster.observer.start("consumer", () => this.status());
  }

  /** Calls `eachMessage` for each message. Resolves after `close`, when the handlers have finished. */
  async run(options: QueueRunOptions<Key, Value>): Promise<void> {
    const resolved = queueRunOptions(options, this.#settings, this.#options.topics);
    const { concurrency, groupConfigs, rateLimit } = resolved;
    const { eachMessage, signal } = options;
    const driver = this.#driver;
    addGroupConfigs(this.#options, groupConfigs, driver.hasStarted);
    const limiter = rateLimit && this.#limiter(rateLimit, signal);
    const { tracing } = this.#cluster.observer;
    const owner = {};
    const work = async (): Promise<void> => {
      while (signal?.aborted !== true) {
        if (limiter !== undefined && !(await limiter.acquire())) return;
        // An abort that came with the permit has found no `take` to cancel.
        const taken = options.signal?.aborted === true ? undefined : await driver.take(owner);
        if (taken === undefined) return;
        limiter?.use();
        const { message, record } = taken;
        try {
          await (tracing === undefined
            ? eachMessage(message)
            : tracing.process(message, () => eachMessage(message)));
          driver.settle(record, "accept", "");
        } catch (thrown) {
          driver.report("process", record, thrown);
          this.#retry(record, thrown, resolved);
        }
      }
    };
    const end = this.#begin(owner, signal);
    const workers = Promise.all(Array.from({ length: concurrency }, work));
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
    const { assignment, core, failure, membership, missingTopics } = this.#driver;
    const client = this.#cluster.status(options);
    const sinceMs = this.#cluster.nowMs() - unhealthyAfterMs(options);
    const problems = [
      ...missingTopics.map((topic) => `topic ${topic} does not exist`),
      ...core.problems(sinceMs),
    ];
    if (failure !== undefined) problems.push(`the queue consumer has stopped: ${failure.message}`);
    else if (membership.failure !== undefined && membership.failure.sinceMs < sinceMs) {
      problems.push(`heartbeats fail: ${membership.failure.error.message}`);
    }
    return {
      ...withProblems(client, problems),
      assignment: assignment.map(({ partition, topic }) => ({ topic, partition })),
      heldRecords: core.locks.count,
    };
  }

  /**
   * Stops fetching, waits for the messages of an active run or loop, releases all others, and leaves
   * the group. A handler must not await it, because it waits for that handler.
   */
  async close(options: QueueCloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeoutMs(options) ?? CLOSE_MS;
    this.#closing ??= this.#close(timeoutMs);
    await this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(timeoutMs: number): Promise<void> {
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
    await waitAtMost(finished(), timeoutMs, timers);
    driver.releaseAll(driver.readersCount > 0);
    const confirmed = async (): Promise<void> => {
      while (driver.core.isBusy()) await driver.stepped.next;
    };
    await waitAtMost(confirmed(), CONFIRM_MS, timers);
    driver.close();
    await left;
    this.#cluster.close();
    this.#closed.abort();
  }

  #retry(record: HeldRecord, error: unknown, { retry, retryDelayMs }: ResolvedQueueRun): void {
    const driver = this.#driver;
    const reason = reasonOf(error);
    let delayMs = doubledDelayMs(record, retryDelayMs);
    try {
      if (record.state !== "begun") return;
      if (retry !== undefined && !retry.retryIf(error)) {
        driver.settle(record, "reject", reason);
        return;
      }
      const failure = { attempts: record.deliveryCount, error };
      if (retry !== undefined)
        delayMs = backoffMsOf(retry, failure, this.#cluster.environment.random);
    } catch (thrown) {
      // A faulty `retryIf` or `backoff` must cost no job, so the default delay applies.
      driver.report("process", record, thrown);
    }
    driver.releaseAfter(record, reason, delayMs);
  }

  #limiter(limit: RateLimit, signal: AbortSignal | undefined): RateLimiter {
    const cluster = this.#cluster;
    const { stopping } = this.#driver;
    const clock = {
      nowMs: () => cluster.nowMs(),
      sleep: (ms: number, until: AbortSignal) => cluster.environment.timers.sleep(ms, until),
    };
    return new RateLimiter(limit, clock, signal ? AbortSignal.any([stopping, signal]) : stopping);
  }

  /** Throws CLOSED. Returns a function that ends the run or loop. */
  #begin(owner: object, signal: AbortSignal | undefined): () => void {
    if (this.#closing !== undefined) throw closedError("queue consumer");
    const remove = this.#driver.addReader();
    const forget = signal && onAbort(signal, () => this.#driver.cancel(owner));
    return () => {
      forget?.();
      this.#driver.cancel(owner);
      remove();
    };
  }

  #throwIfFailed(signal: AbortSignal | undefined): void {
    if (this.#driver.failure !== undefined) throw this.#driver.failure;
    if (signal?.aborted === true) throw abortedError(signal);
  }
}
