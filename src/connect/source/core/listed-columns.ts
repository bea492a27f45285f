/**
 * Which columns of a change are copied. The file allows names, so any column is copied under a name that both it and
 * the last snapshot list. A renamed column is found by its place, and a newly listed one waits for its snapshot, because
 * in older changes that name may stand for a secret.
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
  /** The listed columns that the change has, but that cannot be told from another. */
  readonly doubtful: readonly string[];
}

export function listedNames(described: readonly string[], lists: Lists): Listed {
  const { copied, file, now } = lists;
  if (file === undefined && copied.names === undefined)
    return { names: described, lacking: [], doubtful: [] };
  const wasCopied = (name: string): boolean => copied.names?.includes(name) ?? true;
  const names = new Set<string>();
  const byName: string[] = [];
  const doubtful: string[] = [];
  for (const name of file ?? sentNames(now.length > 0 ? now : copied.layout)) {
    const index = now.findIndex((column) => column?.name === name);
    const former = copied.layout[index];
    if (!former?.isSent || !wasCopied(former.name)) {
      byName.push(name);
      continue;
    }
    const places = namesAt(index, described, lists);
    const named = places.filter((each) => each === former.name || each === name);
    // Until the migrations have ended, the new name may be that of a column that is left out.
    const isContested =
      named.length > 1 ||
      sentNames(copied.layout).includes(name) ||
      described.join("\0") !== sentNames(now).join("\0");
    if (places.length === 1) names.add(places[0]!);
    else if (named.length === 0 || (isContested && !named.every(wasCopied))) doubtful.push(name);
    else for (const each of named) names.add(each);
  }
  const lacking = byName.filter(
    (name) => !wasCopied(name) || !described.includes(name) || names.has(name),
  );
  return {
    names: [...names.union(new Set(byName).difference(new Set(lacking)))],
    lacking,
    doubtful,
  };
}

/**
 * The names at the places where the change may have a column. It lists them in the order of their numbers, and new ones
 * come last. So the place is certain, unless one before it has been dropped since the snapshot, and the change's length does not show when.
 */
function namesAt(index: number, described: readonly string[], lists: Lists): string[] {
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
  return described.slice(first, last + 1);
}

function sentNames(layout: Layout): string[] {
  return layout.flatMap((column) => (column?.isSent ? column.name : []));
}
