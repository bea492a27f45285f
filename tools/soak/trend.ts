/** Decides whether a series of samples has levelled off. */

/** Fewer samples leave less than two for each of the stretches that are compared. */
export const SAMPLES_MIN = 12;

export interface Trend {
  readonly before: number;
  readonly after: number;
  readonly isLevel: boolean;
}

/**
 * The first half of a run is warm-up. The second half is level if the lowest sample of its last third
 * is at most `allowance` above the lowest of its first third. A leak raises the lowest samples, while
 * work in progress raises only the others.
 */
export function trendOf(samples: readonly number[], allowance: number): Trend {
  const warm = samples.slice(Math.floor(samples.length / 2));
  const third = Math.ceil(warm.length / 3);
  const before = Math.min(...warm.slice(0, third));
  const after = Math.min(...warm.slice(-third));
  return { before, after, isLevel: after - before <= allowance };
}
