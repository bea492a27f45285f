/** Directory operations that survive a power loss. */

import { mkdir, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { type ErrorCode, OttlaError } from "../../core/model/errors.ts";
import { briefFiles } from "./brief-files.ts";
import { open } from "./open-file.ts";
import { makePrivateDirectory, PRIVATE_DIRECTORY_MODE } from "./private-files.ts";

/**
 * Makes the entries of a directory durable: new files, renames, removals. Windows cannot sync a
 * directory (EPERM); there, NTFS journals these changes and the call only checks that it exists.
 */
export async function syncDirectory(path: string): Promise<void> {
  if (process.platform === "win32") {
    await stat(path);
    return;
  }
  await briefFiles.run(async () => {
    const handle = await open(path, "r");
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  });
}

/**
 * Creates a private directory and its missing parents. Each is durable in its parent once this resolves.
 */
export async function makeDurableDirectory(path: string): Promise<void> {
  const first = await makePrivateDirectory(path).catch(async (thrown: unknown) => {
    if (!isMissing(thrown)) throw thrown;
    // Node's recursive form reports a full disk as ENOENT. The plain form gives the real error.
    await mkdir(path, PRIVATE_DIRECTORY_MODE);
    return path;
  });
  if (first === undefined) return;
  const above = dirname(first);
  for (let directory = dirname(path); ; directory = dirname(directory)) {
    await syncDirectory(directory);
    if (directory === above || directory === dirname(directory)) return;
  }
}

/** The nearest directory at or above `path` that exists. */
export async function existingAncestor(path: string): Promise<string> {
  for (let directory = path; ; directory = dirname(directory)) {
    if (directory === dirname(directory)) return directory;
    try {
      await stat(directory);
      return directory;
    } catch (thrown) {
      if (!isMissing(thrown)) throw thrown;
    }
  }
}

export function isMissing(thrown: unknown): boolean {
  return (thrown as { readonly code?: unknown }).code === "ENOENT";
}

/** Maps a system error to DISK_FULL or KAFKA_STORAGE_ERROR. */
export function storageError(thrown: unknown, what: string): OttlaError {
  if (thrown instanceof OttlaError) return thrown;
  const { code } = thrown as { readonly code?: unknown };
  const full: ErrorCode =
    code === "ENOSPC" || code === "EDQUOT" ? "DISK_FULL" : "KAFKA_STORAGE_ERROR";
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return new OttlaError(full, `${what}: ${message}`, { cause: thrown });
}
