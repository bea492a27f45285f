/**
 * The thread of one `BackgroundCleaner`, which `cleaner-threads.ts` starts. Whoever serves clients in
 * this process gets the processor first.
 */
import { readlinkSync } from "node:fs";
import { constants, cpus, setPriority } from "node:os";
import { performance } from "node:perf_hooks";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { OttlaError } from "../model/errors.ts";
import type { Offset } from "../model/ids.ts";
import {
  BatchCleaner,
  type CleanedBatches,
  type CleaningRules,
  type MappedBatches,
  type OpenBatch,
} from "../record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../record/offset-map.ts";
import { SparePace } from "./spare-pace.ts";

export interface CleanerCall {
  /** Below `from` nothing is mapped; with `rules` the batches are cleaned. */
  readonly call: { readonly from: Offset } | { readonly rules: CleaningRules };
  /** No rest follows it. */
  readonly isUrgent: boolean;
  /** Their records lie in shared memory, which is this thread's until it has answered. */
  readonly batches: readonly OpenBatch[];
}

/** Refused is a log that is corrupt; any other failure ends the thread. */
export type CleanerAnswer = MappedBatches | CleanedBatches | { readonly refusal: string };

/** Linux has priorities for threads; elsewhere this one has that of all others. */
function giveWay(): void {
  try {
    const thread = Number(readlinkSync("/proc/thread-self").split("/").at(-1));
    setPriority(thread, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // No such file, or it is forbidden: it is a thread of its own at least.
  }
}

function resultOf(cleaner: BatchCleaner, { batches, call }: CleanerCall): CleanerAnswer {
  try {
    return "from" in call ? cleaner.map(batches, call.from) : cleaner.clean(batches, call.rules);
  } catch (thrown) {
    if (!(thrown instanceof OttlaError) || thrown.code !== "CORRUPT_MESSAGE") throw thrown;
    return { refusal: thrown.message };
  }
}

/** What is handed over instead of copied. */
function buffersOf(result: CleanerAnswer): ArrayBuffer[] {
  const cleaned = "batches" in result ? result.batches : [];
  return cleaned.flatMap((batch) =>
    typeof batch === "string" ? [] : [batch.bytes.buffer as ArrayBuffer],
  );
}

const OBSERVE_MS = 100;
/** Shorter ones are made up for later. */
const REST_MS_LEAST = 1;

/**
 * Rests between calls as `SparePace` says. The priority alone would not do: Linux compares it within a
 * session or a container only, and neighbours may be brokers too.
 */
class Rests {
  readonly #pace = new SparePace();
  readonly #sleep = new Int32Array(new SharedArrayBuffer(4));
  #times = processorTimes();
  #timesMs = performance.now();

  after(bytes: number, beganMs: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#timesMs >= OBSERVE_MS) {
      const { idle, total } = this.#times;
      this.#times = processorTimes();
      this.#timesMs = nowMs;
      const passed = this.#times.total - total;
      // Where nobody counts it, the priority has to do.
      this.#pace.observe(passed > 0 ? (this.#times.idle - idle) / passed : 1);
    }
    const restMs = this.#pace.restMs(bytes, beganMs, nowMs);
    if (restMs >= REST_MS_LEAST) Atomics.wait(this.#sleep, 0, 0, restMs);
  }
}

function processorTimes(): { readonly idle: number; readonly total: number } {
  const times = cpus().map((each) => each.times);
  const idle = times.reduce((sum, each) => sum + each.idle, 0);
  const total = times.flatMap((each) => Object.values(each)).reduce((sum, ms) => sum + ms, 0);
  return { idle, total };
}

giveWay();
const rests = new Rests();
const port = parentPort as MessagePort;
const cleaner = new BatchCleaner(workerData as OffsetMapOptions);
port.on("message", (call: CleanerCall) => {
  const beganMs = performance.now();
  const answer = resultOf(cleaner, call);
  const bytes = call.batches.reduce((sum, { section }) => sum + section.length, 0);
  if (!call.isUrgent) rests.after(bytes, beganMs);
  port.postMessage(answer, buffersOf(answer));
});
