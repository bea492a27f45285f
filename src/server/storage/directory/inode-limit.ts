import type { Inodes } from "../../../ports/files.ts";

/** Each write in flight may open a database, which takes up to seven inodes. */
const FLOOR_COUNT = 4_096;
/** The floor of a file system that has few inodes. */
const FLOOR_SHARE = 0.1;

/** Whether fewer inodes are free than `factor` times the floor, below which appends stop. */
export function lacksInodes(inodes: Inodes | undefined, factor = 1): boolean {
  if (inodes === undefined) return false;
  return inodes.freeCount < factor * Math.min(FLOOR_COUNT, FLOOR_SHARE * inodes.totalCount);
}
