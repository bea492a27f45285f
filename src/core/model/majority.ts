/** The voters that a quorum of this size needs. */
export function majorityCount(votersCount: number): number {
  return Math.floor(votersCount / 2) + 1;
}
