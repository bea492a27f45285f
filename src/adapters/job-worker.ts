/** One worker thread that answers jobs, and the CPU time that it uses. */
import { readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { parentPort, Worker } from "node:worker_threads";
import { PACKAGE_ROOT } from "./package-root.ts";

export interface JobWorkerOptions {
  readonly name: string;
  /** The path below `dist` of the module that calls `serveJobs`. */
  readonly file: string;
  readonly heapMb: number;
}

/** `failed`: the job ended the thread. `unavailable`: the thread could not start. */
export type JobResult<Answer> = { readonly answer: Answer } | "failed" | "unavailable";

/** Linux reports CPU time in hundredths of a second. */
const MS_PER_TICK = 10;

export class JobWorker<Job, Answer> {
  readonly #worker: Worker;
  #ready: { readonly statFile: string | undefined } | undefined;
  #current: { readonly job: Job; readonly done: (result: JobResult<Answer>) => void } | undefined;
  #startCpuMs = 0;
  #hasEnded = false;

  constructor({ file, heapMb, name }: JobWorkerOptions) {
    const resourceLimits = { maxOldGenerationSizeMb: heapMb };
    this.#worker = new Worker(join(PACKAGE_ROOT, "dist", file), { name, resourceLimits });
    this.#worker.on("message", (message: unknown) => {
      if (this.#ready !== undefined) return this.#finish({ answer: message as Answer });
      this.#ready = { statFile: message as string | undefined };
      this.#post();
    });
    // Without a listener an error would end the process. The exit follows it.
    this.#worker.on("error", () => undefined);
    this.#worker.on("exit", () => {
      this.#hasEnded = true;
      this.#finish(this.#ready === undefined ? "unavailable" : "failed");
    });
    this.#worker.unref();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** The CPU time of the current job. Starting the thread does not count. */
  get usedMs(): number {
    return this.#ready === undefined ? 0 : cpuMs(this.#ready.statFile) - this.#startCpuMs;
  }

  run(job: Job, done: (result: JobResult<Answer>) => void): void {
    this.#current = { job, done };
    if (this.#ready !== undefined) this.#post();
  }

  /** The current job gets no result. */
  close(): void {
    this.#current = undefined;
    void this.#worker.terminate();
  }

  #post(): void {
    if (this.#current === undefined) return;
    this.#startCpuMs = cpuMs(this.#ready?.statFile);
    this.#worker.postMessage(this.#current.job);
  }

  #finish(result: JobResult<Answer>): void {
    const current = this.#current;
    this.#current = undefined;
    current?.done(result);
  }
}

/** The thread's side: answers each job in turn. */
export function serveJobs<Job, Answer>(answer: (job: Job) => Answer): void {
  parentPort?.on("message", (job: Job) => parentPort?.postMessage(answer(job)));
  parentPort?.postMessage(ownStatFile());
}

function ownStatFile(): string | undefined {
  try {
    return `/proc/${readlinkSync("/proc/thread-self")}/stat`;
  } catch {
    return undefined;
  }
}

/**
 * NaN, which passes no deadline, if the time cannot be read. Node 20 cannot tell a thread's CPU time,
 * so outside Linux it is the time of the process less the event loop's share.
 */
function cpuMs(statFile: string | undefined): number {
  if (statFile === undefined) {
    const { system, user } = process.cpuUsage();
    return (system + user) / 1_000 - performance.eventLoopUtilization().active;
  }
  try {
    const text = readFileSync(statFile, "latin1");
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    return (Number(fields[11]) + Number(fields[12])) * MS_PER_TICK;
  } catch {
    return Number.NaN;
  }
}
