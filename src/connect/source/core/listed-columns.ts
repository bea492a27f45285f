/**
 * Which columns of a change are copied. An edit of `columns` takes effect with the next snapshot, because the file
 * says nothing of older changes, in which a listed name may stand for a secret. Until then the columns of the last
 * snapshot are copied, each under its name or its listed new one. An edit that only removes columns applies at once.
 */

export interface NumberedColumn {
  readonly name: string;
  readonly number: number;
}

export interface Lists {
  /** Undefined stands for all columns, here and in `copied`. */
  readonly file: readonly string[] | undefined;
  /** What the last snapshot copied. */
  readonly copied: readonly NumberedColumn[] | undefined;
  /** The table's columns, no earlier than the change. */
  readonly now: readonly NumberedColumn[];
}

/** Undefined if the record would lack a listed value, or if that could be either of two columns. */
export function listedNames(
  described: readonly string[],
  { copied, file, now }: Lists,
): readonly string[] | undefined {
  const has = (name: string | undefined): name is string => described.includes(name!);
  if (copied === undefined || file?.every((name) => copied.some((each) => each.name === name)))
    return (file ?? described).every(has) ? (file ?? described) : undefined;
  const listed = file ?? now.map(({ name }) => name);
  const found: string[] = [];
  for (const { name, number } of copied) {
    const newName = now.find((each) => each.number === number && listed.includes(each.name))?.name;
    const isTakenOver = !listed.includes(name) && now.some((each) => each.name === name);
    if (isTakenOver && has(name) && has(newName)) return undefined;
    const taken = [name, newName].find(has);
    if (taken !== undefined) found.push(taken);
    else if (listed.includes(name) || newName !== undefined) return undefined;
  }
  return found;
}
