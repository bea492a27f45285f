/** Lets a consumer that runs inside a broker decode a batch in slices, within that broker's limits. */
import type { Offset } from "../../core/model/ids.ts";
import type { Batch, BatchHeader } from "../../core/record/batch.ts";

export interface SliceRequest {
  readonly topic: string;
  readonly partition: number;
  /** Its CRC and its codec have been checked. */
  readonly batch: Batch;
  /** Earlier records may be left out. */
  readonly fromOffset: Offset;
  /** Aborts when the consumer closes. */
  readonly signal: AbortSignal;
}

/** Consecutive records, uncompressed, under a header with their count and their last offset. */
export interface BatchSlice {
  readonly header: BatchHeader;
  readonly section: Uint8Array;
  readonly isLast: boolean;
}

/** The consumer asks for no slice after the last, and may abandon a batch earlier. */
export type BatchSlicer = (request: SliceRequest) => AsyncIterator<BatchSlice, never>;
