/**
 * Frees the inodes that a start needs, in a directory whose own segments have used them all. Such a
 * directory may have no reserve yet, and the background merge runs only in a broker that has started.
 */
import type { Files } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";
import { segmentBase } from "../segments/keys.ts";

const LOCKING_COUNT = 8;
/** Enough for the reserve and the broker's own databases. */
const STARTING_COUNT = 512;

/** Removes some of LevelDB's info logs. That is harmless even if another process has the directory. */
export async function freeInodesToLock(files: Files, directory: string): Promise<void> {
  if (await hasInodes(files, directory, LOCKING_COUNT)) return;
  for (const path of [`${directory}/broker`, `${directory}/raft`])
    await removeInfoLogs(files, path);
  for await (const path of segmentsIn(files, directory)) {
    if (await hasInodes(files, directory, LOCKING_COUNT)) return;
    await removeInfoLogs(files, path);
  }
}

/** Merges small tables. The directory must be locked, with no segment open. */
export async function freeInodesToStart(
  { files, stores }: Ports,
  directory: string,
): Promise<void> {
  if (await hasInodes(files, directory, STARTING_COUNT)) return;
  for await (const path of segmentsIn(files, directory)) {
    // The background merge meets the same error, and reports it.
    while ((await stores.mergeTables?.(path).catch(() => undefined))?.freedCount) {
      if (await hasInodes(files, directory, STARTING_COUNT)) return;
    }
  }
}

async function hasInodes(files: Files, directory: string, count: number): Promise<boolean> {
  return ((await files.inodes?.(directory))?.freeCount ?? count) >= count;
}

async function removeInfoLogs(files: Files, database: string): Promise<void> {
  for (const name of ["LOG", "LOG.old"]) await files.remove(`${database}/${name}`);
}

async function* segmentsIn(files: Files, directory: string): AsyncGenerator<string> {
  for (const replica of await files.list(`${directory}/logs`)) {
    const path = `${directory}/logs/${replica}`;
    // An unreadable replica fails alone, when it is loaded.
    for (const name of await files.list(path).catch(() => [])) {
      if (segmentBase(name) !== undefined) yield `${path}/${name}`;
    }
  }
}
