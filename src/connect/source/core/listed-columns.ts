/**
 * Which columns of a change the file's `columns` allow. The file may be newer than the change, and a secret
 * column may then have had a name that it lists. So a name counts only if the last snapshot had it too, or once
 * the name that it replaces has gone.
 */

export interface NumberedColumn {
  readonly name: string;
  readonly number: number;
}

export interface Lists {
  readonly file: readonly string[];
  /** What the last snapshot copied. */
  readonly copied: readonly NumberedColumn[];
  /** The table's columns, no earlier than the change. */
  readonly now: readonly NumberedColumn[];
}

/** Undefined if the record would lack a listed value, or could show another column under its name. */
export function listedNames(
  described: readonly string[],
  { copied, file, now }: Lists,
): string[] | undefined {
  const kept = file.filter((name) => copied.some((each) => each.name === name));
  const added = file.filter((name) => !kept.includes(name));
  const replaced = copied
    .filter(({ name }) => !file.includes(name) && added.length > 0)
    .filter(({ name, number }) => now.find((each) => each.name === name)?.number !== number)
    .map(({ name }) => name);
  if (now.some(({ name }) => replaced.includes(name))) return undefined;
  return [[...kept, ...replaced], [...file]].find((names) =>
    names.every((name) => described.includes(name)),
  );
}
