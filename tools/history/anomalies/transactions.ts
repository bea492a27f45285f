/**
 * Checks atomicity and isolation, for records and for group offsets (KIP-98, KIP-447, Adya 1999).
 * - aborted-read (G1a): a read_committed client saw a part of an aborted transaction.
 * - premature-read: it saw a part before the commit was invoked.
 * - torn-transaction: a committed transaction's offset is missing. `losses.ts` reports its records.
 * - circular-read (G1c): committed transactions read each other's records.
 *
 * Write-write cycles (G0) are only counted, because Kafka interleaves the records of transactions.
 */
import { cyclesOf } from "../cycles.ts";
import type { Findings } from "../findings.ts";
import { OK } from "../outcome.ts";
import type { HistoryTables } from "../tables.ts";
import { isAborted, mustBeWhole, OffsetWriters, observe } from "../transaction-status.ts";
import type { FetchedOffset, Transaction } from "../transaction-tables.ts";
import type { AllowedCounts, KeyCheck } from "./key-check.ts";

export interface TransactionCheck {
  readonly tables: HistoryTables;
  readonly findings: Findings;
  readonly allowed: AllowedCounts;
  readonly keys: ReadonlyMap<string, KeyCheck>;
}

type Edges = Map<Transaction, Set<Transaction>>;

/** Runs before the other checks, because it decides which unknown transactions must be whole. */
export function checkVisibility(tables: HistoryTables, findings: Findings): void {
  for (const { name: key, sent } of tables.keys.values()) {
    for (const [value, transaction] of sent.transaction) {
      const at = sent.readCommittedAt.get(value);
      if (at === undefined) continue;
      observe(transaction, at);
      checkVisible(findings, transaction, { key, at, what: sent.names[value] as string });
    }
  }
  const writers = new OffsetWriters(tables.transactions.values());
  for (const fetched of judgedOffsets(tables)) {
    const { group, key, offset, completedAt: at } = fetched;
    const [only, another] = writers.possible(fetched);
    if (only !== undefined) {
      if (another === undefined) observe(only, at);
      continue;
    }
    const all = writers.of(fetched);
    const writer = all.find((each) => !isAborted(each)) ?? all[0];
    if (writer === undefined) continue;
    checkVisible(findings, writer, { key, at, what: `offset ${offset} of ${group}` });
  }
}

function checkVisible(
  findings: Findings,
  transaction: Transaction,
  { key, at, what }: { readonly key: string; readonly at: number; readonly what: string },
): void {
  const { name, invokedAt, committingAt, completedAt, excused } = transaction;
  const lines = [invokedAt, committingAt, completedAt, at];
  if (isAborted(transaction)) {
    const text = `${what} was read, but transaction ${name} did not commit`;
    findings.add("aborted-read", () => ({ key, text, lines }));
  } else if (!excused && at < committingAt) {
    const text = `${what} was read before the commit of transaction ${name} was invoked`;
    findings.add("premature-read", () => ({ key, text, lines }));
  }
}

/** The fetched offsets of groups that commit only in transactions, none of which is excused. */
function judgedOffsets(tables: HistoryTables): readonly FetchedOffset[] {
  const unjudged = unjudgedGroups(tables);
  return tables.fetchedOffsets.filter(({ group }) => !unjudged.has(group));
}

/** The last fetch at rest, by group and key. Earlier ones may come from a partitioned coordinator. */
export function finalOffsets(tables: HistoryTables): ReadonlyMap<string, FetchedOffset> {
  const finalAt = tables.finals.at(-1)?.invokedAt ?? Number.POSITIVE_INFINITY;
  const atRest = judgedOffsets(tables).filter(({ invokedAt }) => invokedAt > finalAt);
  return new Map(atRest.map((each) => [`${each.group} ${each.key}`, each]));
}

export function unjudgedGroups({ groups, transactions }: HistoryTables): ReadonlySet<string> {
  const unjudged = new Set<string>();
  for (const { group, commits } of groups.keys.values()) {
    if (commits.length > 0) unjudged.add(group);
  }
  for (const { excused, offsets, sends } of transactions.values()) {
    if (!excused) continue;
    for (const { group } of offsets) unjudged.add(group);
    for (const { source } of sends) if (source !== undefined) unjudged.add(source.group);
  }
  return unjudged;
}

export function checkTransactions(check: TransactionCheck): void {
  checkOffsets(check);
  checkCircularReads(check);
  check.allowed.writeCycles = cyclesOf(writeEdges(check)).length;
}

/** A group that commits in transactions only moves forward, so a lower offset lacks a commit. */
function checkOffsets({ tables, findings }: TransactionCheck): void {
  const fetches = finalOffsets(tables);
  for (const transaction of tables.transactions.values()) {
    if (!mustBeWhole(transaction)) continue;
    const { name, committingAt, completedAt, observedAt, outcome } = transaction;
    const knownAt = outcome === OK ? completedAt : observedAt;
    for (const { group, key, offset } of transaction.offsets) {
      const stale = fetches.get(`${group} ${key}`);
      if (stale === undefined || stale.invokedAt < committingAt || stale.offset >= offset) continue;
      const found = stale.offset < 0 ? "none" : stale.offset;
      findings.add("torn-transaction", () => ({
        key,
        text: `transaction ${name} committed offset ${offset} of ${group}, but the group has ${found}`,
        lines: [committingAt, knownAt, stale.completedAt],
      }));
    }
  }
}

function checkCircularReads({ tables, keys, findings }: TransactionCheck): void {
  const edges: Edges = new Map();
  for (const reader of tables.transactions.values()) {
    if (!mustBeWhole(reader)) continue;
    for (const { source } of reader.sends) {
      const input = source === undefined ? undefined : keys.get(source.key);
      if (source === undefined || input === undefined) continue;
      const position = input.order.lowerBound(source.offset);
      if (input.order.offsets[position] !== source.offset) continue;
      link(edges, input.key.sent.transaction.get(input.order.values[position] as number), reader);
    }
  }
  for (const cycle of cyclesOf(edges)) {
    findings.add("circular-read", () => ({
      key: "",
      text: `the transactions ${cycle.map(({ name }) => name).join(", ")} read each other's records`,
      lines: cycle.map(({ invokedAt }) => invokedAt),
    }));
  }
}

function writeEdges({ keys }: TransactionCheck): Edges {
  const edges: Edges = new Map();
  for (const { key, order } of keys.values()) {
    let previous: Transaction | undefined;
    for (const value of order.values) {
      const transaction = key.sent.transaction.get(value);
      if (transaction === undefined || !mustBeWhole(transaction)) continue;
      link(edges, previous, transaction);
      previous = transaction;
    }
  }
  return edges;
}

function link(edges: Edges, from: Transaction | undefined, to: Transaction): void {
  if (from !== undefined) edges.set(from, (edges.get(from) ?? new Set()).add(to));
}
