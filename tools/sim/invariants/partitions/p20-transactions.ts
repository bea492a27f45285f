/**
 * P19 and P20 for transactional data in a compacted log:
 * - A transaction is cleaned only once the replica has its marker.
 * - A cleaned batch has no aborted record and is not transactional.
 * - A marker is never extended, and is removed only after it has had a delete horizon.
 * - No marker is removed while any replica has its data uncleaned. That replica could never learn how
 *   the transaction ended.
 */
import { hasDeleteHorizon, readBatchHeader } from "../../../../src/core/record/batch.ts";
import type { CompactedBatch, ObservedBatch } from "../../observers/logs/observed-batch.ts";
import type { CompactedWrite, ObservedLog } from "../../observers/logs/observed-logs.ts";
import { kindOf, ObservedOutcomes } from "../../observers/logs/observed-outcomes.ts";
import {
  type Invariant,
  logStart,
  partitionByKey,
  type RunContext,
} from "../../observers/run-context.ts";

export function compactedTransactions(context: RunContext): Invariant {
  const outcomes = new ObservedOutcomes();

  function checkData(log: ObservedLog, write: CompactedWrite, data: ObservedBatch): void {
    const where = `${log.key}:${data.baseOffset} of producer ${data.producerId}`;
    const marker = outcomes.markerOf(log, data);
    const isOwn = write.before.has(data.baseOffset);
    const isDeleted = data.endOffset <= logStart(context, log.node, log.key);
    const isFirst = isOwn && write.before.get(data.baseOffset) === undefined;
    if (isFirst && !isDeleted && (marker === undefined || marker.batch.endOffset > log.endOffset)) {
      context.fail(
        "P19 only what is stable is cleaned",
        `${log.node} cleaned ${where} before its marker`,
      );
    } else if (kindOf(write.batch) === "transactional") {
      context.fail(
        "P20 cleaned batches are not transactional",
        `${log.node} left ${where} transactional`,
      );
    } else if (marker?.committed === false && holds(write.batch, data)) {
      context.fail(
        "P20 aborted records are removed",
        `${log.node} kept the aborted batch ${where}`,
      );
    }
  }

  function checkMarker(log: ObservedLog, write: CompactedWrite, marker: ObservedBatch): void {
    const where = `the marker at ${log.key}:${marker.baseOffset}`;
    if (holds(write.batch, marker)) {
      if (kindOf(write.batch) === "marker" && write.covered.length === 1) return;
      context.fail("P20 markers stay whole", `${log.node} changed ${where}`);
      return;
    }
    // A copy was judged when the leader's cleaner wrote it.
    if (!write.before.has(marker.baseOffset)) return;
    const before = write.before.get(marker.baseOffset);
    if (before !== undefined && !holds(before, marker)) return;
    if (!hasDeleteHorizon(readBatchHeader((before ?? marker).bytes))) {
      context.fail("P20 markers stay whole", `${log.node} removed ${where} without a horizon`);
    }
    for (const id of partitionByKey(context.newestImage(), log.key)?.replicas ?? []) {
      const other = context.logs.log(context.nodeOf(id), log.key);
      const data = other && uncleanedBefore(other, marker);
      if (other === undefined || data === undefined) continue;
      context.fail(
        "P20 no marker is removed while any replica has its data uncleaned",
        `${log.node} removed ${where}, and ${other.node} has not cleaned offset ${data.baseOffset}`,
      );
      return;
    }
  }

  function uncleanedBefore(log: ObservedLog, marker: ObservedBatch): ObservedBatch | undefined {
    const start = logStart(context, log.node, log.key);
    for (let at = log.indexOf(marker.baseOffset) - 1; at >= 0; at--) {
      const batch = log.batches[at] as ObservedBatch;
      if (batch.endOffset <= start) break;
      if (batch.producerId !== marker.producerId) continue;
      if (kindOf(batch) === "marker") break;
      if (batch.compacted === undefined && kindOf(batch) === "transactional") return batch;
    }
    return undefined;
  }

  return {
    onCompacted(log, write) {
      for (const original of write.covered) {
        if (original.producerId < 0) continue;
        const kind = kindOf(original);
        if (kind === "transactional") checkData(log, write, original);
        else if (kind === "marker") checkMarker(log, write, original);
      }
    },
  };
}

/** An extended batch has records only of the first batch that it stands for. */
function holds(left: CompactedBatch, original: ObservedBatch): boolean {
  return left.recordsCount > 0 && left.baseOffset === original.baseOffset;
}
