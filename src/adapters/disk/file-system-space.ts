/** The space and the inodes of a file system. */
import { execFile } from "node:child_process";
import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { promisify } from "node:util";
import { existingAncestor, isMissing } from "./durable-directory.ts";

const USUAL_BLOCK_BYTES = 4_096;
const STAT_TIMEOUT_MS = 2_000;

/** By the path and the size that Node reports. */
const blockSizes = new Map<string, Promise<number>>();

export interface Space {
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly freeInodesCount: number;
  readonly inodesCount: number;
}

/** Of the file system that holds `path`, or would hold it. */
export async function spaceOf(path: string): Promise<Space> {
  let stats: StatsFs;
  try {
    stats = await statfs(path);
  } catch (thrown) {
    if (!isMissing(thrown)) throw thrown;
    const above = await existingAncestor(path);
    if (above === path) throw thrown;
    return await spaceOf(above);
  }
  const blockBytes = await blockBytesOf(path, stats);
  return {
    freeBytes: stats.bavail * blockBytes,
    totalBytes: stats.blocks * blockBytes,
    freeInodesCount: stats.ffree,
    inodesCount: stats.files,
  };
}

/**
 * Linux counts blocks of `frsize`, and `bsize` is the best size for a transfer. In Docker Desktop's shared
 * folders that is 256 times as much. Only recent versions of Node report `frsize`, so `stat` is asked.
 */
async function blockBytesOf(
  path: string,
  { bsize, frsize }: StatsFs & { readonly frsize?: number },
): Promise<number> {
  if (frsize) return frsize;
  if (process.platform !== "linux" || bsize <= USUAL_BLOCK_BYTES) return bsize;
  const key = `${bsize} ${path}`;
  const known =
    blockSizes.get(key) ??
    promisify(execFile)("stat", ["-f", "-c", "%S", "--", path], { timeout: STAT_TIMEOUT_MS }).then(
      ({ stdout }) => Number(stdout) || bsize,
      () => bsize,
    );
  blockSizes.set(key, known);
  return await known;
}
