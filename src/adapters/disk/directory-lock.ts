/**
 * Allows one process per data directory. The lock is LevelDB's lock on an empty database. It is a
 * kernel lock, so it is released however the process dies, and it works between containers that
 * share a volume. A PID file would do neither: after kill -9 the id may belong to another process,
 * and in containers every broker may be process 1.
 */
import { rm } from "node:fs/promises";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { FileLock } from "../../ports/files.ts";
import type { KeyValueStore } from "../../ports/key-value-store.ts";
import { openEmptyStore } from "../leveldb/level-stores.ts";

/** The lock is inside the data directory. `Files.list` hides it. */
export const LOCK_NAME = ".lock";
const WRITE_BUFFER_BYTES = 64 * 1024;

/** LevelDB refuses a second lock in one process by closing the file, which also releases the first. */
const taken = new Set<string>();

/** Rejects with DIRECTORY_LOCKED. */
export async function lockDirectory(path: string): Promise<FileLock> {
  if (taken.has(path)) throw inUse(path);
  taken.add(path);
  try {
    const store = await openLock(path, `${path}/${LOCK_NAME}`);
    return { release: () => store.close().finally(() => taken.delete(path)) };
  } catch (thrown) {
    taken.delete(path);
    throw thrown;
  }
}

function inUse(path: string, cause?: unknown): OttlaError {
  const message = `log.dirs: ${path} is in use by another process`;
  return new OttlaError("DIRECTORY_LOCKED", message, { cause, field: "log.dirs" });
}

async function openLock(path: string, place: string): Promise<KeyValueStore> {
  const options = { writeBufferBytes: WRITE_BUFFER_BYTES };
  try {
    return await openEmptyStore(place, options);
  } catch (thrown) {
    const error = toOttlaError(thrown);
    if (error.code === "DIRECTORY_LOCKED") throw inUse(path, thrown);
    // A power loss may have damaged the lock database. It is empty, so it can be recreated.
    if (error.code !== "DIRECTORY_DAMAGED") throw thrown;
    await rm(place, { recursive: true, force: true });
    return openEmptyStore(place, options);
  }
}
