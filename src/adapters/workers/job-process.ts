/**
 * The entry point of a `JobWorker`'s process. The jobs run in a thread, so that this one can measure
 * them, and can exit when the broker has gone.
 */
import { Worker } from "node:worker_threads";
import { closeInheritedFiles } from "../leveldb/inherited-files.ts";
import type { JobReport } from "./job-worker.ts";

const CHECK_MS = 10;
/** For Node itself, a job's input and its buffers. */
const BESIDES_HEAP_MB = 128;
const LARGE_MB = 192;

closeInheritedFiles();

const [file = "", heap = ""] = process.argv.slice(2);
const heapMb = Number(heap);
const worker = new Worker(file, { resourceLimits: { maxOldGenerationSizeMb: heapMb } });
let checks: NodeJS.Timeout | undefined;

function rssMb(): number {
  return process.memoryUsage.rss() / 2 ** 20;
}

function report(message: JobReport<unknown>): void {
  process.send?.(message, undefined, undefined, () => undefined);
}

/** `process.exit` would wait for the thread, which may be within one long allocation. */
function exit(): void {
  process.kill(process.pid, "SIGKILL");
}

function fail(): void {
  process.send?.("failed" satisfies JobReport<unknown>, undefined, undefined, exit);
}

worker.once("message", () => {
  worker.on("message", (answer: unknown) => {
    clearInterval(checks);
    report({ answer, isLarge: rssMb() > LARGE_MB });
  });
  report("ready");
});
worker.on("error", fail);
process.on("disconnect", exit);
process.on("message", (job: unknown) => {
  const start = process.cpuUsage();
  checks = setInterval(() => {
    const { system, user } = process.cpuUsage(start);
    if (rssMb() > heapMb + BESIDES_HEAP_MB) fail();
    else report({ usedMs: (system + user) / 1_000, isLarge: rssMb() > LARGE_MB });
  }, CHECK_MS);
  worker.postMessage(job);
});
