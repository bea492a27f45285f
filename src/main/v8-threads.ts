/**
 * Lowers the priority of V8's background threads. They compile for the first minutes of a new load,
 * and on a machine with few cores they would otherwise delay requests by milliseconds.
 */
import { readdirSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";

/** The first threads that Node starts: V8's scheduler of delayed tasks and its four workers. */
const V8_THREADS_COUNT = 5;
/** At this distance a thread still gets a tenth of a busy core. */
const NICE_INCREMENT = 10;

/** Does nothing outside Linux, where priorities are per process, or with `--v8-pool-size`. */
export function lowerV8ThreadPriority(): void {
  const options = [...process.execArgv, process.env["NODE_OPTIONS"] ?? ""].join(" ");
  if (process.platform !== "linux" || /v8[-_]pool[-_]size/.test(options)) return;
  try {
    const nice = Math.min(getPriority() + NICE_INCREMENT, constants.priority.PRIORITY_LOW);
    for (const id of v8Threads(process.pid, "self")) setPriority(id, nice);
  } catch {
    // A sandbox may hide /proc or forbid the call. The broker works without it.
  }
}

/** The ids of V8's background threads in a Node process on Linux. `entry` is its name in /proc. */
export function v8Threads(pid: number, entry = String(pid)): number[] {
  // `readdirSync` sorts ids as text, and the kernel's ids wrap around.
  const rank = (id: number): number => (id >= pid ? id : id + 2 ** 32);
  const [main, ...others] = readdirSync(`/proc/${entry}/task`)
    .map(Number)
    .sort((a, b) => rank(a) - rank(b));
  // The ids are of no use if /proc belongs to another PID namespace.
  return main === pid ? others.slice(0, V8_THREADS_COUNT) : [];
}
