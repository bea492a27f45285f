/**
 * Runs work whose cost a client chooses in workers, with a limit on its memory and CPU time, so
 * that a job cannot delay heartbeats or end the broker. Workers end when they are idle.
 *
 * One quick job and one long job run at a time, so quick jobs never wait for a long one. A job is
 * quick until it has used a tenth of its CPU time, or much memory. If another long job is running then, it is stopped
 * and later starts again as a long job. Jobs must therefore have no effects.
 */
import type { Timer, Timers } from "../../ports/clock.ts";
import { type JobOwner, JobQueue } from "./job-queue.ts";
import { type JobResult, JobWorker, type JobWorkerOptions } from "./job-worker.ts";

export interface JobThreadOptions<Job> extends JobWorkerOptions {
  /** CPU time, so that a busy or paused machine fails no job. */
  readonly jobMs: number;
  readonly idleMs: number;
  /** Makes the error for a job that needed more than `limit`, such as "256 MB". */
  readonly exceeded: (limit: string, job: Job) => Error;
  /** Makes the retriable error for a job that did not get its turn. */
  readonly busy: (reason: string) => Error;
}

interface Task<Job, Answer> {
  readonly job: Job;
  readonly owner: JobOwner;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: Error) => void;
  ticksCount: number;
}

interface Lane<Job, Answer> {
  readonly queue: JobQueue<Task<Job, Answer>>;
  running:
    | { readonly task: Task<Job, Answer>; readonly worker: JobWorker<Job, Answer> }
    | undefined;
}

const QUICK_SHARE = 0.1;
const TICK_MS = 25;
/** How long a job may wait and run. It is counted in ticks, so a pause of the process adds nothing. */
const PATIENCE_MS = 60_000;

export class JobThread<Job, Answer> {
  readonly #timers: Timers;
  readonly #options: JobThreadOptions<Job>;
  readonly #quick: Lane<Job, Answer> = { queue: new JobQueue(), running: undefined };
  readonly #long: Lane<Job, Answer> = { queue: new JobQueue(), running: undefined };
  readonly #lanes = [this.#long, this.#quick];
  #spare: JobWorker<Job, Answer> | undefined;
  #ticks: Timer | undefined;
  #idle: Timer | undefined;

  constructor(timers: Timers, options: JobThreadOptions<Job>) {
    this.#timers = timers;
    this.#options = options;
  }

  /** A job without an owner counts as a connection of its own. */
  run(job: Job, owner: JobOwner = { caller: "", connection: {} }): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#quick.queue.add({ job, owner, resolve, reject, ticksCount: 0 });
      this.#dispatch();
    });
  }

  /** Ends the workers and fails their jobs. The next job starts another. */
  close(): void {
    this.#dropJobs(() => "the broker is shutting down");
    this.#spare?.close();
    this.#spare = undefined;
    this.#dispatch();
  }

  #dispatch(): void {
    for (const lane of this.#lanes) {
      while (lane.running === undefined && lane.queue.jobs.size > 0) this.#start(lane);
    }
    this.#idle?.cancel();
    if (this.#lanes.some(({ running }) => running !== undefined)) {
      this.#ticks ??= this.#timers.every(TICK_MS, () => this.#tick());
      return;
    }
    this.#ticks?.cancel();
    this.#ticks = undefined;
    for (const { queue } of this.#lanes) queue.forgive();
    if (this.#spare === undefined) return;
    this.#idle = this.#timers.after(this.#options.idleMs, () => this.close());
  }

  #start(lane: Lane<Job, Answer>): void {
    const task = lane.queue.take() as Task<Job, Answer>;
    try {
      const worker =
        this.#spare?.hasEnded === false ? this.#spare : new JobWorker<Job, Answer>(this.#options);
      this.#spare = undefined;
      worker.run(task.job, (result) => this.#finish(task, worker, result));
      lane.running = { task, worker };
    } catch {
      task.reject(this.#options.busy(NO_THREAD));
    }
  }

  #finish(
    task: Task<Job, Answer>,
    worker: JobWorker<Job, Answer>,
    result: JobResult<Answer>,
  ): void {
    const { busy, exceeded, heapMb } = this.#options;
    for (const lane of this.#lanes) if (lane.running?.task === task) lane.running = undefined;
    if (result === "unavailable") task.reject(busy(NO_THREAD));
    else if (result === "failed") task.reject(exceeded(`${heapMb} MB`, task.job));
    else {
      task.resolve(result.answer);
      if (this.#spare === undefined && !worker.isLarge) this.#spare = worker;
      else worker.close();
    }
    this.#dispatch();
  }

  #tick(): void {
    const { exceeded, jobMs } = this.#options;
    const [long, quick] = [this.#long, this.#quick];
    this.#dropJobs((task) => {
      if (task.owner.signal?.aborted === true)
        return "the request ended before a worker had done its job";
      const isLate = ++task.ticksCount * TICK_MS > PATIENCE_MS;
      return isLate ? `the workers were busy for ${PATIENCE_MS} ms` : undefined;
    });
    if (long.running !== undefined && long.running.worker.usedMs > jobMs) {
      const { task, worker } = long.running;
      long.running = undefined;
      worker.close();
      task.reject(exceeded(`${jobMs} ms of CPU time`, task.job));
    }
    const { isLarge = false, usedMs = 0 } = quick.running?.worker ?? {};
    if (quick.running !== undefined && (isLarge || usedMs > jobMs * QUICK_SHARE)) {
      const { task, worker } = quick.running;
      for (const { queue } of this.#lanes) queue.charge(task.owner);
      if (long.running === undefined && long.queue.jobs.size === 0) long.running = quick.running;
      else {
        worker.close();
        long.queue.add(task);
      }
      quick.running = undefined;
    }
    this.#dispatch();
  }

  /** Fails the waiting and running jobs for which there is a reason. */
  #dropJobs(reasonFor: (task: Task<Job, Answer>) => string | undefined): void {
    for (const lane of this.#lanes) {
      const { queue, running } = lane;
      for (const task of running === undefined ? queue.jobs : [running.task, ...queue.jobs]) {
        const reason = reasonFor(task);
        if (reason === undefined) continue;
        task.reject(this.#options.busy(reason));
        queue.delete(task);
        if (task !== running?.task) continue;
        running.worker.close();
        lane.running = undefined;
      }
    }
  }
}

const NO_THREAD = "a worker process could not start, or was ended";
