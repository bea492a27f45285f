/**
 * T4: a marker does not end a transaction of a later epoch, and a transaction has one epoch.
 * T11: along a log, the coordinator epochs of a producer's markers never fall.
 * T15: the open and aborted transactions that a replica stores equal the fold of the uncompacted log.
 * Sources: KIP-98, KIP-890.
 *
 * Below the log start and below what a cleaner has reached, a replica may know less.
 */
import type { Offset } from "../../../../src/core/model/ids.ts";
import type { Checkpoint } from "../../../../src/server/storage/log/checkpoint.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import {
  endedIn,
  isTransactionalBatch,
  markerOf,
} from "../../observers/logs/observed-transactions.ts";
import {
  describeBatch,
  type Invariant,
  isMirrored,
  logStart,
  partitionByKey,
  type RunContext,
} from "../../observers/run-context.ts";

const STORED = "T15 stored transactions are the fold of the log";

export function markers(context: RunContext): Invariant {
  const { transactions } = context;
  /** By partition: the furthest that any replica has cleaned. Followers copy cleaned batches. */
  const cleaned = new Map<string, Offset>();
  const floorOf = ({ node, key }: ObservedLog): Offset =>
    Math.max(logStart(context, node, key), cleaned.get(key) ?? 0);

  function checkCoordinatorEpoch(log: ObservedLog, batch: ObservedBatch, index: number): void {
    const epoch = markerOf(batch)?.coordinatorEpoch;
    for (let at = index - 1; epoch !== undefined && at >= 0; at--) {
      const other = log.batches[at] as ObservedBatch;
      if (other.endOffset <= logStart(context, log.node, log.key)) return;
      const before = other.producerId === batch.producerId ? markerOf(other) : undefined;
      if (before === undefined) continue;
      if (before.coordinatorEpoch <= epoch) return;
      context.fail(
        "T11 an old coordinator writes no marker",
        `${log.node} wrote ${log.key}${describeBatch(batch)} of coordinator epoch ${epoch} after one of ${before.coordinatorEpoch}`,
      );
    }
  }

  function checkOpen(log: ObservedLog, { offset, producers }: Checkpoint): void {
    const { open } = transactions.below(log, offset);
    const floor = floorOf(log);
    const stored = new Map(producers.map((state) => [state.producerId, state.transactionStart]));
    for (const producerId of new Set([...open.keys(), ...stored.keys()])) {
      const [found, wanted] = [stored.get(producerId), open.get(producerId)?.firstOffset];
      if (found === wanted || (wanted !== undefined && wanted < floor)) continue;
      context.fail(
        STORED,
        `${log.node} stores ${found ?? "no"} open transaction of producer ${producerId} in ${log.key} below ${offset}, the log has ${wanted ?? "none"}`,
      );
    }
  }

  function checkLastAbort(log: ObservedLog, checkpoint: Checkpoint): void {
    const found = checkpoint.transactions?.lastAbortOffset ?? -1;
    const floor = floorOf(log);
    for (const ended of endedIn(transactions.below(log, checkpoint.offset))) {
      if (ended.markerOffset < Math.max(floor, found)) break;
      if (ended.marker.committed) continue;
      if (ended.markerOffset === found) return;
      if (ended.firstOffset < floor) continue;
      context.fail(STORED, `${log.node} stores no abort at ${log.key}:${ended.markerOffset}`);
    }
    if (found < floor) return;
    context.fail(STORED, `${log.node} stores an abort at ${log.key}:${found}, the log has none`);
  }

  return {
    // A cleaning may be interrupted after it has swapped a segment and before it saves its offset.
    onCompacted({ key }, { batch }) {
      cleaned.set(key, Math.max(batch.endOffset, cleaned.get(key) ?? 0));
    },
    onCleaned(_node, key, offset) {
      cleaned.set(key, Math.max(offset, cleaned.get(key) ?? 0));
    },
    onWritten(log, batch, index, restored) {
      if (restored || !isTransactionalBatch(batch)) return;
      // After a switch and a new copy, one copied id can stand for a producer of each cluster.
      if (!isMirrored(context, log.key, batch)) checkCoordinatorEpoch(log, batch, index);
      // A deposed leader lacks its successor's markers, and what it appends is never committed.
      const newest = partitionByKey(context.newestImage(), log.key);
      if (batch.leaderEpoch !== newest?.leaderEpoch) return;
      const before = transactions.below(log, batch.baseOffset, batch.leaderEpoch);
      const epoch = before.open.get(batch.producerId)?.producerEpoch ?? batch.producerEpoch;
      const step = batch.producerEpoch - epoch;
      if (step === 0 || (step === 1 && markerOf(batch) !== undefined)) return;
      context.fail(
        "T4 a transaction has one epoch and one marker",
        `${log.node} wrote ${log.key}${describeBatch(batch)} of producer ${batch.producerId}/${batch.producerEpoch} into an open transaction of epoch ${epoch}`,
      );
    },
    onCheckpoint(node, key, checkpoint, restored) {
      const log = context.logs.log(node, key);
      if (restored || log === undefined || !transactions.has(key)) return;
      // The log was cut while the checkpoint was being written, or it says nothing of this offset.
      if (checkpoint.offset > log.endOffset || checkpoint.offset <= floorOf(log)) return;
      checkOpen(log, checkpoint);
      checkLastAbort(log, checkpoint);
    },
  };
}
