/** The handlers of one `run`: their concurrency, rate limit, retries and timeouts. */
import type { OttlaError } from "../../core/model/errors.ts";
import { abortable } from "../abort.ts";
import { ChangeSignal } from "../change-signal.ts";
import { waitAtMost } from "../close-options.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { backoffMsOf } from "../consumer/backoff.ts";
import type { Thrown } from "../consumer/group/driver.ts";
import { collectBatches } from "./batch-collector.ts";
import { type HeldRecord, SPARED_DELAY_MS } from "./core/held-record.ts";
import type { QueueDriver } from "./driver.ts";
import type { Taken } from "./inbox.ts";
import { defaultDelayMs, doubledDelayMs, reasonOf } from "./message.ts";
import type { BatchLimits, ResolvedQueueRun } from "./options.ts";
import { RateLimiter } from "./rate-limiter.ts";

export interface HandlerPoolOptions<Key, Value> extends ResolvedQueueRun<Key, Value> {
  readonly signal: AbortSignal | undefined;
  readonly cluster: ClusterClient;
  readonly driver: QueueDriver<Key, Value>;
  readonly maxProcessingMs: number;
  /** The pool adds each record while its handler runs, which may be past the end of its lock. */
  readonly running: Set<HeldRecord>;
}

/** A job that has waited this long behind handlers that block goes back, because another worker may be free. */
const BEHIND_MS = 1_000;
/**
 * After this many throws in a row, the cause is probably not a job. Finding one bad job among 10,000
 * takes 15.
 */
const THROWS_COUNT = 20;

/** The messages of one call of the handler. With `eachMessage`, there is one. */
type Batch<Key, Value> = readonly Taken<Key, Value>[];
type OnDone = (thrown: Thrown | undefined) => void;

export class HandlerPool<Key, Value> {
  readonly #options: HandlerPoolOptions<Key, Value>;
  readonly #stopping: AbortSignal;
  readonly #limiter: RateLimiter | undefined;
  readonly #returned = new ChangeSignal();
  /** Hung handlers whose places have gone to others. */
  #replacedCount = 0;
  /** Handlers that start together, once the driver has finished its step. */
  readonly #starts: (() => void)[] = [];
  /** One batch fills at a time, so that few messages do not spread over many batches. */
  #lastCollection: Promise<unknown> = Promise.resolve();

  constructor(options: HandlerPoolOptions<Key, Value>) {
    const { cluster, driver, rateLimit, signal } = options;
    this.#options = options;
    this.#stopping = signal ? AbortSignal.any([driver.stopping, signal]) : driver.stopping;
    const clock = {
      nowMs: () => cluster.nowMs(),
      sleep: (ms: number, until: AbortSignal) => cluster.environment.timers.sleep(ms, until),
    };
    this.#limiter = rateLimit && new RateLimiter(rateLimit, clock, this.#stopping);
    driver.membership.isRateLimited = () => this.#limiter?.isSpent ?? false;
  }

  /** Resolves when the run has stopped, and all handlers but the hung ones have returned. */
  run(): Promise<unknown> {
    this.#options.driver.retryUndecoded = (record, error) => this.#retry(record, error, true);
    const { concurrency, handler } = this.#options;
    const work = () =>
      "eachBatch" in handler
        ? this.#workOnBatches(handler)
        : new Promise<void>((end) => this.#work(end));
    return Promise.all(Array.from({ length: concurrency }, work));
  }

  /** Handles one message after another. It uses callbacks, because promises would slow down short jobs. */
  #work(onEnd: () => void): void {
    const { cluster, driver, signal } = this.#options;
    const { pace } = cluster;
    const limiter = this.#limiter;
    const start = (taken: Taken<Key, Value>, waitedMs: number): void => {
      const { record } = taken.delivery;
      limiter?.use();
      if (record.state !== "begun") next();
      else if (this.#stopping.aborted || waitedMs > BEHIND_MS) {
        driver.postpone(record, 0);
        next();
      } else this.#handle([taken], next);
    };
    const startLater = async (taken: Taken<Key, Value>): Promise<void> => {
      const { record } = taken.delivery;
      driver.core.locks.onQueued(record);
      await pace.next();
      driver.core.locks.onHandled(record, cluster.nowMs());
      start(taken, cluster.nowMs() - record.sinceMs);
    };
    const onTaken = (taken: Taken<Key, Value> | undefined): void =>
      taken === undefined
        ? onEnd()
        : this.#startSoon(() => (pace.isSpent() ? void startLater(taken) : start(taken, 0)));
    // An abort that came with the permit has found no `take` to cancel.
    const take = (isPermitted: boolean): void =>
      isPermitted && signal?.aborted !== true ? driver.take(this, onTaken) : onEnd();
    const next = (): void => (limiter ? void limiter.acquire().then(take) : take(true));
    next();
  }

  #startSoon(start: () => void): void {
    if (this.#starts.push(start) > 1) return;
    void Promise.resolve().then(() => {
      for (const each of this.#starts.splice(0)) each();
    });
  }

  async #workOnBatches(limits: BatchLimits): Promise<void> {
    const { cluster, driver } = this.#options;
    while (!this.#stopping.aborted) {
      const collection = this.#lastCollection.then(() =>
        this.#stopping.aborted
          ? []
          : collectBatches(driver, this, limits, cluster.environment.timers),
      );
      this.#lastCollection = collection;
      await this.#handleBatches(await collection);
    }
  }

  /** Handles the batches in turn. The halves of a batch that has thrown take its place. */
  async #handleBatches(pending: Batch<Key, Value>[]): Promise<void> {
    const { cluster, driver } = this.#options;
    const { locks } = driver.core;
    const handBack = (): void => {
      for (const { delivery } of pending.splice(0).flat()) driver.postpone(delivery.record, 0);
    };
    let throwsCount = 0;
    // `close` starts the batch that was being collected, and nothing after it.
    for (let isFirst = true; pending.length > 0; isFirst = false) {
      if ((await this.#limiter?.acquire()) === false) break;
      if (cluster.pace.isSpent()) await cluster.pace.next();
      this.#limiter?.use();
      if (this.#stopping.aborted && !isFirst) break;
      const batch = (pending.shift() ?? []).filter(isUnsettled);
      if (batch.length === 0) continue;
      for (const { delivery } of batch) locks.onHandled(delivery.record, cluster.nowMs());
      const thrown = await new Promise<Thrown | undefined>((done) =>
        this.#handle(batch, done, handBack),
      );
      const failed = batch.filter(isUnsettled);
      for (const { delivery } of failed) locks.onQueued(delivery.record);
      const firstHalf = failed.splice(0, Math.ceil(failed.length / 2));
      pending.unshift(...[firstHalf, failed].filter(({ length }) => length > 0));
      if (thrown === undefined || batch.some(isFinished)) throwsCount = 0;
      else if (++throwsCount >= THROWS_COUNT) this.#retryTogether(pending.splice(0).flat(), thrown);
    }
    handBack();
  }

  /** Each job spends an attempt, but never its last: only a job that has failed alone is given up. */
  #retryTogether(batch: Batch<Key, Value>, { error }: Thrown): void {
    for (const { delivery } of batch.filter(isUnsettled)) {
      delivery.record.uncounted = delivery.record.isLastDelivery;
      this.#retry(delivery.record, error, true);
    }
  }

  #handle(batch: Batch<Key, Value>, onDone: OnDone, onTimeout?: () => void): void {
    let isOverdue = false;
    const handled = this.#callAndSettle(batch, (thrown) => isOverdue || onDone(thrown));
    if (!Number.isFinite(this.#options.maxProcessingMs)) return;
    for (const { delivery } of batch) {
      delivery.onTimeout = (error) => {
        this.#timeOut(delivery.record, error, batch.length === 1);
        if (isOverdue) return;
        isOverdue = true;
        onTimeout?.();
        void this.#awaitOverdue(handled, delivery.record).then(() => onDone(undefined));
      };
    }
  }

  /** A throw leaves a batch of several messages unsettled, because any of them may be the cause. */
  #callAndSettle(batch: Batch<Key, Value>, onDone: OnDone): Promise<void> {
    const { driver, running } = this.#options;
    const records = batch.map(({ delivery }) => delivery.record);
    const end = (thrown?: Thrown): void => {
      for (const record of records) running.delete(record);
      onDone(thrown);
    };
    const onReturn = (): void => {
      for (const { delivery } of batch) {
        const { misuse, record } = delivery;
        if (misuse !== undefined && record.state === "begun") this.#fail(record, misuse);
        else driver.settle(record, "accept", "");
      }
      end();
    };
    const onThrow = (error: unknown): void => {
      if (records.length === 1) this.#fail(records[0] as HeldRecord, error);
      else driver.reportBatch(error);
      end({ error });
    };
    for (const record of records) running.add(record);
    try {
      return Promise.resolve(this.#call(batch)).then(onReturn, onThrow);
    } catch (thrown) {
      return Promise.reject(thrown).catch(onThrow);
    }
  }

  #call(batch: Batch<Key, Value>): unknown {
    const { cluster, handler } = this.#options;
    const { tracing } = cluster.observer;
    const { message } = batch[0] as Taken<Key, Value>;
    if ("eachMessage" in handler) {
      const { eachMessage } = handler;
      return tracing ? tracing.process(message, () => eachMessage(message)) : eachMessage(message);
    }
    const messages = batch.map((taken) => taken.message);
    const call = () => handler.eachBatch({ messages });
    return tracing ? tracing.processBatch({ topic: message.topic, messages }, call) : call();
  }

  /**
   * A handler that ignores its timeout for as long again loses its place. Hung handlers keep their
   * memory and connections, so a run replaces at most `concurrency` of them. With batches it replaces
   * twice as many, because one job hangs its batch and then its own call.
   */
  async #awaitOverdue(handled: Promise<void>, record: HeldRecord): Promise<void> {
    const { cluster, concurrency, handler, maxProcessingMs, running } = this.#options;
    const mostCount = "eachBatch" in handler ? 2 * concurrency : concurrency;
    const untilStopped = (work: Promise<unknown>): Promise<unknown> =>
      abortable(work, this.#stopping).catch(() => undefined);
    await waitAtMost(untilStopped(handled), maxProcessingMs, cluster.environment.timers);
    while (this.#replacedCount >= mostCount && running.has(record) && !this.#stopping.aborted) {
      await untilStopped(Promise.race([handled, this.#returned.next]));
    }
    this.#replacedCount++;
    void handled.then(() => {
      this.#replacedCount--;
      this.#returned.notify();
    });
  }

  /** The broker remembers that a record went back unsettled, so its next worker runs it alone. */
  #timeOut(record: HeldRecord, error: OttlaError, wasAlone: boolean): void {
    record.unsettled = !wasAlone;
    if (record.unsettled) this.#options.driver.postpone(record, 0, error.message);
    else this.#retry(record, error, true);
  }

  #fail(record: HeldRecord, error: unknown): void {
    this.#options.driver.report("process", record, error);
    this.#retry(record, error, false);
  }

  #retry(record: HeldRecord, error: unknown, skipsRetryIf: boolean): void {
    const { cluster, driver, backoff, retryDelayMs, retryIf } = this.#options;
    if (record.state !== "begun") return;
    const reason = reasonOf(error);
    let delayMs =
      retryDelayMs === undefined ? defaultDelayMs(record) : doubledDelayMs(record, retryDelayMs);
    try {
      if (retryIf !== undefined && !skipsRetryIf && !retryIf(error)) {
        driver.settle(record, "reject", reason);
        return;
      }
      const failure = { attempts: record.deliveryCount, error };
      if (backoff !== undefined)
        delayMs = backoffMsOf(backoff, failure, cluster.environment.random);
    } catch (thrown) {
      // A faulty `retryIf` or `backoff` must cost no job, so the default delay applies.
      driver.report("process", record, thrown);
    }
    // The group's backoff does not apply to a delivery that does not count.
    if (record.uncounted) delayMs ??= SPARED_DELAY_MS;
    driver.releaseAfter(record, reason, delayMs);
  }
}

function isUnsettled({ delivery }: Taken<unknown, unknown>): boolean {
  return delivery.record.state === "begun";
}

function isFinished({ delivery }: Taken<unknown, unknown>): boolean {
  return delivery.record.outcome === "accept" || delivery.record.outcome === "reject";
}
