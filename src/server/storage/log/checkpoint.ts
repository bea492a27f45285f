/**
 * A checkpoint holds all state that is derived from a log's batches, as of one offset, so that
 * opening the log need not read all of it. It is stored only once the log is durable up to that
 * offset. A checkpoint that is ahead of the log after a crash, which the relaxed profile allows, is
 * deleted before anything is appended.
 */
import type { Offset } from "../../../core/model/ids.ts";
import type { EpochStart } from "../../../core/replica/leader-epochs.ts";
import type { ProducerState } from "../../../core/replica/producer-states.ts";
import type { ProducerCoverage } from "../../../core/replica/producer-table.ts";
import type { RecentMarker } from "../../../core/replica/transaction-index.ts";

export interface Checkpoint {
  /** The checkpoint covers all batches below this offset. */
  readonly offset: Offset;
  /** The segment that holds or will hold `offset`, summarized up to that offset. */
  readonly segment: SegmentSummary;
  readonly epochs: readonly EpochStart[];
  readonly producers: readonly ProducerState[];
  /** Absent in checkpoints of older versions. */
  readonly producerCoverage?: ProducerCoverage;
  /** Absent if the log has no aborted transaction and no recent marker. */
  readonly transactions?: {
    /** The marker of the last aborted transaction, or -1. See `stored-aborts.ts`. */
    readonly lastAbortOffset: Offset;
    readonly recentMarkers: readonly RecentMarker[];
  };
}

/** What is known of a segment without opening it. */
export interface SegmentSummary {
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
  readonly sizeBytes: number;
  /** The largest timestamp of the segment's batches, or -1 while it is empty. */
  readonly maxTimestamp: number;
  /** Wall clock at its first append; -1 while it is empty. */
  readonly createdMs: number;
}

export function emptySegmentSummary(baseOffset: Offset): SegmentSummary {
  return { baseOffset, endOffset: baseOffset, sizeBytes: 0, maxTimestamp: -1, createdMs: -1 };
}
