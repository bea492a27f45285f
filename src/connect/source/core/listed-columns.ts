/**
 * Finds the file's `columns` in a change, which may be older than the file. Each is taken under its name, or else
 * under the one that it had at the last snapshot. A name that a column left out has had counts only once the
 * listed column's own former name has gone.
 */

export interface NumberedColumn {
  readonly name: string;
  readonly number: number;
}

export interface KnownColumns {
  /** All that the table had at its last snapshot. */
  readonly atSnapshot: readonly NumberedColumn[];
  /** Those that `columns` has left out since then, under each name that they have had. */
  readonly leftOut: readonly NumberedColumn[];
}

export interface Lists extends KnownColumns {
  readonly file: readonly string[];
  /** The table's columns, no earlier than the change. */
  readonly now: readonly NumberedColumn[];
}

/** Undefined if the record would lack a listed value, or could show a column that was left out. */
export function listedNames(
  described: readonly string[],
  { atSnapshot, file, leftOut, now }: Lists,
): string[] | undefined {
  const found: string[] = [];
  for (const name of file) {
    const number = now.find((each) => each.name === name)?.number;
    const former = atSnapshot.find((each) => each.number === number)?.name;
    let candidates = [name, former];
    if (leftOut.some((each) => each.name === name && each.number !== number)) {
      const isFormerUnused = former !== undefined && now.every((each) => each.name !== former);
      candidates = isFormerUnused ? [former, name] : [];
    }
    const taken = candidates.find((each) => each !== undefined && described.includes(each));
    if (taken !== undefined) found.push(taken);
    else if (former !== undefined || described.includes(name)) return undefined;
    else if (atSnapshot.some((each) => each.name === name)) return undefined;
  }
  return found;
}

/** Adds the columns that the file does not list. Returns the same object if there are no new ones. */
export function withLeftOut(
  known: KnownColumns,
  now: readonly NumberedColumn[],
  file: readonly string[] | undefined,
): KnownColumns {
  const added = now.filter(
    ({ name, number }) =>
      file?.includes(name) === false &&
      !known.leftOut.some((each) => each.name === name && each.number === number),
  );
  return added.length === 0 ? known : { ...known, leftOut: [...known.leftOut, ...added] };
}
