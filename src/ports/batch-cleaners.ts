import type { Offset } from "../model/ids.ts";
import type {
  CleanedBatches,
  CleaningRules,
  MappedBatches,
  OpenBatch,
} from "../record/batch-cleaner.ts";
import type { OffsetMapOptions } from "../record/offset-map.ts";

/**
 * `record/batch-cleaner.ts` where nobody waits for the processor that it takes: it has what others
 * leave, and always a small part.
 */
export interface BatchCleaners {
  /**
   * `signal` has to abort in the end: only then is the cleaner's memory given back. From then on its
   * calls reject with CLOSED, and with UNKNOWN_SERVER_ERROR if it fails. For a call at which `isUrgent`
   * holds it does not wait for others to leave time.
   */
  open(options: OffsetMapOptions, signal: AbortSignal, isUrgent: () => boolean): BackgroundCleaner;
}

/** One call at a time; the batches are the caller's again when it settles. */
export interface BackgroundCleaner {
  map(batches: readonly OpenBatch[], from: Offset): Promise<MappedBatches>;
  clean(batches: readonly OpenBatch[], rules: CleaningRules): Promise<CleanedBatches>;
}
