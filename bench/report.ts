/** Formats medians and ranges as a table or as JSON. */
import Table from "cli-table3";

export interface Figure {
  readonly name: string;
  readonly unit: string;
  /** One value per run. */
  readonly values: readonly number[];
  readonly note?: string;
}

export interface Summary {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

export function summarize(values: readonly number[]): Summary {
  const sorted = [...values].sort((left, right) => left - right);
  return {
    median: (quantile(sorted, 0.5) + (sorted[Math.floor(sorted.length / 2)] ?? Number.NaN)) / 2,
    min: sorted[0] ?? Number.NaN,
    max: sorted.at(-1) ?? Number.NaN,
  };
}

/** Joins the values of figures that have the same name. */
export function merged(figures: readonly Figure[]): Figure[] {
  const byName = new Map<string, Figure>();
  for (const figure of figures) {
    const earlier = byName.get(figure.name)?.values ?? [];
    byName.set(figure.name, { ...figure, values: [...earlier, ...figure.values] });
  }
  return [...byName.values()];
}

/** The nearest-rank quantile of sorted values. */
export function quantile(sorted: readonly number[], share: number): number {
  const rank = Math.max(0, Math.ceil(share * sorted.length) - 1);
  return sorted[rank] ?? Number.NaN;
}

/** Rounds to about three significant digits. */
export function numberText(value: number): string {
  if (Number.isNaN(value)) return "-";
  if (value >= 10_000) return Math.round(value).toLocaleString("en");
  return value >= 200 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(2);
}

export function tableOf(figures: readonly Figure[]): string {
  const table = new Table({
    head: ["figure", "median", "min - max", "unit"],
    style: { head: [], border: [] },
  });
  for (const figure of figures) {
    const { median, min, max } = summarize(figure.values);
    table.push([
      figure.note === undefined ? figure.name : `${figure.name}\n  ${figure.note}`,
      numberText(median),
      `${numberText(min)} - ${numberText(max)}`,
      figure.unit,
    ]);
  }
  return table.toString();
}

export function jsonOf(figures: readonly Figure[]): string {
  const rows = figures.map((figure) => ({ ...figure, ...summarize(figure.values) }));
  return JSON.stringify({ node: process.version, figures: rows }, null, 2);
}
