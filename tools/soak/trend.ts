/** Decides whether a series of samples has levelled off. */

/** Fewer samples leave less than two for each of the stretches that are compared. */
export const SAMPLES_MIN = 12;

export interface Trend {
  readonly before: number;
  readonly after: number;
  readonly isLevel: boolean;
}

/**
 * The first half of a run is warm-up. The second half is level if the median of its last third is
 * at most `allowance` above the median of its first third.
 */
export function trendOf(samples: readonly number[], allowance: number): Trend {
  const warm = samples.slice(Math.floor(samples.length / 2));
  const third = Math.ceil(warm.length / 3);
  const before = median(warm.slice(0, third));
  const after = median(warm.slice(-third));
  return { before, after, isLevel: after - before <= allowance };
}

function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] as number) + (sorted[Math.ceil(middle)] as number)) / 2;
}
