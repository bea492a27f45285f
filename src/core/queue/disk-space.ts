/**
 * The steps that keep holds from filling a disk: those of consumer groups end, then the bounded ones of
 * queues, and at last held topics take no writes.
 */

/** Above the share at which OttlaDiskFilling fires, so that an abandoned group causes no alert. */
const SPARE_SHARE = 0.2;
/** Bounded holds end below this share of free space, or below these bytes if that is less. */
const LOW_SHARE = 0.05;
const LOW_BYTES = 10 * 1024 ** 3;
/** Twice the free space at which a disk counts as full, so that other topics still have room. */
const LEAST_BYTES = 512 * 1024 ** 2;

export interface Space {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export function hasSpare({ freeBytes, totalBytes }: Space): boolean {
  return freeBytes >= SPARE_SHARE * totalBytes;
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
