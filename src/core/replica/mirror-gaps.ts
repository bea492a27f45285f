/**
 * Offsets that the source deleted before they were copied may have held transaction markers. The copier
 * sends them as an empty control batch. The leader never stores that batch: it uses the offsets to abort
 * the open transactions, which would otherwise block readers, or take a later transaction's outcome.
 */
import { OttlaError } from "../model/errors.ts";
import {
  type Batch,
  type BatchHeader,
  isControl,
  isTransactional,
  lastOffset,
  placeBatch,
  readBatchHeader,
  writeBatchHeader,
} from "../record/batch.ts";
import { restOfBatch } from "../record/dense-batches.ts";
import { buildMarker } from "../record/markers.ts";
import type { ProducerState, ProducerStates } from "./producer-states.ts";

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

/** Throws INVALID_TXN_STATE if a transaction could stay open for ever. */
export function fillDeletedGap(
  gap: BatchHeader,
  later: readonly Batch[],
  producers: Pick<ProducerStates, "entries">,
  wallMs: number,
  crc32c: Checksum,
): Batch[] {
  const markers = toAbort(gap, later, producers.entries()).map(
    ({ epoch, lastMarker, producerId }, at) => {
      const coordinatorEpoch = lastMarker?.coordinatorEpoch ?? 0;
      const marker = { producerId, producerEpoch: epoch, committed: false, coordinatorEpoch };
      const place = { baseOffset: gap.baseOffset + at, leaderEpoch: gap.leaderEpoch };
      return placeBatch(buildMarker(marker, Math.floor(wallMs), crc32c), place);
    },
  );
  const next = gap.baseOffset + markers.length;
  return next > lastOffset(gap) ? markers : [...markers, restOfBatch(gap, next, crc32c)];
}

/** A short gap leaves out the producers that go on after it, because the source has a marker for them. */
function toAbort(
  gap: BatchHeader,
  later: readonly Batch[],
  states: readonly ProducerState[],
): ProducerState[] {
  const offsetsCount = gap.lastOffsetDelta + 1;
  const open = states.filter(({ transactionStart }) => transactionStart !== undefined);
  const goingOn = new Set(
    later.flatMap(({ header }) => (isTransactional(header) ? [header.producerId] : [])),
  );
  const silent = open.filter(({ producerId }) => !goingOn.has(producerId));
  if (silent.length > offsetsCount) {
    throw new OttlaError(
      "INVALID_TXN_STATE",
      `the deleted offsets ${gap.baseOffset} to ${lastOffset(gap)} are too few to abort ${silent.length} open transactions; if this lasts after they have ended on the source, delete the mirror for a new copy`,
    );
  }
  return [...silent, ...open.filter(({ producerId }) => goingOn.has(producerId))].slice(
    0,
    offsetsCount,
  );
}
