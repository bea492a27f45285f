/** Shows a job's progress until it ends. The controller runs the job, so this only reads. */
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { MultiBar } from "cli-progress";
import type { Admin, ReassignmentJob } from "../../client/index.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { onStopSignals } from "../../main/stop-signals.ts";
import { note, type OutputFormat, writeJson, writeLine } from "../output.ts";
import { formatJob, formatProgress, isMoving, shareDone, titleOf } from "./wording.ts";

const POLL_MS = 500;
/** The time between lines in a pipe or a log. */
const LINE_MS = 5_000;
const BAR_COLUMNS = 20;

export const HOW_TO_CONTINUE = `The job continues in the cluster.
  Watch it:   ottla partition reassign progress --watch
  Cancel it:  ottla partition reassign cancel`;

interface Display {
  show(job: ReassignmentJob): Promise<void> | void;
  end?(): void;
}

export function printJob(job: ReassignmentJob, output: OutputFormat): Promise<void> {
  return output === "json" ? writeJson({ job }) : writeLine(formatJob(job));
}

/** Sets the exit code unless the job ends as the command asked. */
export async function followJob(
  admin: Admin,
  first: ReassignmentJob,
  output: OutputFormat,
): Promise<void> {
  const stop = new AbortController();
  const { signal } = stop;
  onStopSignals({ onStop: (name) => stop.abort(name) });
  const display = output === "table" && process.stderr.isTTY ? bar() : lines(output);
  let job: ReassignmentJob | null = first;
  try {
    while (job?.id === first.id && isMoving(job)) {
      await display.show(job);
      await sleep(POLL_MS, undefined, { signal });
      job = await admin.describeReassignment({ signal });
    }
  } catch (thrown) {
    display.end?.();
    note(HOW_TO_CONTINUE);
    if (!signal.aborted) throw thrown;
    process.exitCode = 128 + constants.signals[signal.reason as NodeJS.Signals];
    return;
  }
  display.end?.();
  if (job?.id !== first.id) {
    note(`error: the ${titleOf(first)} has ended, but another job has replaced its result`);
    process.exitCode = EXIT.REFUSED;
    return;
  }
  await printJob(job, output);
  const interrupted = job.state === "cancelled" && first.state === "running";
  if (interrupted || job.state === "failed") process.exitCode = EXIT.REFUSED;
}

function lines(output: OutputFormat): Display {
  let last = { atMs: Number.NEGATIVE_INFINITY, status: "" };
  return {
    async show(job) {
      const next = { atMs: performance.now(), status: `${job.state} ${job.message}` };
      if (next.status === last.status && next.atMs - last.atMs < LINE_MS) return;
      last = next;
      await printJob(job, output);
    },
  };
}

function bar(): Display {
  // There is one bar, but only this class of the library can print lines above it.
  const bars = new MultiBar({
    format: "{bar} {text}",
    barsize: BAR_COLUMNS,
    barCompleteChar: "\u2588",
    barIncompleteChar: "\u2591",
    clearOnComplete: true,
    linewrap: true,
    stream: process.stderr,
  });
  const line = bars.create(1, 0, { text: "" });
  let message = "";
  return {
    show(job) {
      if (job.message !== message && job.message !== "") bars.log(`${job.message}\n`);
      message = job.message;
      const full = formatProgress(job);
      const fits = BAR_COLUMNS + full.length < process.stderr.columns;
      const text = fits ? full : formatProgress({ ...job, throttleBytesPerSecond: null });
      line.update(shareDone(job), { text });
      bars.update();
    },
    end: () => bars.stop(),
  };
}
