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
  const found: string[] = [];
  for (const name of file ?? (now.length > 0 ? now : copied.columns).map((each) => each.name)) {
    const number = now.find((each) => each.name === name)?.number;
    const former = (
      copied.columns.find((each) => each.name === name) ??
      copied.columns.find((each) => each.number === number)
    )?.name;
    if (former === undefined) {
      if (copied.isAll && has(name)) found.push(name);
      continue;
    }
    const present = [...new Set([former, name])].filter(has);
    const isUnclear = present.length > 1 && now.some((each) => each.name === former);
    if (present.length === 0 || isUnclear) return undefined;
    found.push(present[0]!);
  }
  return found;
}
