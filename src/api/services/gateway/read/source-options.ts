/** What a reader of the gateway is given, and how much its consumer fetches. */
import type { JobOwner } from "../../../../adapters/workers/job-queue.ts";
import type { IsolationLevel } from "../../../../client/index.ts";
import type { Caller } from "../../../../server/operations/caller.ts";
import type { ReadShare } from "./read-memory.ts";

export interface SourceOptions {
  readonly caller: Caller;
  readonly owner: JobOwner;
  /** Counts the records that the reader holds. */
  readonly share: ReadShare;
  readonly isolation: IsolationLevel;
  /** Makes `next` reject with ABORTED. */
  readonly signal: AbortSignal;
}

/** Small, because a broker serves many readers and most want only a page. */
export const FETCH_SIZES = {
  prefetchBytes: 2 * 1024 * 1024,
  fetchMaxBytes: 512 * 1024,
  maxPartitionFetchBytes: 128 * 1024,
};
