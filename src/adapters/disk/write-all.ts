/** Positioned writes to a file descriptor. */
import fs from "node:fs";
import { promisify } from "node:util";

/** Whether O_DSYNC makes a write durable. macOS leaves it in the drive's cache, and Windows has no such flag. */
export const WRITES_SYNC: boolean = process.platform === "linux";

/** It costs less CPU per call than the method of `FileHandle`. */
const writev = promisify(fs.writev);

/** Returns the end. The system may write fewer bytes than requested when the disk is nearly full. */
export async function writeAll(
  fd: number,
  parts: readonly Uint8Array[],
  begin: number,
): Promise<number> {
  let at = begin;
  let left = parts;
  while (left.length > 0) {
    const { bytesWritten } = await writev(fd, left, at);
    at += bytesWritten;
    left = after(left, bytesWritten);
  }
  return at;
}

/** What remains of `parts` after their first `bytes`. Empty if no byte remains. */
export function after(parts: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  let skipped = bytes;
  for (let index = 0; index < parts.length; index++) {
    const part = parts[index] as Uint8Array;
    if (skipped < part.length) return [part.subarray(skipped), ...parts.slice(index + 1)];
    skipped -= part.length;
  }
  return [];
}
