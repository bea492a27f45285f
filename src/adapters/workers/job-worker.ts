/**
 * One worker that answers jobs, and the CPU time that it uses. It is a process, because a thread's heap
 * limit does not count buffers, and one large allocation beyond that limit aborts the whole process.
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { parentPort } from "node:worker_threads";
import { PACKAGE_ROOT } from "../system/package-root.ts";

export interface JobWorkerOptions {
  /** The path below `dist` of the module that calls `serveJobs`. */
  readonly file: string;
  readonly heapMb: number;
}

/** `failed`: the job ended the worker. `unavailable`: the worker ended for another reason. */
export type JobResult<Answer> = { readonly answer: Answer } | "failed" | "unavailable";

/** From the worker's process. */
export type JobReport<Answer> =
  | "ready"
  | "failed"
  | ({ readonly isLarge: boolean } & ({ readonly usedMs: number } | { readonly answer: Answer }));

/** How V8 ends a process that is out of memory. Windows has the exit code instead of a signal. */
const ABORTS: readonly unknown[] = ["SIGABRT", "SIGTRAP", "SIGILL", 134];

export class JobWorker<Job, Answer> {
  /** The CPU time of the current job. Starting the worker does not count. */
  usedMs = 0;
  /** It holds much memory, which it may never return. */
  isLarge = false;
  hasEnded = false;
  readonly #process: ChildProcess;
  #isReady = false;
  #current: { readonly job: Job; readonly done: (result: JobResult<Answer>) => void } | undefined;

  constructor({ file, heapMb }: JobWorkerOptions) {
    const dist = join(PACKAGE_ROOT, "dist");
    this.#process = fork(
      join(dist, "adapters/workers/job-process.js"),
      [join(dist, file), `${heapMb}`],
      {
        serialization: "advanced",
        stdio: ["ignore", "ignore", "ignore", "ipc"],
        // The broker's flags would override the heap limit.
        execArgv: [],
        env: { ...process.env, NODE_OPTIONS: yarnOptions() },
        // Windows would open a console for the child of a detached broker. The types lack the option.
        ...{ windowsHide: true },
      },
    );
    this.#process.on("message", (report) => this.#onReport(report as JobReport<Answer>));
    this.#process.on("error", () => this.#end(false));
    this.#process.on("close", (code, signal) => this.#end(ABORTS.includes(signal ?? code)));
    this.#process.unref();
    this.#process.channel?.unref();
  }

  run(job: Job, done: (result: JobResult<Answer>) => void): void {
    this.#current = { job, done };
    this.usedMs = 0;
    this.#post();
  }

  /** The current job gets no result. */
  close(): void {
    this.#current = undefined;
    this.hasEnded = true;
    if (this.#process.pid !== undefined) this.#process.kill("SIGKILL");
  }

  #onReport(report: JobReport<Answer>): void {
    if (report === "failed") this.#end(true);
    else if (report === "ready") {
      this.#isReady = true;
      this.#post();
    } else if ("usedMs" in report) {
      this.usedMs = report.usedMs;
      this.isLarge = report.isLarge;
    } else {
      this.isLarge = report.isLarge;
      const done = this.#current?.done;
      this.#current = undefined;
      done?.(report);
    }
  }

  #post(): void {
    if (this.#isReady && this.#current !== undefined)
      this.#process.send(this.#current.job as object);
  }

  #end(isJobsFault: boolean): void {
    if (this.hasEnded) return;
    const done = this.#current?.done;
    this.close();
    done?.(isJobsFault && this.#isReady ? "failed" : "unavailable");
  }
}

/** Under Yarn's Plug'n'Play, a process finds packages only through the hooks that Yarn preloads. */
function yarnOptions(): string {
  const quoted = process.execArgv.map((word) => JSON.stringify(word));
  const given = [process.env["NODE_OPTIONS"], ...quoted].join(" ");
  const words: string[] = given.match(/(?:"(?:\\.|[^"\\])*"|[^\s"])+/g) ?? [];
  const hooks = words.flatMap((word, at) => {
    if (!/\.pnp\.(?:cjs|loader\.mjs)"?$/.test(word)) return [];
    return /^"?--/.test(word) ? [word] : [words[at - 1], word];
  });
  return hooks.join(" ");
}

/** The worker's side: answers each job in turn. */
export function serveJobs<Job, Answer>(answer: (job: Job) => Answer): void {
  parentPort?.on("message", (job: Job) => parentPort?.postMessage(answer(job)));
  parentPort?.postMessage("ready");
}
