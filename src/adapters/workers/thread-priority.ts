import { readlinkSync } from "node:fs";
import { constants, setPriority } from "node:os";

/** Only Linux has per-thread priorities. Elsewhere this thread keeps the process's priority. */
export function lowerThreadPriority(): void {
  try {
    const thread = Number(readlinkSync("/proc/thread-self").split("/").at(-1));
    setPriority(thread, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The file is missing or access is denied. The work still stays off the event loop.
  }
}
