/**
 * Finds the columns that the file lists in a change. A name proves nothing, because a secret column may have had
 * it then. The stream has no column numbers, but it keeps their order, so a column is found by its place.
 */

/** A table at its last snapshot. */
export interface Layout {
  /** Of all columns that the stream had. */
  readonly numbers: readonly number[];
  readonly listed: readonly { readonly name: string; readonly number: number }[];
}

/** A column that a table has or had. */
export interface Attribute {
  readonly name: string;
  readonly number: number;
  readonly isInStream: boolean;
}

/**
 * The names among `described` of the columns that the last snapshot copied, and that `file` still lists. A newly
 * listed column waits for its snapshot. `now` is from no earlier than the change. Undefined if a place is unclear.
 */
export function listedNames(
  described: readonly string[],
  { file, now, layout }: { file: readonly string[]; now: readonly Attribute[]; layout: Layout },
): string[] | undefined {
  // Only the names are left of a table that has been dropped.
  if (now.length === 0)
    return layout.listed.flatMap(({ name }) => (file.includes(name) ? name : []));
  const wasInStream = ({ number }: Attribute): boolean => layout.numbers.includes(number);
  const certain = now.filter((each) => each.isInStream && wasInStream(each));
  // These came or went since the snapshot, before or after the change.
  const uncertain = now.filter(
    (each) => each.isInStream !== wasInStream(each) || each.number > layout.numbers.at(-1)!,
  );
  const extraCount = described.length - certain.length;
  if (extraCount < 0) return undefined;
  const found: string[] = [];
  for (const { name, number } of layout.listed) {
    const column = now.find((each) => each.number === number)!;
    const isItsName = (each: string): boolean => each === name || each === column.name;
    if (!file.some(isItsName)) continue;
    const countBefore = (some: readonly Attribute[]): number =>
      some.filter((each) => each.number < number).length;
    const [place, beforeCount] = [countBefore(certain), countBefore(uncertain)];
    const candidates = described.slice(
      place + Math.max(0, extraCount - (uncertain.length - beforeCount)),
      place + Math.min(extraCount, beforeCount) + 1,
    );
    const isExact = column.isInStream && candidates.length === 1;
    const names = isExact ? candidates : candidates.filter(isItsName);
    if (column.isInStream && names.length !== 1) return undefined;
    found.push(...names);
  }
  return found;
}
