/**
 * T2: along a coordinator's log, each transactional id takes only legal steps, so a decision never
 * changes. T5: its producer's epoch never falls.
 * T3: a marker is written only after `min.insync.replicas` replicas hold its decision.
 * T7: a transaction's first batch in a partition is written only after they hold the record that adds
 * the partition. Sources: KIP-98, KIP-890.
 *
 * In the classic flow one epoch spans many transactions, so an earlier one can satisfy T3 and T7.
 * T10 and the history catch what slips through.
 */

import { minIsrOf } from "../../../../src/core/metadata/image-configs.ts";
import { RETIRED_PRODUCER_IDS } from "../../../../src/core/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import type { StoredState, Transaction } from "../../../../src/core/transaction/transaction.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { isTransactionalBatch, markerOf } from "../../observers/logs/observed-transactions.ts";
import {
  type TransactionRecord,
  transactionRecords,
} from "../../observers/logs/transaction-log.ts";
import { entryOf, PositionMap } from "../../observers/position-map.ts";
import {
  describeBatch,
  type Invariant,
  partitionByKey,
  type RunContext,
  rewindOf,
  topicOfKey,
} from "../../observers/run-context.ts";

type State = StoredState | "Dead";

/** An abort of nothing is legal in the flow of KIP-890. */
const AFTER_AN_END: readonly State[] = [
  "Empty",
  "Ongoing",
  "PrepareAbort",
  "CompleteAbort",
  "Dead",
];
const NEXT: Readonly<Record<State, readonly State[]>> = {
  Dead: ["Empty"],
  Empty: AFTER_AN_END,
  Ongoing: ["Ongoing", "PrepareCommit", "PrepareAbort"],
  PrepareCommit: ["CompleteCommit"],
  PrepareAbort: ["CompleteAbort"],
  // A renewal repeats the state.
  CompleteCommit: [...AFTER_AN_END, "CompleteCommit"],
  CompleteAbort: AFTER_AN_END,
};

/** One batch of a coordinator's log. */
interface Logged {
  readonly records: readonly TransactionRecord[];
  /** The machines that have ever held it. */
  readonly holders: Set<string>;
  readonly minIsr: number;
}

export function coordinatorLog(context: RunContext): Invariant {
  const logged = new PositionMap<Logged>();
  /** By state, producer id, epoch and partition: the batches that say so. */
  const statements = new Map<string, Logged[]>();

  function previousOf(log: ObservedLog, index: number, id: string): Transaction | undefined {
    for (let at = index - 1; at >= 0; at--) {
      const { leaderEpoch, baseOffset } = log.batches[at] as ObservedBatch;
      const records = logged.get(log.key, leaderEpoch, baseOffset)?.records;
      const found = records?.findLast(({ transactionalId }) => transactionalId === id);
      if (found !== undefined) return found.value;
    }
    return undefined;
  }

  function checkStep(
    where: string,
    before: Transaction | undefined,
    after: Transaction | undefined,
  ): void {
    const [from, to] = [before?.state ?? "Dead", after?.state ?? "Dead"] as const;
    if (!NEXT[from].includes(to)) {
      context.fail("T2 a transaction takes legal steps", `${where} goes from ${from} to ${to}`);
    }
    if (before === undefined || after?.producer.producerId !== before.producer.producerId) return;
    const [old, now] = [before.producer.producerEpoch, after.producer.producerEpoch];
    if (now >= old) return;
    context.fail("T5 a producer's epoch never falls", `${where} goes from epoch ${old} to ${now}`);
  }

  function checkSteps(log: ObservedLog, index: number, { records }: Logged): void {
    const where = `${log.key}${describeBatch(log.batches[index] as ObservedBatch)} on ${log.node}`;
    const latest = new Map<string, Transaction | undefined>();
    for (const { transactionalId: id, value } of records) {
      const before = latest.has(id) ? latest.get(id) : previousOf(log, index, id);
      checkStep(`${id} in ${where}`, before, value);
      latest.set(id, value);
    }
  }

  function takeRecords(log: ObservedLog, batch: ObservedBatch): Logged {
    const image = context.newestImage();
    const partition = partitionByKey(image, log.key);
    const minIsr = partition ? minIsrOf(image, TRANSACTION_STATE_TOPIC, partition) : 1;
    const entry = { records: transactionRecords(batch), holders: new Set<string>(), minIsr };
    for (const { value } of entry.records) {
      if (value === undefined) continue;
      const { producerId, producerEpoch } = value.marker ?? value.producer;
      for (const key of value.partitions.keys()) {
        const statement = `${value.state} ${producerId}/${producerEpoch} ${key}`;
        entryOf(statements, statement, () => []).push(entry);
        // A partition that is added just before the decision may be logged only with it.
        if (value.marker === undefined) continue;
        const epoch = producerEpoch - (value.marker.transactionVersion === 2 ? 1 : 0);
        entryOf(statements, `Ongoing ${producerId}/${epoch} ${key}`, () => []).push(entry);
      }
    }
    logged.set(log.key, batch.leaderEpoch, batch.baseOffset, entry);
    return entry;
  }

  function checkPermitted(log: ObservedLog, batch: ObservedBatch): void {
    const marker = markerOf(batch);
    const decision = marker?.committed === true ? "PrepareCommit" : "PrepareAbort";
    const statement = `${marker === undefined ? "Ongoing" : decision} ${batch.producerId}/${batch.producerEpoch}`;
    // A log that restarts at the tiered end repeats lost markers, in the epoch of their records.
    const isRepeated =
      log.startOffset > 0 && log.batches.every((one) => markerOf(one) !== undefined);
    const bumped = `${decision} ${batch.producerId}/${batch.producerEpoch + 1}`;
    const said = (isRepeated ? [statement, bumped] : [statement]).flatMap(
      (one) => statements.get(`${one} ${log.key}`) ?? [],
    );
    if (said.some(({ holders, minIsr }) => holders.size >= minIsr)) return;
    context.fail(
      marker === undefined
        ? "T7 only a transaction's partitions take its batches"
        : "T3 a marker follows a committed decision",
      `${log.node} wrote ${log.key}${describeBatch(batch)}, but ${statement} with this partition is ${said.length === 0 ? "not logged" : "not replicated"}`,
    );
  }

  /** The cluster that took over decided this abort, for a transaction that is open at the cut. */
  function abortsReopened({ batches, key }: ObservedLog, index: number): boolean {
    const batch = batches[index]!;
    if (markerOf(batch)?.committed !== false) return false;
    const rewind = rewindOf(context, key);
    if (rewind === undefined || batch.leaderEpoch < rewind.epoch) return false;
    const last = batches.findLast((one, at) => at < index && one.producerId === batch.producerId);
    return last !== undefined && markerOf(last) === undefined && last.baseOffset < rewind.endOffset;
  }

  return {
    onWritten(log, batch, index, restored) {
      if (isTransactionalBatch(batch)) {
        // The transactions of a backup were logged by the cluster that made it.
        if (!restored && batch.producerId < RETIRED_PRODUCER_IDS && !abortsReopened(log, index))
          checkPermitted(log, batch);
        return;
      }
      if (topicOfKey(context.newestImage(), log.key) !== TRANSACTION_STATE_TOPIC) return;
      const known = logged.get(log.key, batch.leaderEpoch, batch.baseOffset);
      // A write that was in flight at a crash may reach the disk, and its replica then holds it too.
      const entry = known ?? takeRecords(log, batch);
      entry.holders.add(log.node);
      if (known === undefined && !restored) checkSteps(log, index, entry);
    },
  };
}
