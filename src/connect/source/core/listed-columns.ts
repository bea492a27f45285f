/**
 * Which columns of a change are copied: those that both the file and the last snapshot have, under either's name.
 * A column that was left out waits for its snapshot, because in older changes its name may stand for a secret.
 */

export interface NumberedColumn {
  readonly name: string;
  readonly number: number;
}

export interface Copied {
  readonly columns: readonly NumberedColumn[];
  /** The file had no list, so it allowed every later column too. */
  readonly isAll: boolean;
}

export interface Lists {
  /** Undefined stands for all columns. */
  readonly file: readonly string[] | undefined;
  /** What the last snapshot copied. */
  readonly copied: Copied;
  /** The table's columns, no earlier than the change. */
  readonly now: readonly NumberedColumn[];
}

/** Undefined if the change lacks one of those columns, or if that could be either of two. */
export function listedNames(
  described: readonly string[],
  { copied, file, now }: Lists,
): readonly string[] | undefined {
  if (file === undefined && copied.isAll) return described;
  const has = (name: string | undefined): name is string => described.includes(name!);
  const listed = file ?? (now.length > 0 ? now : copied.columns).map(({ name }) => name);
  const found: string[] = [];
  for (const name of listed) {
    const number = now.find((each) => each.name === name)?.number;
    const former = copied.columns.find((each) => each.number === number)?.name;
    const wasCopied = copied.columns.some((each) => each.name === name);
    if (!wasCopied && former === undefined) {
      if (copied.isAll && has(name)) found.push(name);
      continue;
    }
    // Then one of the two is another column, which may be a secret.
    if (!wasCopied && has(name) && has(former) && !listed.includes(former)) return undefined;
    const taken = [name, former].find(has);
    if (taken === undefined) return undefined;
    found.push(taken);
  }
  return found;
}
