/** The redundancy that a reassignment must keep. The planner and the controller both check it. */
import type { BrokerId } from "./ids.ts";

export interface RedundancyRules {
  readonly minIsr: number;
  readonly allowFewerRacks: boolean;
  /** Null for a broker without a rack, and undefined for one that is not registered. */
  readonly rackOf: (id: BrokerId) => string | null | undefined;
}

/** Why a partition must not move, worded to follow its name. Undefined if it may. */
export function redundancyRefusal(
  from: readonly BrokerId[],
  to: readonly BrokerId[],
  { allowFewerRacks, minIsr, rackOf }: RedundancyRules,
): string | undefined {
  if (to.length < Math.min(from.length, minIsr)) {
    return `would go from ${from.length} replicas to ${to.length}, below its min.insync.replicas of ${minIsr}`;
  }
  const racksOf = (ids: readonly BrokerId[]): number =>
    new Set(ids.map(rackOf).filter((rack) => rack !== undefined)).size;
  if (!allowFewerRacks && racksOf(to) < Math.min(racksOf(from), to.length)) {
    return `would go from ${racksOf(from)} racks to ${racksOf(to)}. Use a broker in another rack, or allow fewer racks`;
  }
  return undefined;
}
