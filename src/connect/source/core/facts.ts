/**
 * Some statements change a table's rows and log no change: a new column with a default, a new type, an
 * attached partition. Each leaves a trace in the catalog, so the connector stores the *facts* under which
 * a topic last equalled its table, and compares the two again when one goes or a harmful one comes.
 */
import type { Copied } from "./listed-columns.ts";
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
  /** Absent before the first snapshot. */
  readonly copied?: Copied | undefined;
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

export function judgeFacts(
  stored: TableState | undefined,
  facts: Facts,
): "same" | "grown" | "stale" {
  const known = new Set(stored?.facts);
  if (!known.isSubsetOf(facts)) return "stale";
  for (const [fact, { isHarmless }] of facts) if (!isHarmless && !known.has(fact)) return "stale";
  return known.size === facts.size ? "same" : "grown";
}
