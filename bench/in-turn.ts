/** Measures sides one after the other. */
import { settle } from "./peers/programs.ts";
import type { Figure } from "./report.ts";

/** A name, and a function that measures: for `inTurn`, a rate in MB/s. */
export type Side = readonly [name: string, measure: () => Promise<number>];

/** Every second round is reversed, so that a steady drift of the machine cancels out. */
export function orderOf<Item>(items: readonly Item[], round: number): readonly Item[] {
  return round % 2 === 1 ? items : [...items].reverse();
}

/** Returns both rates and their ratio. Every second run reverses the order. */
export async function inTurn(
  title: string,
  run: number,
  ours: Side,
  theirs: Side,
): Promise<Figure[]> {
  const rates = new Map<string, number>();
  for (const [name, measure] of run % 2 === 0 ? [ours, theirs] : [theirs, ours]) {
    await settle();
    rates.set(name, await measure());
  }
  const rateOf = ([name]: Side): number => rates.get(name) as number;
  return [
    ...[ours, theirs].map((side) => ({
      name: `${title}: ${side[0]}`,
      unit: "MB/s",
      values: [rateOf(side)],
    })),
    {
      name: `${title}: ${ours[0]} / ${theirs[0]}`,
      unit: "x",
      values: [rateOf(ours) / rateOf(theirs)],
    },
  ];
}
