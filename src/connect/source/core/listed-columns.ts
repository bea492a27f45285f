/**
 * Which columns of a change are copied. A listed column that the last snapshot copied is found by its place, because
 * names can pass from one column to another. If a new column has taken a name that the snapshot copied, it goes by that name.
 * Any other waits for its snapshot, because its older values may have been secret.
 */

/** A table's columns by their numbers, which PostgreSQL never reuses. A dropped one is null. */
export type Layout = readonly ({
  readonly name: string;
  /** False for a generated column that changes leave out. */
  readonly isSent: boolean;
} | null)[];

/** What the last snapshot saw. */
export interface Copied {
  readonly layout: Layout;
  /** The file's list. Without one, it allowed every later column too. */
  readonly names?: readonly string[] | undefined;
}

export interface Lists {
  /** Undefined stands for all columns. */
  readonly file: readonly string[] | undefined;
  readonly copied: Copied;
  /** No earlier than the change. Empty if the table is gone. */
  readonly now: Layout;
}

export interface Listed {
  /** As the change names them. */
  readonly names: readonly string[];
  /** The listed columns that are not among them. */
  readonly lacking: readonly string[];
}

/** Undefined if the change has a listed column that cannot be told from another. */
export function listedNames(described: readonly string[], lists: Lists): Listed | undefined {
  const { copied, file, now } = lists;
  if (file === undefined && copied.names === undefined) return { names: described, lacking: [] };
  const wasCopied = (name: string): boolean => copied.names?.includes(name) ?? true;
  const names = new Set<string>();
  const byName: string[] = [];
  for (const name of file ?? sentNames(now.length > 0 ? now : copied.layout)) {
    const index = now.findIndex((column) => column?.name === name);
    const former = copied.layout[index];
    if (!former?.isSent || !wasCopied(former.name)) {
      byName.push(name);
      continue;
    }
    const found = nameOf(index, described, lists);
    if (found === undefined) return undefined;
    names.add(found);
  }
  const lacking = byName.filter(
    (name) => !wasCopied(name) || !described.includes(name) || names.has(name),
  );
  return { names: [...names.union(new Set(byName).difference(new Set(lacking)))], lacking };
}

/**
 * A change lists its columns in the order of their numbers, and new ones come last. So a column's place is
 * certain, unless one before it has been dropped since the snapshot, and the change's length does not show when.
 */
function nameOf(index: number, described: readonly string[], lists: Lists): string | undefined {
  const { copied, now } = lists;
  const presence = now.map((column, at) => {
    const before = copied.layout[at];
    if (before?.isSent && column?.isSent) return "sure";
    return before === null || (before?.isSent === false && column?.isSent === false)
      ? "no"
      : "maybe";
  });
  const count = (kind: string, from: number, to?: number): number =>
    presence.slice(from, to).filter((each) => each === kind).length;
  const maybeCount = described.length - count("sure", 0);
  const first = count("sure", 0, index) + Math.max(0, maybeCount - count("maybe", index));
  const last = count("sure", 0, index) + Math.min(maybeCount, count("maybe", 0, index));
  if (first === last) return described[first];
  const [former, name] = [copied.layout[index]!.name, now[index]!.name];
  // A name that neither layout has may be this column's, while a secret has taken its old one.
  const known = new Set([...sentNames(copied.layout), ...sentNames(now)]);
  const candidates = described.slice(first, last + 1);
  if (candidates.some((each) => !known.has(each)) && former !== name) return undefined;
  const fitting = candidates.filter((each) => each === former || each === name);
  return fitting.length === 1 ? fitting[0] : undefined;
}

function sentNames(layout: Layout): string[] {
  return layout.flatMap((column) => (column?.isSent ? column.name : []));
}
