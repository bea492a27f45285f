/**
 * Checks exactly-once processing, for programs that write one output for each input (KIP-447).
 * - transformed-twice: one input has two committed outputs.
 * - never-transformed: an input below the group's final offset has no committed output.
 */
import { OK } from "../outcome.ts";
import { isAborted, mustBeWhole } from "../transaction-status.ts";
import type { FetchedOffset, Transaction, TransactionalSend } from "../transaction-tables.ts";
import { nameOf } from "./key-check.ts";
import { removedBy } from "./losses.ts";
import { finalOffsets, type TransactionCheck, unjudgedGroups } from "./transactions.ts";
import { lineOfPosition } from "./values.ts";

interface Output extends TransactionalSend {
  readonly transaction: Transaction;
}

export function checkTransforms(check: TransactionCheck): void {
  const { tables } = check;
  const unjudged = unjudgedGroups(tables);
  const outputs = new Map<string, Output[]>();
  for (const transaction of tables.transactions.values()) {
    for (const send of transaction.sends) {
      const { source } = send;
      if (source === undefined || isAborted(transaction) || unjudged.has(source.group)) continue;
      const input = `${source.group} ${source.key} ${source.offset}`;
      outputs.set(input, [...(outputs.get(input) ?? []), { ...send, transaction }]);
    }
  }
  for (const list of outputs.values()) checkOnce(check, list);
  for (const fetched of finalOffsets(tables).values()) checkAll(check, fetched, outputs);
}

function isVisible({ tables }: TransactionCheck, { key, value, transaction }: Output): boolean {
  const { sent } = tables.key(key);
  return (
    sent.readCommittedAt.has(value) || (mustBeWhole(transaction) && sent.outcome[value] === OK)
  );
}

function checkOnce(check: TransactionCheck, outputs: readonly Output[]): void {
  const visible = outputs.filter((output) => isVisible(check, output));
  const source = visible[1]?.source;
  if (source === undefined) return;
  const { tables, findings } = check;
  const names = visible.map(({ key, value }) => tables.key(key).sent.names[value]);
  findings.add("transformed-twice", () => ({
    key: source.key,
    text: `${source.group} transformed offset ${source.offset} into ${names.join(" and ")}`,
    lines: visible.flatMap(({ key, value, transaction }) => [
      tables.key(key).sent.invokedAt[value] as number,
      transaction.outcome === OK ? transaction.completedAt : transaction.observedAt,
    ]),
  }));
}

/** The output may have committed and then been deleted or compacted before any client read it. */
function mayBeHidden({ keys }: TransactionCheck, { key, value }: Output): boolean {
  const output = keys.get(key);
  if (output?.final === undefined || output.isCompacted) return true;
  return Math.max(0, output.key.sent.offset[value] as number) < removedBy(output, output.final);
}

function checkAll(
  check: TransactionCheck,
  { group, key, offset: end, completedAt }: FetchedOffset,
  outputs: ReadonlyMap<string, readonly Output[]>,
): void {
  const input = check.keys.get(key);
  if (input === undefined) return;
  const { order, mayBeGone, removals } = input;
  const first = order.lowerBound(removals.reachAt(completedAt));
  for (let position = first; position < order.lowerBound(end); position++) {
    const offset = order.offsets[position] as number;
    const value = order.values[position] as number;
    if (mayBeGone(value, offset)) continue;
    const made = outputs.get(`${group} ${key} ${offset}`) ?? [];
    if (made.some((output) => isVisible(check, output) || mayBeHidden(check, output))) continue;
    check.findings.add("never-transformed", () => ({
      key,
      text: `${group} is at offset ${end}, but ${nameOf(input, value)} at offset ${offset} has no committed output`,
      lines: [lineOfPosition(input, position), completedAt],
    }));
  }
}
