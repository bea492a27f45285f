/** Compares the records of a topic with the database's own list of changes, and with Debezium's records. */
import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";

export interface Change {
  readonly key: string;
  /** Null for a deletion. */
  readonly rev: number | null;
  /** False if it may have committed before the first snapshot, which has only a row's last version. */
  readonly isRequired: boolean;
}

export interface TextRecord {
  /** The value of the key's only column. */
  readonly key: string;
  readonly value: string | null;
}

const DELETED = "deleted";

function byKey<Item extends { readonly key: string }>(items: readonly Item[]): Map<string, Item[]> {
  return Map.groupBy(items, ({ key }) => key);
}

/**
 * A key's records must be its last changes, in order, and include each that is required. With
 * `mayRewrite`, a version may come again in another form, as it does after its columns have changed.
 */
export function wrongChanges(
  changes: readonly Change[],
  records: readonly TextRecord[],
  mayRewrite = false,
): string[] {
  const changesOf = byKey(changes);
  const recordsOf = byKey(records);
  const wrong: string[] = [];
  for (const key of new Set([...changesOf.keys(), ...recordsOf.keys()])) {
    const all = changesOf.get(key) ?? [];
    const values = (recordsOf.get(key) ?? []).map(({ value }) => value);
    const found = values
      .map((value) => (value === null ? DELETED : JSON.parse(value).rev))
      .filter(
        (rev, at, revs) => !(mayRewrite && rev === revs[at - 1] && values[at] !== values[at - 1]),
      );
    const existsCount = all.at(-1)?.rev == null ? 0 : 1;
    const leastCount = Math.max(all.filter(({ isRequired }) => isRequired).length, existsCount);
    const expected = all
      .slice(Math.max(0, all.length - Math.max(leastCount, found.length)))
      .map(({ rev }) => rev ?? DELETED);
    if (isDeepStrictEqual(found, expected)) continue;
    let sameCount = 0;
    while (found.at(-1 - sameCount) === expected.at(-1 - sameCount)) sameCount++;
    const near = (revs: unknown[]) =>
      revs.slice(Math.max(0, revs.length - sameCount - 3), revs.length - sameCount + 1).join(" ");
    wrong.push(`key ${key} has the versions [${near(found)}]; expected [${near(expected)}]`);
  }
  return wrong;
}

/** Each version of a document must have its whole body, also where an update has left it unchanged. */
export function wrongBodies(records: readonly TextRecord[]): string[] {
  return records.flatMap(({ key, value }) => {
    if (value === null) return [];
    const { body, digest, rev } = JSON.parse(value);
    return hash("md5", `${body}`) === digest ? [] : `key ${key} has another body at version ${rev}`;
  });
}

type Row = Record<string, unknown> | null;
type Envelope = { readonly op: string; readonly before: Row; readonly after: Row } | null;

/**
 * Each key must have the same operations and tombstones, with the same rows. Debezium does not write
 * rows again after their columns have changed, so only a key's first record may come from a snapshot.
 * Returns one example for each kind of difference.
 */
export function differencesFromDebezium(
  ours: readonly TextRecord[],
  theirs: readonly TextRecord[],
): string[] {
  const [oursOf, theirsOf] = [byKey(ours), byKey(theirs)];
  const examples = new Map<string, string>();
  for (const key of new Set([...oursOf.keys(), ...theirsOf.keys()])) {
    const compare = (what: string, one: unknown, other: unknown): boolean => {
      if (isDeepStrictEqual(one, other)) return true;
      const [left, right] = [one, other].map((each) => `${JSON.stringify(each)}`.slice(0, 200));
      examples.set(what, `${what} of key ${key} is ${left}, and Debezium has ${right}`);
      return false;
    };
    const left = envelopesOf(oursOf.get(key)).filter((each, at) => at === 0 || each?.op !== "r");
    const right = envelopesOf(theirsOf.get(key));
    const operations = (all: Envelope[]) => all.map((each) => each?.op ?? "-").join("");
    if (!compare("the list of operations", operations(left), operations(right))) continue;
    for (const [at, envelope] of left.entries()) {
      // The old row's own value is from its earlier change.
      const then =
        envelope?.op === "r" ? undefined : (envelope?.after?.["columns_then"] as string | null);
      for (const part of ["before", "after"] as const) {
        const [one, other] = [envelope?.[part], right[at]?.[part]];
        const columns = Object.keys(one ?? {}).join();
        if (then && one && then !== columns)
          examples.set("columns", `key ${key} has the columns ${columns}; expected ${then}`);
        if (!one || !other) compare(part, one, other);
        else
          for (const column of Object.keys({ ...one, ...other })) {
            // After a restart, Debezium may give an old change the columns of later migrations.
            if (then && !then.split(",").includes(column)) continue;
            compare(`${part}.${column}`, one[column], other[column]);
          }
      }
    }
  }
  return [...examples.values()];
}

function envelopesOf(records: readonly TextRecord[] = []): Envelope[] {
  return records.map(({ value }) => JSON.parse(value ?? "null", revive));
}

function revive(column: string, value: unknown, context?: { source?: string }): unknown {
  if (value === null) return value;
  // A number holds only 53 bits of a bigint.
  if (column === "big") return context?.source;
  // Debezium also writes the parts of an interval that are zero.
  return column === "span"
    ? `${value}`.replace(/(?<![\d.])0[YMDHS]/g, "").replace(/T$/, "")
    : value;
}
