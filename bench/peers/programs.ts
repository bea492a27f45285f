/** Runs child processes, and reads CPU time and memory from `/proc`. Linux only. */

import { spawn } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { processSeconds } from "../workloads/processor.ts";

const CLOCK_TICKS_PER_SECOND = 100;
const SYNC_MS = 180_000;
const SETTLE_PERIOD_MS = 150;
const SETTLE_TRIES = 8;
const SETTLED_SHARE = 0.3;

const undo = new Set<() => void>();

/** Registers a synchronous cleanup for when this process exits. Returns a function that cancels it. */
export function atExit(action: () => void): () => void {
  undo.add(action);
  return () => undo.delete(action);
}

/** Makes a signal end this process and everything that it started. */
export function endOnSignals(): void {
  process.once("exit", () => {
    for (const action of undo) action();
  });
  // Only `process.exit` runs the "exit" handlers, including those of a cluster.
  process.once("SIGINT", () => process.exit(130));
  process.once("SIGTERM", () => process.exit(143));
  process.once("SIGHUP", () => process.exit(129));
}

export interface RunOptions {
  /** After this time the program is killed, and the promise rejects. */
  readonly timeoutMs: number;
  readonly input?: string;
  readonly environment?: Readonly<Record<string, string>>;
}

/** The standard output of a program. Rejects with its output unless it exits with 0. */
export function outputOf(
  [command = "", ...rest]: readonly string[],
  { timeoutMs, environment = {}, input = "" }: RunOptions,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, rest, {
      stdio: "pipe",
      env: { ...process.env, ...environment },
    });
    // A program that exits without reading its input is reported by its exit code.
    child.stdin.on("error", () => undefined).end(input);
    const cancel = atExit(() => child.kill("SIGKILL"));
    let output = "";
    let errors = "";
    let late = false;
    child.stdout.on("data", (chunk: Buffer) => {
      output += chunk.toString();
    });
    child.stderr.on("data", (chunk: Buffer) => {
      errors = `${errors}${chunk.toString()}`.slice(-2_000);
    });
    const timer = setTimeout(() => {
      late = true;
      child.kill("SIGKILL");
    }, timeoutMs);
    const ended = (error?: Error) => {
      clearTimeout(timer);
      cancel();
      if (error === undefined) resolve(output);
      else reject(error);
    };
    child.once("error", ended);
    child.once("close", (code, signal) => {
      if (code === 0) return ended();
      const how = late ? `killed after ${timeoutMs} ms` : `exited with ${code ?? signal}`;
      ended(new Error(`${[command, ...rest].join(" ")}: ${how}: ${output}${errors}`.trim()));
    });
  });
}

/** Total resident memory in MB: the current one (VmRSS), or the peak (VmHWM). */
export function residentMegabytes(
  pids: readonly number[],
  field: "VmRSS" | "VmHWM" = "VmRSS",
): number {
  let kilobytes = 0;
  for (const pid of pids) {
    const found = new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(
      readFileSync(`/proc/${pid}/status`, "utf8"),
    );
    if (found === null) throw new Error(`process ${pid} has exited`);
    kilobytes += Number(found[1]);
  }
  return (kilobytes * 1024) / 1e6;
}

/** Total CPU time of the processes, in seconds. */
export function processorSeconds(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + processSeconds(pid), 0);
}

/**
 * Bytes written to the block device that holds `directory`, by all processes. A process's own count
 * would be too high, because it adds a whole page-cache folio each time that a part of it changes.
 */
export function deviceBytes(directory: string): number {
  const { dev } = statSync(directory);
  const file = `/sys/dev/block/${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}/stat`;
  if (!existsSync(file)) {
    throw new Error(`${directory} has no block device; set TMPDIR to a directory on ext4 or XFS`);
  }
  // The seventh field counts written sectors of 512 bytes.
  return Number(readFileSync(file, "utf8").trim().split(/\s+/)[6]) * 512;
}

/** Total CPU time of the JIT compiler threads of JVMs, in seconds. */
export function compilerSeconds(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids.filter(isAlive)) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      try {
        const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, "utf8");
        if (!/\(C[12] Compiler/.test(stat)) continue;
        const fields = fieldsOf(stat);
        ticks += Number(fields[11]) + Number(fields[12]);
      } catch {
        // The thread has ended since the directory was listed.
      }
    }
  }
  return ticks / CLOCK_TICKS_PER_SECOND;
}

/** Flushes the page cache and waits briefly for a quiet machine, so that loads do not overlap. */
export async function settle(): Promise<void> {
  await outputOf(["sync"], { timeoutMs: SYNC_MS });
  for (let tries = 0; tries < SETTLE_TRIES; tries++) {
    if ((await busyShare(SETTLE_PERIOD_MS)) < SETTLED_SHARE) return;
  }
}

export function wait(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Seconds since the first of the processes was started; the kernel counts in hundredths. */
export function secondsSinceStart(pids: readonly number[]): number {
  const uptime = Number(readFileSync("/proc/uptime", "utf8").split(" ")[0]);
  // Field 22 is the start time, in ticks since boot.
  return uptime - Math.min(...pids.map((pid) => Number(statOf(pid)[19]) / CLOCK_TICKS_PER_SECOND));
}

/** The share of all cores that is busy during the next `ms`, in [0, 1]. */
export async function busyShare(ms: number): Promise<number> {
  const before = processorTicks();
  await wait(ms);
  const after = processorTicks();
  return 1 - (after.idle - before.idle) / Math.max(1, after.all - before.all);
}

function processorTicks(): { readonly idle: number; readonly all: number } {
  const [first = ""] = readFileSync("/proc/stat", "utf8").split("\n");
  // user nice system idle iowait irq softirq steal. Waiting for the disk counts as busy.
  const ticks = first.split(/\s+/).slice(1, 9).map(Number);
  return { idle: ticks[3] ?? 0, all: ticks.reduce((sum, each) => sum + each, 0) };
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

function statOf(pid: number): string[] {
  return fieldsOf(readFileSync(`/proc/${pid}/stat`, "utf8"));
}

/** The fields of a `stat` file from the third on. The second is a name that may contain spaces. */
function fieldsOf(stat: string): string[] {
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}
