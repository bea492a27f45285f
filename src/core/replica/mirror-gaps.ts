/**
 * Offsets that the source deleted before they were copied may have held transaction markers. The copier
 * sends them as an empty control batch. The leader never stores that batch: it uses the offsets to abort
 * the open transactions, which would otherwise block readers, or take a later transaction's outcome.
 */
import {
  type Batch,
  type BatchHeader,
  isControl,
  lastOffset,
  placeBatch,
  readBatchHeader,
  writeBatchHeader,
} from "../record/batch.ts";
import { restOfBatch } from "../record/dense-batches.ts";
import { buildMarker } from "../record/markers.ts";
import type { ProducerStates } from "./producer-states.ts";

const CONTROL_ATTRIBUTES = 0x20;

type Checksum = (bytes: Uint8Array) => number;

/** Changes the first batch in place, if it is a filler. */
export function markDeletedGap(batches: Uint8Array, crc32c: Checksum): void {
  const header = readBatchHeader(batches);
  if (header.recordsCount > 0 || header.producerId >= 0) return;
  writeBatchHeader(
    batches.subarray(0, header.sizeBytes),
    { ...header, attributes: CONTROL_ATTRIBUTES },
    crc32c,
  );
}

export function isDeletedGap(header: BatchHeader): boolean {
  return isControl(header) && header.recordsCount === 0 && header.producerId < 0;
}

/** If the gap has too few offsets for all markers, the producers that have been idle longest get them. */
export function fillDeletedGap(
  gap: BatchHeader,
  producers: Pick<ProducerStates, "entries">,
  wallMs: number,
  crc32c: Checksum,
): Batch[] {
  const markers = [...producers.entries()]
    .filter(({ transactionStart }) => transactionStart !== undefined)
    .slice(0, gap.lastOffsetDelta + 1)
    .map(({ epoch, lastMarker, producerId }, at) => {
      const coordinatorEpoch = lastMarker?.coordinatorEpoch ?? 0;
      const marker = { producerId, producerEpoch: epoch, committed: false, coordinatorEpoch };
      const place = { baseOffset: gap.baseOffset + at, leaderEpoch: gap.leaderEpoch };
      return placeBatch(buildMarker(marker, Math.floor(wallMs), crc32c), place);
    });
  const next = gap.baseOffset + markers.length;
  return next > lastOffset(gap) ? markers : [...markers, restOfBatch(gap, next, crc32c)];
}
