/**
 * Some statements change a table's rows and log no change: a new column with a default, a new type, an
 * attached partition. Each leaves a trace in the catalog, so the connector stores the *facts* under which
 * a topic last equalled its table, and compares the two again when one goes or a harmful one comes.
 */
import type { Column } from "./pgoutput.ts";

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
  /** Empty while nothing is known of the topic's rows. */
  readonly facts: readonly string[];
}

/**
 * The stream adds these facts for the columns and the partitions that it describes. A migration that is undone
 * before the next look at the catalog therefore leaves a fact that has gone.
 */
export function fieldFacts(columns: readonly Pick<Column, "name" | "typeOid">[]): string[] {
  return columns.map(({ name, typeOid }, place) => `field ${place} ${typeOid} ${name}`);
}

export function partFact(oid: number): string {
  return `part ${oid}`;
}

/** No table has this fact, so it asks for a snapshot. */
export const UNFINISHED = "unfinished";

/**
 * Tells whether the facts prove that the topic's rows still have a column's values. The facts of the whole table,
 * such as its files, must hold, and those of the column. A column that only the stream has described needs all
 * facts to hold, and such a partition must be as it was created.
 */
export function keptColumns(stored: readonly string[], now: Facts): (name: string) => boolean {
  const [surveyed, changed] = [new Set<string>(), new Set<string>()];
  const files = new Set(stored.map((fact) => /^file (\d+)/.exec(fact)?.[1]));
  let allHold = true;
  for (const fact of stored) {
    const [, kind, name] = /^(column|field|labels) \d+ \S+ (.*)/s.exec(fact) ?? [];
    const part = /^part (\d+)/.exec(fact)?.[1];
    if (kind === "column") surveyed.add(name!);
    if (part !== undefined && !files.has(part) && !now.has(`original ${part}`)) return () => false;
    if (now.has(fact) || fact === UNFINISHED) continue;
    allHold = false;
    if (name !== undefined) changed.add(name);
    else if (!/^(?:dropped|left out) /.test(fact)) return () => false;
  }
  return (name) => (surveyed.has(name) ? !changed.has(name) : allHold);
}

/** An enum's value can be renamed without a word in the stream. */
export function hasLabels(facts: readonly string[], column: string): boolean {
  return facts.some((fact) => fact.startsWith("labels ") && fact.endsWith(` ${column}`));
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
