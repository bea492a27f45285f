/** Measures two sides in turn, and reports their ratio with its target. */
import { orderOf, type Side } from "../in-turn.ts";
import { type Figure, merged } from "../report.ts";

export interface Comparison {
  readonly title: string;
  readonly unit: string;
  /** For the ratio, such as "at most 2x". */
  readonly target: string;
  readonly runs: number;
  readonly ours: Side;
  readonly theirs: Side;
}

/** Each side first runs once more, to warm up. Every second run reverses the order. */
export async function compare(comparison: Comparison): Promise<Figure[]> {
  const { title, unit, target, runs, ours, theirs } = comparison;
  for (const [, measure] of [ours, theirs]) await measure();
  const figures: Figure[] = [];
  for (let run = 0; run < runs; run++) {
    const values = new Map<Side, number>();
    for (const side of orderOf([ours, theirs], run)) values.set(side, await side[1]());
    const resultOf = (side: Side): number => values.get(side) as number;
    for (const side of [ours, theirs]) {
      figures.push({ name: `${title}: ${side[0]}`, unit, values: [resultOf(side)] });
    }
    figures.push({
      name: `${title}: ${ours[0]} / ${theirs[0]}`,
      unit: "x",
      values: [resultOf(ours) / resultOf(theirs)],
      note: `target: ${target}`,
    });
  }
  return merged(figures);
}
