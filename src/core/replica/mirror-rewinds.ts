/** What the leader of a mirror does with copied batches for the sake of cuts and rewinds. */
import { type LeaderEpoch, type Offset, RETIRED_PRODUCER_IDS } from "../model/ids.ts";
import {
  type Batch,
  type BatchHeader,
  isCompacted,
  isTransactional,
  lastOffset,
  placeBatch,
  readBatchHeader,
  writeBatchHeader,
} from "../record/batch.ts";
import { isMarker } from "../record/markers.ts";
import type { ProducerStates } from "./producer-states.ts";

type Producers = Pick<ProducerStates, "get">;

/** The source may have cleaned a batch after a cut, and used records past that cut to do so. */
export interface CleanedEnds {
  /** No later batch lacks a record. */
  readonly removedEnd: Offset;
  /** No later batch was a transaction's, and became a plain one when it was cleaned. */
  readonly decidedEnd: Offset;
}

/** Call it before the append. */
export function cleanedEndsAfter(
  { decidedEnd, removedEnd }: CleanedEnds,
  batches: readonly Batch[],
  producers: Producers,
): CleanedEnds {
  const transactional = new Set<number>();
  for (const { header } of batches) {
    if (isCompacted(header)) removedEnd = lastOffset(header) + 1;
    if (isTransactional(header)) transactional.add(header.producerId);
    else if (transactional.has(header.producerId) || mayBeDecided(header, producers))
      decidedEnd = lastOffset(header) + 1;
  }
  return { removedEnd, decidedEnd };
}

/** A plain batch that continues its producer's plain batches was written as such. */
function mayBeDecided(header: BatchHeader, producers: Producers): boolean {
  if (header.producerId < 0) return false;
  const state = producers.get(header.producerId);
  const markerOffset = state?.lastMarker?.offset ?? -1;
  const isPlain =
    state?.transactionStart === undefined &&
    state?.batches.some(({ baseOffset }) => baseOffset > markerOffset);
  return isPlain !== true;
}

/**
 * Changes batches in place, so that they continue a rewound log. A rewind reopens this cluster's own
 * transactions, which the source has aborted under their retired ids. A filler may have the epoch of the
 * batch before it, and would look like a part of the removed tail.
 */
export function continuingRewound(
  batches: readonly Batch[],
  leaderEpoch: LeaderEpoch,
  producers: Producers,
  crc32c: (bytes: Uint8Array) => number,
): Batch[] {
  const ended = new Set<number>();
  return batches.map((batch) => {
    const { bytes, header } = batch;
    if (header.leaderEpoch < leaderEpoch)
      return placeBatch(batch, { baseOffset: header.baseOffset, leaderEpoch });
    const producerId = header.producerId - RETIRED_PRODUCER_IDS;
    if (
      !isMarker(header) ||
      ended.has(producerId) ||
      producers.get(producerId)?.transactionStart === undefined
    )
      return batch;
    ended.add(producerId);
    writeBatchHeader(bytes, { ...header, producerId }, crc32c);
    return { bytes, header: readBatchHeader(bytes) };
  });
}
