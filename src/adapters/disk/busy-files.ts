/**
 * Windows refuses to rename or remove a file that another program has open, or a directory above it.
 * Virus scanners and indexers open every new file for a moment, so these calls are retried there.
 */
import { rename as renameOnce, rm } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

const BUSY_CODES: readonly unknown[] = ["EPERM", "EACCES", "EBUSY", "ENOTEMPTY"];
const DELAYS_MS = process.platform === "win32" ? [10, 20, 50, 100, 200, 500, 1_000, 2_000] : [];

export function rename(from: string, to: string): Promise<void> {
  return retryWhileBusy(() => renameOnce(from, to));
}

/** Removes a file or a whole directory, if it exists. */
export function remove(path: string): Promise<void> {
  return retryWhileBusy(() => rm(path, { recursive: true, force: true }));
}

export async function retryWhileBusy(
  change: () => Promise<void>,
  delaysMs: readonly number[] = DELAYS_MS,
): Promise<void> {
  for (const delayMs of delaysMs) {
    try {
      return await change();
    } catch (thrown) {
      if (!BUSY_CODES.includes((thrown as NodeJS.ErrnoException).code)) throw thrown;
    }
    await sleep(delayMs);
  }
  await change();
}
