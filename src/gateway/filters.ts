/**
 * Runs record filters in a worker thread with a heap limit and a deadline, so that an expensive
 * expression cannot delay heartbeats or end the broker. The thread ends when it is idle.
 */
import { once } from "node:events";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { PACKAGE_ROOT } from "../adapters/package-root.ts";
import type { RawRecord } from "../client/index.ts";
import { OttlaError } from "../model/errors.ts";
import type { Timer, Timers } from "../ports/clock.ts";
import type { FilterInput } from "./filter-expression.ts";
import type { FilterAnswer, FilterJob } from "./filter-thread.ts";
import { GATEWAY_LIMITS } from "./limits.ts";

const THREAD_FILE = join(PACKAGE_ROOT, "dist", "gateway", "filter-thread.js");

export class Filters {
  readonly #timers: Timers;
  #worker: Worker | undefined;
  #idle: Timer | undefined;
  /** Jobs run one at a time, so that a deadline is charged to the job that missed it. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Says which records match. Rejects with INVALID_REQUEST for an invalid or too costly filter. */
  async match(expression: string, records: readonly RawRecord[]): Promise<readonly boolean[]> {
    const running = this.#last.then(() => this.#run({ expression, records: records.map(inputOf) }));
    this.#last = running.catch(() => undefined);
    const answer = await running;
    if ("invalid" in answer) throw refusal(`is not valid: ${answer.invalid}`);
    return answer.matches;
  }

  close(): void {
    this.#idle?.cancel();
    void this.#worker?.terminate();
    this.#worker = undefined;
  }

  async #run(job: FilterJob): Promise<FilterAnswer> {
    const { clientIdleMs, filterHeapMb, filterMs } = GATEWAY_LIMITS;
    this.#idle?.cancel();
    const worker = this.#worker ?? (await this.#start());
    const late = new AbortController();
    const deadline = this.#timers.after(filterMs, () => late.abort());
    try {
      worker.postMessage(job);
      const [answer] = await once(worker, "message", { signal: late.signal });
      this.#idle = this.#timers.after(clientIdleMs, () => this.close());
      return answer as FilterAnswer;
    } catch {
      this.close();
      const limit = late.signal.aborted ? `${filterMs} ms` : `${filterHeapMb} MB`;
      throw refusal(`needed more than ${limit} for ${job.records.length} records; simplify it`);
    } finally {
      deadline.cancel();
    }
  }

  async #start(): Promise<Worker> {
    const resourceLimits = { maxOldGenerationSizeMb: GATEWAY_LIMITS.filterHeapMb };
    const worker = new Worker(THREAD_FILE, { name: "record-filter", resourceLimits });
    // The job that waits gets the error. Without a listener it would end the process.
    worker.on("error", () => undefined);
    worker.on("exit", () => {
      if (this.#worker === worker) this.#worker = undefined;
    });
    await once(worker, "message");
    worker.unref();
    this.#worker = worker;
    return worker;
  }
}

function inputOf({ headers, key, offset, partition, timestamp, value }: RawRecord): FilterInput {
  return {
    partition,
    offset,
    timestamp,
    key: key?.toString() ?? null,
    value: value?.toString() ?? null,
    headers: headers.map((header) => [header.key, header.value?.toString() ?? null]),
  };
}

function refusal(reason: string): OttlaError {
  return new OttlaError("INVALID_REQUEST", `filter ${reason}`, { field: "filter" });
}
