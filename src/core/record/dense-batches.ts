/**
 * Keeps a log dense during compaction: every offset from the log start to the log end belongs to
 * exactly one batch. A removed batch is either absorbed by the previous batch, whose last offset is
 * extended over the gap, or replaced by an empty batch. Recovery, replication and verification can
 * therefore treat every gap as damage.
 *
 * These batches are never absorbed or extended:
 * - The first batch of a leader epoch, which divergence detection needs. It stays as an empty
 *   batch.
 * - A batch that an idempotent producer's state refers to, because its sequence numbers follow from
 *   its offsets. It stays as an empty batch.
 *
 * Markers and transactional batches are not extended either. As a result, the leader epochs and
 * producer states that are rebuilt from the log are the same before and after compaction.
 */
import type { Offset } from "../model/ids.ts";
import {
  attributesWithoutRecords,
  BATCH_HEADER_BYTES,
  type Batch,
  type BatchHeader,
  isControl,
  isTransactional,
  lastOffset,
  readBatchHeader,
  withTransactional,
  writeBatchHeader,
} from "./batch.ts";

const DELTA_MAX = 0x7fff_ffff;
const NO_PRODUCER = { producerId: -1, producerEpoch: -1, baseSequence: -1 } as const;

export interface DenseBatchesOptions {
  readonly crc32c: (bytes: Uint8Array) => number;
  /** Whether a producer's state refers to the batch. */
  readonly isReferenced: (header: BatchHeader) => boolean;
}

export class DenseBatches {
  readonly #options: DenseBatchesOptions;
  #pending: Batch | undefined;
  /** Exclusive; past the pending batch's own end if it absorbed others. */
  #coveredEnd: Offset = 0;
  #mayGrow = false;

  constructor(options: DenseBatchesOptions) {
    this.#options = options;
  }

  /**
   * Takes the log's next batch, or its remainder. Returns the previous batch if that is now final.
   */
  keep(batch: Batch): Batch | undefined {
    const done = this.finish();
    const { header } = batch;
    this.#pending = batch;
    this.#coveredEnd = lastOffset(header) + 1;
    this.#mayGrow =
      !isControl(header) && !isTransactional(header) && !this.#options.isReferenced(header);
    return done;
  }

  /**
   * Removes the log's next batch entirely. Returns the previous batch if that is now final. The caller
   * must keep a marker that a producer's state refers to, because its record is part of that state.
   */
  remove(header: BatchHeader): Batch | undefined {
    if (!isControl(header) && this.#options.isReferenced(header)) {
      // A transactional batch would open a transaction on a replica that rebuilds its state.
      return this.keep(this.#emptied(withTransactional(header, false)));
    }
    const { header: before } = this.#pending ?? {};
    const end = lastOffset(header) + 1;
    if (
      before !== undefined &&
      this.#mayGrow &&
      before.leaderEpoch === header.leaderEpoch &&
      end - 1 - before.baseOffset <= DELTA_MAX
    ) {
      this.#coveredEnd = end;
      return undefined;
    }
    return this.keep(this.#emptied({ ...header, attributes: 0, ...NO_PRODUCER }));
  }

  /** Returns the last batch. */
  finish(): Batch | undefined {
    const batch = this.#pending;
    this.#pending = undefined;
    if (batch === undefined || this.#coveredEnd === lastOffset(batch.header) + 1) return batch;
    return grown(batch, this.#coveredEnd, this.#options.crc32c);
  }

  #emptied(header: BatchHeader): Batch {
    const attributes = attributesWithoutRecords(header);
    const { maxTimestamp } = header;
    return emptyBatch({ ...header, attributes, baseTimestamp: maxTimestamp }, this.#options.crc32c);
  }
}

/**
 * For a replica that ends at `from`, inside a batch that was extended: returns an empty batch from
 * there to the same end. The caller has checked that the batch has no record at or above `from`.
 */
export function restOfBatch(
  header: BatchHeader,
  from: Offset,
  crc32c: (bytes: Uint8Array) => number,
): Batch {
  const rest: BatchHeader = {
    ...header,
    ...NO_PRODUCER,
    attributes: 0,
    baseOffset: from,
    lastOffsetDelta: lastOffset(header) - from,
    baseTimestamp: header.maxTimestamp,
  };
  return emptyBatch(rest, crc32c);
}

function emptyBatch(header: BatchHeader, crc32c: (bytes: Uint8Array) => number): Batch {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES);
  writeBatchHeader(bytes, { ...header, recordsCount: 0 }, crc32c);
  return { header: readBatchHeader(bytes), bytes };
}

/**
 * Extends a batch that no producer's state refers to. The producer fields are cleared, because the
 * last sequence number would be wrong.
 */
function grown(batch: Batch, end: Offset, crc32c: (bytes: Uint8Array) => number): Batch {
  const bytes = new Uint8Array(batch.bytes.length);
  bytes.set(batch.bytes);
  const lastOffsetDelta = end - 1 - batch.header.baseOffset;
  writeBatchHeader(bytes, { ...batch.header, ...NO_PRODUCER, lastOffsetDelta }, crc32c);
  return { header: readBatchHeader(bytes), bytes };
}
