/**
 * I1 and I2 of the idempotent producer: in each log the sequences of one producer epoch follow one
 * another without gap, begin at 0, and none occurs twice, whatever was retried, across failover and
 * restart; I4: along a log the epochs of one producer id never fall. A producer that wrote to an
 * earlier topic of the same name continues at any sequence. So does a producer that the log has
 * forgotten, because sequences run on across classic transactions. Source: KIP-98, KIP-360.
 */

import { RETIRED_PRODUCER_IDS } from "../../../../src/core/model/ids.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import type { ObservedBatch } from "../../observers/logs/observed-batch.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { isTransactionalBatch } from "../../observers/logs/observed-transactions.ts";
import { entryOf, newMap } from "../../observers/position-map.ts";
import {
  describeBatch,
  type Invariant,
  isMirrored,
  logStart,
  type RunContext,
} from "../../observers/run-context.ts";

const SEQUENCES = 0x8000_0000;

/** What one log has of one producer id. */
interface Producer {
  /** The highest that was written. */
  epoch: number;
  /** By producer epoch its batches, in offset order. */
  readonly written: Map<number, ObservedBatch[]>;
}

/**
 * Whether a transaction's first batch comes from a producer that the log may have expired. It expires
 * none while it knows only a few.
 */
function mayBeForgotten(log: ObservedLog, before: ObservedBatch, batch: ObservedBatch): boolean {
  if (!isTransactionalBatch(batch)) return false;
  const since = log.batches.slice(log.indexOf(before.endOffset), log.indexOf(batch.baseOffset));
  const ids = new Set(since.map(({ producerId }) => producerId));
  // Its own id is there only if a marker has ended its last transaction.
  return ids.has(batch.producerId) && ids.size > LIMITS.producersKeptCount;
}

/** Whether the skipped sequences fit into the empty batches that a restore wrote for lost records. */
function skipsLostRecords(log: ObservedLog, before: ObservedBatch, batch: ObservedBatch): boolean {
  const lostCount = log.batches
    .slice(log.indexOf(before.endOffset), log.indexOf(batch.baseOffset))
    .filter(({ recordsCount }) => recordsCount === 0)
    .reduce((sum, { baseOffset, endOffset }) => sum + endOffset - baseOffset, 0);
  const skippedCount = batch.baseSequence - before.baseSequence - before.recordsCount;
  return skippedCount > 0 && skippedCount <= lostCount;
}

export function noDuplicates(context: RunContext): Invariant {
  const logs = new Map<ObservedLog, Map<number, Producer>>();
  const producerOf = (log: ObservedLog, { producerId }: ObservedBatch): Producer =>
    entryOf(entryOf(logs, log, newMap), producerId, () => ({ epoch: 0, written: new Map() }));
  const writtenOf = (log: ObservedLog, batch: ObservedBatch): ObservedBatch[] =>
    entryOf(producerOf(log, batch).written, batch.producerEpoch, () => []);
  /** Topic name and partition by log key. */
  const names = new Map<string, string>();
  /** By topic name, partition and producer id: the key of the first log that acknowledged a batch. */
  const firstKeys = new Map<string, string>();
  const wroteToEarlierTopic = ({ key }: ObservedLog, { producerId }: ObservedBatch): boolean =>
    (firstKeys.get(`${names.get(key)} ${producerId}`) ?? key) !== key;
  /** Of one producer id, the epochs along a log never fall. */
  function checkEpoch(log: ObservedLog, batch: ObservedBatch, index: number): void {
    const producer = producerOf(log, batch);
    const known = producer.epoch;
    // Cut off and written again: what stands before it is looked at itself.
    const before =
      batch.producerEpoch < known
        ? log.batches.slice(0, index).findLast((other) => other.producerId === batch.producerId)
        : undefined;
    producer.epoch = Math.max(known, batch.producerEpoch);
    if (before === undefined || before.producerEpoch <= batch.producerEpoch) return;
    context.fail(
      "I4 a fenced producer writes nothing",
      `${log.node} wrote ${log.key}${describeBatch(batch)} of producer ${batch.producerId}/${batch.producerEpoch} after epoch ${before.producerEpoch}`,
    );
  }

  return {
    onProduceCall({ key, one }) {
      if (key !== undefined) names.set(key, `${one.topic} ${one.partition}`);
    },
    onProduced({ key, header }, { error }) {
      if (key === undefined || header === undefined || error !== undefined) return;
      entryOf(firstKeys, `${names.get(key)} ${header.producerId}`, () => key);
    },
    onWritten(log, batch, index, restored) {
      // A mirror has the gaps that compaction left in its source.
      if (batch.producerId < 0 || isMirrored(context, log.key, batch)) return;
      if (!restored) checkEpoch(log, batch, index);
      // Markers and transactional offsets have no sequence.
      if (batch.baseSequence < 0) return;
      const batches = writtenOf(log, batch);
      let at = batches.length;
      while (at > 0 && (batches[at - 1] as ObservedBatch).baseOffset > batch.baseOffset) at--;
      const neighbour = batches[at - 1];
      if (at === batches.length) batches.push(batch);
      else batches.splice(at, 0, batch);
      const start = logStart(context, log.node, log.key);
      // Segments that are out of the log go from the disk one by one, in any order.
      const before = (neighbour?.endOffset ?? 0) <= start ? undefined : neighbour;
      // A backup may begin amid a producer's batches.
      const isOfBackup = batch.producerId >= RETIRED_PRODUCER_IDS;
      const first = !isOfBackup && start === 0 && (batch.baseOffset === 0 || log.startOffset === 0);
      const expected =
        before === undefined
          ? first && !wroteToEarlierTopic(log, batch)
            ? 0
            : batch.baseSequence
          : (before.baseSequence + before.recordsCount) % SEQUENCES;
      if (restored || batch.baseSequence === expected) return;
      if (before !== undefined && mayBeForgotten(log, before, batch)) return;
      if (before !== undefined && isOfBackup && skipsLostRecords(log, before, batch)) return;
      context.fail(
        "I2 each sequence once and in order",
        `${log.node} ${log.key} producer ${batch.producerId}/${batch.producerEpoch}: ${describeBatch(batch)} has sequence ${batch.baseSequence}, expected is ${expected}`,
      );
    },
    onRemoved(log, batch) {
      const batches = writtenOf(log, batch);
      const at = batches.indexOf(batch);
      if (at >= 0) batches.splice(at, 1);
    },
  };
}
