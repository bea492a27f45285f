/** How full a disk is. */
import type { Disk } from "./contract.ts";

/** The thresholds of the alerts OttlaDiskFilling and OttlaDiskFull. */
const FILLING_SHARE = 0.85;
const FULL_BYTES = 320 * 1024 * 1024;
const STATES = ["fine", "filling", "full", "offline"] as const;

export interface DiskUse extends Disk {
  /** The used part, from 0 to 1. */
  readonly share: number;
  readonly state: (typeof STATES)[number];
}

/** Undefined if the broker could not measure the disk. */
export function diskUse(disk: Disk): DiskUse | undefined {
  const { totalBytes, usableBytes } = disk;
  if (disk.offline) return { ...disk, share: 1, state: "offline" };
  if (!totalBytes || usableBytes === null) return undefined;
  const share = 1 - usableBytes / totalBytes;
  if (usableBytes < FULL_BYTES) return { ...disk, share, state: "full" };
  return { ...disk, share, state: share > FILLING_SHARE ? "filling" : "fine" };
}

/** The disk in the worst state, and among those the fullest. */
export function fullest(disks: readonly DiskUse[]): DiskUse | undefined {
  const rank = ({ share, state }: DiskUse): number => 2 * STATES.indexOf(state) + share;
  return disks.toSorted((left, right) => rank(right) - rank(left))[0];
}
