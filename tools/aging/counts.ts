/** Measured quantities by name. A missing one is 0. */
export type Counts = Record<string, number>;

const TEMPORARY_NAME = /(temp-[a-z]+)-(\d+)/;

export function add(counts: Counts, name: string, amount = 1): void {
  counts[name] = (counts[name] ?? 0) + amount;
}

/** What comes and goes is named for its kind and round, so that its remains can be recognized. */
export function temporaryName(kind: string, round: number): string {
  return `temp-${kind}-${round}`;
}

export function temporaryNameIn(text: string): string | undefined {
  return TEMPORARY_NAME.exec(text)?.[0];
}

/**
 * Sums what is left of temporary names by their kind, such as `temp-queue`. Names after `lastRound`
 * count as 0, because how many of them await their expiry depends on the machine's speed.
 */
export function sumRemains(counts: Counts, lastRound: number): Counts {
  const sums: Counts = {};
  for (const [name, amount] of Object.entries(counts)) {
    const isRecent = Number(TEMPORARY_NAME.exec(name)?.[2]) > lastRound;
    add(sums, name.replace(TEMPORARY_NAME, "$1"), isRecent ? 0 : amount);
  }
  return sums;
}
