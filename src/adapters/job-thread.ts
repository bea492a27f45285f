/**
 * A worker thread for work whose cost a client chooses. It has a heap limit and a deadline per job,
 * so that a job cannot delay heartbeats or end the broker. It ends when it is idle.
 */
import { once } from "node:events";
import { join } from "node:path";
import { parentPort, Worker } from "node:worker_threads";
import type { Timer, Timers } from "../ports/clock.ts";
import { PACKAGE_ROOT } from "./package-root.ts";

export interface JobThreadOptions<Job> {
  readonly name: string;
  /** The path below `dist` of the module that calls `serveJobs`. */
  readonly file: string;
  readonly heapMb: number;
  readonly jobMs: number;
  readonly idleMs: number;
  /** Makes the error for a job that needed more than `limit`, such as "100 ms". */
  readonly exceeded: (limit: string, job: Job) => Error;
}

export class JobThread<Job, Answer> {
  readonly #timers: Timers;
  readonly #options: JobThreadOptions<Job>;
  #worker: Worker | undefined;
  #idle: Timer | undefined;
  /** Jobs run one at a time, so that a deadline is charged to the job that missed it. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(timers: Timers, options: JobThreadOptions<Job>) {
    this.#timers = timers;
    this.#options = options;
  }

  run(job: Job): Promise<Answer> {
    const running = this.#last.then(() => this.#run(job));
    this.#last = running.catch(() => undefined);
    return running;
  }

  /** Ends the thread. The next job starts another. */
  close(): void {
    this.#idle?.cancel();
    void this.#worker?.terminate();
    this.#worker = undefined;
  }

  async #run(job: Job): Promise<Answer> {
    const { exceeded, heapMb, idleMs, jobMs } = this.#options;
    this.#idle?.cancel();
    const worker = this.#worker ?? (await this.#start());
    const late = new AbortController();
    const deadline = this.#timers.after(jobMs, () => late.abort());
    try {
      worker.postMessage(job);
      const [answer] = await once(worker, "message", { signal: late.signal });
      if (this.#worker === worker) this.#idle = this.#timers.after(idleMs, () => this.close());
      return answer as Answer;
    } catch {
      this.close();
      throw exceeded(late.signal.aborted ? `${jobMs} ms` : `${heapMb} MB`, job);
    } finally {
      deadline.cancel();
    }
  }

  async #start(): Promise<Worker> {
    const { file, heapMb, name } = this.#options;
    const resourceLimits = { maxOldGenerationSizeMb: heapMb };
    const worker = new Worker(join(PACKAGE_ROOT, "dist", file), { name, resourceLimits });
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

/** The thread's side: answers each job in turn. */
export function serveJobs<Job, Answer>(answer: (job: Job) => Answer): void {
  parentPort?.on("message", (job: Job) => parentPort?.postMessage(answer(job)));
  parentPort?.postMessage("ready");
}
