import type { Offset } from "../core/model/ids.ts";
import type {
  CleanedBatches,
  CleaningRules,
  MappedBatches,
  OpenBatch,
} from "../core/record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../core/record/offset-map.ts";

/**
 * Runs `core/record/batch-cleaner.ts` in the background. It uses the CPU time that other work leaves
 * idle, and always gets a small share.
 */
export interface BatchCleaners {
  /**
   * The caller must eventually abort `signal`, which frees the cleaner's memory. Calls then reject
   * with CLOSED. They reject with UNKNOWN_SERVER_ERROR if the cleaner fails. A call is not
   * throttled if `isUrgent` returns true.
   */
  open(options: OffsetMapOptions, signal: AbortSignal, isUrgent: () => boolean): BackgroundCleaner;
}

/** Calls must not overlap. The caller may reuse the batches once a call has settled. */
export interface BackgroundCleaner {
  map(batches: readonly OpenBatch[], from: Offset): Promise<MappedBatches>;
  clean(batches: readonly OpenBatch[], rules: CleaningRules): Promise<CleanedBatches>;
}
