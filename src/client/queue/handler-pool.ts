/** The handlers of one `run`: their concurrency, rate limit, retries and timeouts. */
import { abortable } from "../abort.ts";
import { ChangeSignal } from "../change-signal.ts";
import { waitAtMost } from "../close-options.ts";
import type { ClusterClient } from "../cluster/cluster-client.ts";
import { backoffMsOf } from "../consumer/backoff.ts";
import type { HeldRecord } from "./core/held-record.ts";
import type { QueueDriver } from "./driver.ts";
import type { Taken } from "./inbox.ts";
import { doubledDelayMs, reasonOf } from "./message.ts";
import type { QueueRunOptions, ResolvedQueueRun } from "./options.ts";
import { RateLimiter } from "./rate-limiter.ts";

export interface HandlerPoolOptions<Key, Value>
  extends ResolvedQueueRun,
    Pick<QueueRunOptions<Key, Value>, "eachMessage" | "signal"> {
  readonly cluster: ClusterClient;
  readonly driver: QueueDriver<Key, Value>;
  readonly maxProcessingMs: number;
  /** The pool adds each record while its handler runs, which may be past the end of its lock. */
  readonly running: Set<HeldRecord>;
}

/** The name under which a member's handlers show in a stack trace. */
export function frameName(memberId: string): string {
  return `queueHandler_${memberId}`;
}

export class HandlerPool<Key, Value> {
  readonly #options: HandlerPoolOptions<Key, Value>;
  readonly #stopping: AbortSignal;
  readonly #limiter: RateLimiter | undefined;
  readonly #returned = new ChangeSignal();
  /** Hung handlers whose places have gone to others. */
  #replacedCount = 0;

  constructor(options: HandlerPoolOptions<Key, Value>) {
    const { cluster, driver, rateLimit, signal } = options;
    this.#options = options;
    const value = frameName(driver.membership.memberId);
    Object.defineProperty(this.#runQueueHandler, "name", { value });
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
    return Promise.all(Array.from({ length: this.#options.concurrency }, () => this.#work()));
  }

  async #work(): Promise<void> {
    const { driver, maxProcessingMs, signal } = this.#options;
    const limiter = this.#limiter;
    while (limiter === undefined || (await limiter.acquire())) {
      // An abort that came with the permit has found no `take` to cancel.
      const taken = signal?.aborted === true ? undefined : await driver.take(this);
      if (taken === undefined) return;
      const { record } = taken.delivery;
      limiter?.use();
      // The record has waited behind a handler that blocks, and another worker may be free. Several
      // blocks in a row would also keep outcomes and renewals back for longer than a lock lasts.
      if (driver.isBlocked() && record.terms.keepsDelays) {
        driver.postpone(record, 0);
        continue;
      }
      await (Number.isFinite(maxProcessingMs)
        ? this.#handleTimed(taken)
        : this.#runQueueHandler(taken));
    }
  }

  /** `close` looks for the name that the constructor gives it. */
  readonly #runQueueHandler = async ({ delivery, message }: Taken<Key, Value>): Promise<void> => {
    const { cluster, driver, eachMessage, running } = this.#options;
    const { tracing } = cluster.observer;
    const { record } = delivery;
    running.add(record);
    try {
      await (tracing === undefined
        ? eachMessage(message)
        : tracing.process(message, () => eachMessage(message)));
      if (delivery.misuse !== undefined && record.state === "begun") throw delivery.misuse;
      driver.settle(record, "accept", "");
    } catch (thrown) {
      driver.report("process", record, thrown);
      this.#retry(record, thrown, false);
    }
    running.delete(record);
  };

  /**
   * A handler that ignores its timeout for as long again loses its place. Hung handlers keep their
   * memory and connections, so a run replaces at most `concurrency` of them.
   */
  async #handleTimed(taken: Taken<Key, Value>): Promise<void> {
    const { cluster, concurrency, maxProcessingMs, running } = this.#options;
    const { delivery } = taken;
    const handled = this.#runQueueHandler(taken);
    const isOverdue = await new Promise<boolean>((resolve) => {
      void handled.then(() => resolve(false));
      delivery.onTimeout = (error) => {
        this.#retry(delivery.record, error, true);
        resolve(true);
      };
    });
    if (!isOverdue) return;
    const untilStopped = (work: Promise<unknown>): Promise<unknown> =>
      abortable(work, this.#stopping).catch(() => undefined);
    await waitAtMost(untilStopped(handled), maxProcessingMs, cluster.environment.timers);
    while (
      this.#replacedCount >= concurrency &&
      running.has(delivery.record) &&
      !this.#stopping.aborted
    ) {
      await untilStopped(Promise.race([handled, this.#returned.next]));
    }
    this.#replacedCount++;
    void handled.then(() => {
      this.#replacedCount--;
      this.#returned.notify();
    });
  }

  #retry(record: HeldRecord, error: unknown, skipsRetryIf: boolean): void {
    const { cluster, driver, retry, retryDelayMs } = this.#options;
    if (record.state !== "begun") return;
    const reason = reasonOf(error);
    let delayMs = doubledDelayMs(record, retryDelayMs);
    try {
      if (retry !== undefined && !skipsRetryIf && !retry.retryIf(error)) {
        driver.settle(record, "reject", reason);
        return;
      }
      const failure = { attempts: record.deliveryCount, error };
      if (retry !== undefined) delayMs = backoffMsOf(retry, failure, cluster.environment.random);
    } catch (thrown) {
      // A faulty `retryIf` or `backoff` must cost no job, so the default delay applies.
      driver.report("process", record, thrown);
    }
    driver.releaseAfter(record, reason, delayMs);
  }
}
