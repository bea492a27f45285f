/** Finds the columns that the file lists in changes from before they were renamed. */

/** By a column's number: the names that it has had since the last snapshot, the newest last. */
export type ColumnNames = Readonly<Record<number, readonly string[]>>;

interface Numbered {
  readonly name: string;
  readonly number: number;
}

export function namesAtSnapshot(listed: readonly Numbered[]): ColumnNames {
  return Object.fromEntries(listed.map(({ name, number }) => [number, [name]]));
}

/** Forgets the columns that the file no longer lists. */
export function namesSince(earlier: ColumnNames, listed: readonly Numbered[]): ColumnNames {
  const entries = listed.flatMap(({ name, number }) => {
    const former = earlier[number]?.filter((each) => each !== name);
    return former === undefined ? [] : [[number, [...former, name]]];
  });
  return Object.fromEntries(entries);
}

/** The name that a listed column has in a change. Undefined if the change should have it, and does not. */
export function nameIn(
  described: readonly { readonly name: string }[],
  listed: string,
  names: ColumnNames = {},
): string | undefined {
  const history = Object.values(names).find((each) => each.at(-1) === listed);
  if (history === undefined) return listed;
  return history.findLast((name) => described.some((column) => column.name === name));
}
