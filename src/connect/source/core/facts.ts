/**
 * Some statements change a table's rows and log no change: a new column with a default, a new type, an
 * attached partition. Each leaves a trace in the catalog, so the connector stores the *facts* under which
 * a topic last equalled its table, and compares the two again when one goes or a harmful one comes.
 */

/** Each fact, and whether it can appear without changing a row, as a new column of nulls does. */
export type Facts = ReadonlyMap<string, { readonly isHarmless: boolean }>;

export interface TableState {
  readonly oid: number;
  /** In quotes, with its schema. */
  readonly name: string;
  /** The names and types in the topic's keys, such as `id integer`. */
  readonly keyForm: string;
  /** Of the topic. With another number, keys would move to other partitions. */
  readonly partitionsCount: number;
  /** The key's columns. Empty while the table's changes are left to its first snapshot. */
  readonly key: readonly string[];
  /** They differ from the table's until a snapshot has ended. */
  readonly facts: readonly string[];
}

export interface ColumnFact {
  readonly number: number;
  readonly typeOid: number;
  readonly name: string;
}

export function columnFact({ name, number, typeOid }: ColumnFact): string {
  return `column ${number} ${typeOid} ${name}`;
}

/** From today's catalog, which may be ahead of the stream. */
export interface Layout {
  /** Of each column. A rename keeps it. */
  readonly numbers: ReadonlyMap<string, number>;
  /** By the oids of the table and its partitions. A rewrite changes it. */
  readonly files: ReadonlyMap<number, number>;
}

/**
 * The names under which the topic's rows have the value of a column in the stream. There are none if the value
 * may have changed without a record: the table has been rewritten, or the column has another type or another's name.
 */
export function earlierNamesOf(
  facts: readonly string[],
  { name, typeOid }: Omit<ColumnFact, "number">,
  { files, numbers }: Layout,
): string[] {
  for (const fact of facts) {
    const [, oid, file] = /^file (\d+) (\d+)/.exec(fact) ?? [];
    if (file !== undefined && (files.get(+oid!) ?? +file) !== +file) return [];
  }
  const number = numbers.get(name);
  const stored = facts.flatMap((fact): ColumnFact[] => {
    const parts = /^column (\d+) (\d+) (.*)/s.exec(fact);
    return parts ? [{ number: +parts[1]!, typeOid: +parts[2]!, name: parts[3]! }] : [];
  });
  const namesake = stored.find((each) => each.name === name);
  const same = number === undefined ? namesake : stored.find((each) => each.number === number);
  if ((namesake ?? same) !== same || (same?.typeOid ?? typeOid) !== typeOid) return [];
  return [name, same?.name ?? name];
}

export function judgeFacts(
  stored: TableState | undefined,
  facts: Facts,
): "same" | "grown" | "stale" {
  const known = new Set(stored?.facts);
  if (!known.isSubsetOf(facts)) return "stale";
  for (const [fact, { isHarmless }] of facts) if (!isHarmless && !known.has(fact)) return "stale";
  return known.size === facts.size ? "same" : "grown";
}
