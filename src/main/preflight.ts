/**
 * Checks the machine before the broker opens anything, so that an error names the cause that an
 * operator can fix instead of the first file that could not be written.
 */

import { constants } from "node:fs";
import { access, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { existingAncestor, isMissing } from "../adapters/disk/durable-directory.ts";
import { spaceOf } from "../adapters/disk/file-system-space.ts";
import { OPEN_FILES_LEAST, openFilesLimit } from "../adapters/system/open-files.ts";
import { requireNode } from "../adapters/system/runtime.ts";
import { type ErrorCode, OttlaError } from "../core/model/errors.ts";
import { FREE_SPACE_RESERVE_BYTES } from "../server/storage/directory/data-directory.ts";
import { RESERVE_NAME } from "../server/storage/directory/disk-reserve.ts";

const MIB = 1024 * 1024;
/**
 * With less memory the broker starts, but is OOM-killed under load. With a 20 MB/s producer and a
 * consumer reading everything back, a broker uses about 360 MiB, and does not survive on 256 MiB.
 */
export const MEMORY_LEAST_BYTES = 384 * MIB;
/** A broker that has data needs only enough to start and delete some, and may use its reserve. */
const FREE_LEAST_BYTES = MIB;

/** Exists in the root of many file systems, with access for root only. A log directory may be one. */
const OF_FILE_SYSTEM = "lost+found";

export interface Machine {
  /** The container's memory limit, or the machine's memory. */
  readonly memoryBytes: number;
  readonly openFilesLimit: number;
  readonly userId: number | undefined;
  freeBytes(path: string): Promise<number>;
}

export const thisMachine: Machine = {
  get memoryBytes(): number {
    return process.constrainedMemory() || Number.POSITIVE_INFINITY;
  },
  get openFilesLimit(): number {
    return openFilesLimit();
  },
  userId: process.getuid?.(),
  freeBytes: async (path) => (await spaceOf(path)).freeBytes,
};

/**
 * Rejects with UNSUPPORTED_RUNTIME, NOT_ENOUGH_MEMORY, NOT_ENOUGH_OPEN_FILES, DIRECTORY_READ_ONLY,
 * DIRECTORY_DENIED or DISK_FULL. Other problems are reported later, when the directory is opened.
 */
export async function checkMachine(
  config: { readonly logDirs: readonly string[] },
  machine: Machine = thisMachine,
): Promise<void> {
  requireNode("a broker");
  const { memoryBytes } = machine;
  if (memoryBytes < MEMORY_LEAST_BYTES) {
    throw new OttlaError(
      "NOT_ENOUGH_MEMORY",
      `this broker may use ${mebibytes(memoryBytes)} of memory; it needs ${mebibytes(MEMORY_LEAST_BYTES)}`,
    );
  }
  if (machine.openFilesLimit < OPEN_FILES_LEAST) {
    throw new OttlaError(
      "NOT_ENOUGH_OPEN_FILES",
      `the limit on open files (ulimit -n) is ${machine.openFilesLimit}; a broker needs at least ${OPEN_FILES_LEAST} file descriptors`,
    );
  }
  const refusals: unknown[] = [];
  let hasData = false;
  for (const directory of config.logDirs) {
    let place: string;
    try {
      place = await existingAncestor(directory);
      await checkWritable(directory, place, machine);
      if (place === directory) await readdir(place);
    } catch (thrown) {
      refusals.push(thrown);
      continue;
    }
    if (await checkContents(directory, place, machine)) hasData = true;
  }
  // A broker that has data in a working directory starts without those on dead drives.
  if (refusals.length > 0 && !hasData) throw refusals[0];
}

/** Returns whether a broker has used the directory. */
async function checkContents(directory: string, place: string, machine: Machine): Promise<boolean> {
  let used = false;
  let reserveBytes = 0;
  for (const name of place === directory ? await readdir(place) : []) {
    if (name === OF_FILE_SYSTEM) continue;
    // The directory may be writable but contain data written by another user's broker.
    await checkWritable(directory, join(place, name), machine);
    used ||= name === "meta.json";
    if (name === RESERVE_NAME) reserveBytes = (await stat(join(place, name))).size;
  }
  const freeBytes = (await machine.freeBytes(place)) + reserveBytes;
  const leastBytes = used ? FREE_LEAST_BYTES : FREE_SPACE_RESERVE_BYTES;
  if (freeBytes >= leastBytes) return used;
  throw new OttlaError(
    "DISK_FULL",
    `log.dirs: ${directory} has ${mebibytes(freeBytes)} free; a broker ${used ? "" : "without data "}needs at least ${mebibytes(leastBytes)}`,
    { field: "log.dirs" },
  );
}

async function checkWritable(directory: string, path: string, machine: Machine): Promise<void> {
  try {
    const about = await stat(path);
    const { R_OK, W_OK, X_OK } = constants;
    await access(path, about.isDirectory() ? R_OK | W_OK | X_OK : R_OK | W_OK);
  } catch (thrown) {
    if (isMissing(thrown)) return;
    throw await refusal(directory, path, { thrown, machine });
  }
}

async function refusal(
  directory: string,
  path: string,
  { thrown, machine }: { readonly thrown: unknown; readonly machine: Machine },
): Promise<OttlaError> {
  const { code: errno } = thrown as { readonly code?: unknown };
  const readOnly = errno === "EROFS";
  const code: ErrorCode = readOnly ? "DIRECTORY_READ_ONLY" : "DIRECTORY_DENIED";
  const owner = await stat(path).then(
    ({ uid }) => `, which belongs to user ${uid}`,
    () => "",
  );
  const what = readOnly
    ? `${path} is on a read-only file system`
    : `user ${machine.userId ?? "?"} may not write to ${path}${owner}`;
  const message = path === directory ? what : `${directory}: ${what}`;
  return new OttlaError(code, `log.dirs: ${message}`, { cause: thrown, field: "log.dirs" });
}

export function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / MIB)} MiB`;
}
