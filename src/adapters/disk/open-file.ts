import fs from "node:fs";
import { type FileHandle, open as openHandle } from "node:fs/promises";
import { promisify } from "node:util";
import { PRIVATE_FILE_MODE } from "./private-files.ts";

/** Node's `open`, for private files. Yarn's Plug'n'Play replaces that with one whose handles cannot sync. */
export async function open(path: string, flags: string | number): Promise<FileHandle> {
  const handle = await openHandle(path, flags, PRIVATE_FILE_MODE);
  if (!("pnp" in process.versions)) return handle;
  return Object.assign(handle, {
    sync: () => promisify(fs.fsync)(handle.fd),
    datasync: () => promisify(fs.fdatasync)(handle.fd),
  });
}
