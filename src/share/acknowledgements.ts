/** What a member says about the records that it holds, and what it is told when it acquires them. */
import type { Offset } from "../model/ids.ts";

/** Kafka's numbers. `gap` says that the offset holds no record. */
export const ACKNOWLEDGE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export interface AcknowledgementBatch {
  readonly firstOffset: Offset;
  /** Inclusive. */
  readonly lastOffset: Offset;
  /** Values of `ACKNOWLEDGE`: one for the whole batch, or one for each offset. */
  readonly types: ArrayLike<number>;
  /** Why the records were rejected or released. It reaches the dead letter, cut to a limit. */
  readonly reason?: string | undefined;
}

export interface AcquiredRange {
  readonly firstOffset: Offset;
  /** Inclusive. */
  readonly lastOffset: Offset;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
}
