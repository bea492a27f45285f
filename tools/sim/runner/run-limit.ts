/**
 * How long a run may take. What counts is what its process had of the processor: one that was
 * stopped, or that a busy machine left waiting, has not hung. Where that cannot be read, and for a
 * run that waits for something that never comes, real time counts in which this process ran itself.
 */
import { readFileSync } from "node:fs";

export const LIMIT_TICK_MS = 1_000;

/** A run may sleep for this multiple of its limit. Waiting for a core does not count. */
const PATIENCE = 5;
/** Linux counts for programs in these, whatever its own clock is. */
const PROC_TICK_MS = 10;
/** Of `/proc/<pid>/stat`, counted after the process's name: state, user and system time. */
const STATE_AT = 0;
const USER_AT = 11;
const SYSTEM_AT = 12;

function statFields(pid: number): readonly string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  } catch {
    return [];
  }
}

/** Whether a process is running or waiting for a core. False if the system does not say. */
export function isRunnable(pid: number): boolean {
  return statFields(pid)[STATE_AT] === "R";
}

/** Processor time of a process so far, in steps of 10 ms; undefined where nobody tells. */
export function cpuTimeMs(pid: number): number | undefined {
  const fields = statFields(pid);
  const ticks = Number(fields[USER_AT]) + Number(fields[SYSTEM_AT]);
  return Number.isFinite(ticks) ? ticks * PROC_TICK_MS : undefined;
}

export interface RunLimitOptions {
  readonly limitMs: number;
  readonly nowMs: number;
  readonly usedMs: number | undefined;
}

export class RunLimit {
  readonly #limitMs: number;
  readonly #usedBeforeMs: number | undefined;
  #lastMs: number;
  #awakeMs = 0;

  constructor({ limitMs, nowMs, usedMs }: RunLimitOptions) {
    this.#limitMs = limitMs;
    this.#usedBeforeMs = usedMs;
    this.#lastMs = nowMs;
  }

  /** To be asked every `LIMIT_TICK_MS`: whether the run has had its time. */
  isOver(nowMs: number, usedMs: number | undefined, runnable = false): boolean {
    if (!runnable) this.#awakeMs += Math.min(nowMs - this.#lastMs, 2 * LIMIT_TICK_MS);
    this.#lastMs = nowMs;
    if (this.#usedBeforeMs === undefined || usedMs === undefined) {
      return this.#awakeMs >= this.#limitMs;
    }
    return (
      usedMs - this.#usedBeforeMs >= this.#limitMs || this.#awakeMs >= PATIENCE * this.#limitMs
    );
  }
}
