/**
 * The thread of one cleaning at a time, started by `cleaner-threads.ts`. It runs at low
 * priority, so that the threads that serve clients get the CPU first.
 */
import { cpus } from "node:os";
import { performance } from "node:perf_hooks";
import { type MessagePort, parentPort } from "node:worker_threads";
import { OttlaError } from "../../core/model/errors.ts";
import type { Offset } from "../../core/model/ids.ts";
import {
  BatchCleaner,
  type CleanedBatches,
  type CleaningRules,
  type MappedBatches,
  type OpenBatch,
} from "../../core/record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../../core/record/offset-map.ts";
import { SparePace } from "./spare-pace.ts";
import { lowerThreadPriority } from "./thread-priority.ts";

/** Precedes the calls of a cleaning, and gets no answer. */
export interface CleanerStart {
  readonly options: OffsetMapOptions;
}

export interface CleanerCall {
  /**
   * With `from`, the keys at or above that offset are mapped. With `rules`, the batches are
   * cleaned.
   */
  readonly call: { readonly from: Offset } | { readonly rules: CleaningRules };
  /** The thread does not pause after an urgent call. */
  readonly isUrgent: boolean;
  /** The records are in shared memory, which belongs to this thread until it replies. */
  readonly batches: readonly OpenBatch[];
}

/** A refusal means that the log is corrupt. Any other failure ends the thread. */
export type CleanerAnswer = MappedBatches | CleanedBatches | { readonly refusal: string };

function resultOf(cleaner: BatchCleaner, { batches, call }: CleanerCall): CleanerAnswer {
  try {
    return "from" in call ? cleaner.map(batches, call.from) : cleaner.clean(batches, call.rules);
  } catch (thrown) {
    if (!(thrown instanceof OttlaError) || thrown.code !== "CORRUPT_MESSAGE") throw thrown;
    return { refusal: thrown.message };
  }
}

/** The buffers that are transferred instead of copied. */
function buffersOf(result: CleanerAnswer): ArrayBuffer[] {
  const cleaned = "batches" in result ? result.batches : [];
  return cleaned.flatMap((batch) =>
    typeof batch === "string" ? [] : [batch.bytes.buffer as ArrayBuffer],
  );
}

const OBSERVE_MS = 100;
/** Shorter pauses are added to a later one. */
const PAUSE_MS_MIN = 1;

/**
 * Pauses between calls as `SparePace` decides. A low priority alone is not enough: Linux compares
 * priorities only within a session or a container, and other brokers may share the machine.
 */
class Pauses {
  readonly #pace = new SparePace();
  readonly #sleep = new Int32Array(new SharedArrayBuffer(4));
  #times = cpuTimes();
  #timesMs = performance.now();

  after(bytes: number, beganMs: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#timesMs >= OBSERVE_MS) {
      const { idle, total } = this.#times;
      this.#times = cpuTimes();
      this.#timesMs = nowMs;
      const passed = this.#times.total - total;
      // If the system reports no CPU times, only the priority limits the thread.
      this.#pace.observe(passed > 0 ? (this.#times.idle - idle) / passed : 1);
    }
    const restMs = this.#pace.restMs(bytes, beganMs, nowMs);
    if (restMs >= PAUSE_MS_MIN) Atomics.wait(this.#sleep, 0, 0, restMs);
  }
}

function cpuTimes(): { readonly idle: number; readonly total: number } {
  const times = cpus().map((each) => each.times);
  const idle = times.reduce((sum, each) => sum + each.idle, 0);
  const total = times.flatMap((each) => Object.values(each)).reduce((sum, ms) => sum + ms, 0);
  return { idle, total };
}

lowerThreadPriority();
const port = parentPort as MessagePort;
let rests: Pauses;
let cleaner: BatchCleaner;
port.on("message", (call: CleanerStart | CleanerCall) => {
  if ("options" in call) {
    rests = new Pauses();
    cleaner = new BatchCleaner(call.options);
    return;
  }
  const beganMs = performance.now();
  const answer = resultOf(cleaner, call);
  const bytes = call.batches.reduce((sum, { section }) => sum + section.length, 0);
  if (!call.isUrgent) rests.after(bytes, beganMs);
  port.postMessage(answer, buffersOf(answer));
});
