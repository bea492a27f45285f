/** The order of a table, as the `sort` parameter names it: `size`, or `-size` for descending. */

export type SortValue = string | number | null | undefined;

const COLLATOR = new Intl.Collator("en", { numeric: true });

export const sortKey = (title: string): string => title.toLowerCase().replaceAll(" ", "-");

/** The order after a click on a column: its natural one, then the reverse, then none. */
export function nextSort(current: string | undefined, key: string, largestFirst: boolean) {
  const [first, second] = largestFirst ? [`-${key}`, key] : [key, `-${key}`];
  if (current === second) return null;
  return current === first ? second : first;
}

/** Equal rows keep their order, and unknown values come last in both directions. */
export function sorted<T>(rows: readonly T[], by: (row: T) => SortValue, descending: boolean): T[] {
  return rows.toSorted((one, other) => {
    const [left, right] = [by(one), by(other)];
    if (left == null || right == null) return Number(left == null) - Number(right == null);
    const order =
      typeof left === "number" && typeof right === "number"
        ? Number(left > right) - Number(left < right)
        : COLLATOR.compare(String(left), String(right));
    return descending ? -order : order;
  });
}
