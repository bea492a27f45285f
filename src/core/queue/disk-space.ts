/** The two steps that keep holds from filling a disk: bounded holds end, and then held topics take no writes. */

/** Bounded holds end below this share of free space, or below these bytes if that is less. */
const LOW_SHARE = 0.05;
const LOW_BYTES = 10 * 1024 ** 3;
/** Twice the free space at which a disk counts as full, so that other topics still have room. */
const LEAST_BYTES = 512 * 1024 ** 2;

export interface Space {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export function isLow({ freeBytes, totalBytes }: Space): boolean {
  return freeBytes < lowBytes(totalBytes);
}

export function isNearlyFull({ freeBytes, totalBytes }: Space): boolean {
  return freeBytes < Math.max(LEAST_BYTES, lowBytes(totalBytes) / 2);
}

function lowBytes(totalBytes: number): number {
  return Math.min(LOW_BYTES, LOW_SHARE * totalBytes);
}
