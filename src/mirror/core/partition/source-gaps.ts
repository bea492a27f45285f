/** Judges the offsets that the source has removed from within one partition. */
import { NONE, type Offset } from "../../../core/model/ids.ts";
import type { FetchedRecords, FetchPosition } from "../../source/source.ts";
import type { LogEnd } from "../batches.ts";
import type { FetchResponse } from "./pieces.ts";
import type { CopyRules } from "./rules.ts";

const EMPTY_FETCHES_COUNT = 3;

export class SourceGaps {
  readonly #rules: CopyRules;
  #firstFetchMs = -Infinity;
  #emptyFetches = { highWatermark: NONE as Offset, count: 0 };

  constructor(rules: CopyRules) {
    this.#rules = rules;
  }

  onFirstFetch(sentMs: number): void {
    this.#firstFetchMs = sentMs;
  }

  /** Whether a gap may have held a tombstone or a marker that the mirror needs. */
  isTooLate(caughtUpAtMs: number, nowMs: number): boolean {
    const safeSinceMs = Math.max(this.#rules.safeSinceMs, this.#firstFetchMs, caughtUpAtMs);
    return nowMs - safeSinceMs > this.#rules.deleteRetentionMs;
  }

  /** The end of a gap that no batch follows, if this fetch proves one. */
  trailingGap(
    from: LogEnd,
    asked: FetchPosition,
    { highWatermark, records }: FetchedRecords,
    { bytesCount, isThrottled }: FetchResponse,
  ): LogEnd | undefined {
    if (records.length > 0) this.#emptyFetches.count = 0;
    if (records.length > 0 || highWatermark <= from.offset || highWatermark < asked.offset)
      return undefined;
    const epoch = Math.max(from.epoch, 0);
    if (highWatermark === asked.offset) return { offset: highWatermark, epoch };
    // Kafka sends at least one batch if any partition of the request has one.
    if (!this.#rules.mayEndInGap || bytesCount > 0 || isThrottled) return undefined;
    if (this.#emptyFetches.highWatermark !== highWatermark)
      this.#emptyFetches = { highWatermark, count: 0 };
    if (++this.#emptyFetches.count < EMPTY_FETCHES_COUNT) return undefined;
    return { offset: highWatermark, epoch: Math.max(epoch, asked.leaderEpoch) };
  }
}
