/** Decides whether a measured quantity would pass its budget within a year. */

/** A round stands for one hour. */
export const ROUNDS_PER_YEAR = 365 * 24;

export interface Budget {
  /** The most that the quantity may reach. */
  readonly limit: number;
  /**
   * The rise between two thirds of a run that does not count as growth. A quantity that stays within
   * a range of twice this size never counts as growing, however slowly it moves.
   */
  readonly tolerance: number;
}

export interface Verdict {
  /** The lowest sample in each third of the run. */
  readonly floors: readonly number[];
  /** 0 unless the quantity grows. */
  readonly perRound: number;
  readonly afterYear: number;
  readonly isWithinBudget: boolean;
  /** Steady growth of up to this much in a round would have passed. */
  readonly resolution: number;
}

/**
 * Takes at least three samples, `roundsApart` rounds apart. A leak raises the lowest sample from each
 * third to the next. A sawtooth returns to its floor, and a warm-up or a single step raises it only
 * once, so the smaller of the two rises is the growth.
 */
export function verdictOf(
  samples: readonly number[],
  roundsApart: number,
  { limit, tolerance }: Budget,
): Verdict {
  const third = Math.floor(samples.length / 3);
  const floorOf = (fromEnd: number): number =>
    Math.min(...samples.slice(-fromEnd * third).slice(0, third));
  const [first, middle, last] = [floorOf(3), floorOf(2), floorOf(1)];
  const rise = Math.min(middle - first, last - middle);
  const rounds = third * roundsApart;
  const perRound = rise > tolerance ? rise / rounds : 0;
  const afterYear = last + perRound * ROUNDS_PER_YEAR;
  return {
    floors: [first, middle, last],
    perRound,
    afterYear,
    isWithinBudget: afterYear <= limit,
    resolution: Math.max(tolerance / rounds, (limit - last) / ROUNDS_PER_YEAR),
  };
}
