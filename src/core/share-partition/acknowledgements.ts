/** What a member says about the records that it holds, and what it is told when it acquires them. */
import type { Offset } from "../model/ids.ts";

/** Kafka's numbers, and a worker's `start`. `gap` says that the offset holds no record. */
export const ACKNOWLEDGE = {
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  renew: 4,
  start: 5,
} as const;

export interface AcknowledgementBatch {
  readonly firstOffset: Offset;
  /** Inclusive. */
  readonly lastOffset: Offset;
  /** Values of `ACKNOWLEDGE`: one for the whole batch, or one for each offset. */
  readonly types: ArrayLike<number>;
  /** Why the records were rejected or released. It reaches the dead letter, cut to a limit. */
  readonly reason?: string | undefined;
  /** How long released records are withheld. Default: the group's backoff. */
  readonly delayMs?: number | undefined;
  /** The delivery of released records does not count, as when they are postponed. */
  readonly isUncounted?: boolean | undefined;
  /** The application left the released records without an outcome. With `start`, it takes one such time back. */
  readonly isUnsettled?: boolean | undefined;
  /** The count with which the member got the records. A lock that a new leader has restored may be older. */
  readonly deliveryCount?: number | undefined;
}

export interface AcquiredRange {
  readonly firstOffset: Offset;
  /** Inclusive. */
  readonly lastOffset: Offset;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  /** For a worker: a member died while it held the records. */
  readonly suspect?: boolean;
  /** For a worker: the record should run apart from others. */
  readonly isolated?: boolean;
  /** For a worker: how many records with such a limit it should hold at once. */
  readonly companyLimit?: number;
  /** That limit ends when the record has run this long. Default: never. */
  readonly isolationMs?: number;
  /**
   * For a worker: how often the records were released as unsettled, or got their last delivery back
   * at a death. Unlike a suspicion, it does not end while a record waits for its batch to fill.
   */
  readonly unsettledCount?: number;
}

/** Why the batches of one partition are an invalid request, or undefined. `highest` is a type. */
export function acknowledgementsProblem(
  batches: readonly AcknowledgementBatch[],
  highest: number,
): string | undefined {
  let previous = -1;
  for (const { firstOffset, lastOffset, types } of batches) {
    const name = `the acknowledgement of offsets ${firstOffset} to ${lastOffset}`;
    const isRange = Number.isSafeInteger(firstOffset) && Number.isSafeInteger(lastOffset);
    if (!isRange || firstOffset <= previous || lastOffset < firstOffset) {
      return `${name} is out of order; expected ascending ranges that do not overlap`;
    }
    const count = lastOffset - firstOffset + 1;
    if (types.length !== 1 && types.length !== count) {
      return `${name} has ${types.length} types; expected 1 or ${count}`;
    }
    for (let at = 0; at < types.length; at++) {
      const type = types[at] as number;
      if (type < 0 || type > highest) return `${name} has type ${type}; expected 0 to ${highest}`;
    }
    previous = lastOffset;
  }
  return undefined;
}

/** Consecutive offsets with the same type. */
export interface AcknowledgementRun
  extends Pick<AcknowledgementBatch, "delayMs" | "deliveryCount" | "isUncounted" | "isUnsettled"> {
  readonly first: Offset;
  readonly last: Offset;
  readonly type: number;
  readonly reason: string | undefined;
}

export function runsOf(batches: readonly AcknowledgementBatch[]): AcknowledgementRun[] {
  const runs: AcknowledgementRun[] = [];
  for (const {
    firstOffset,
    lastOffset,
    types,
    reason,
    delayMs,
    deliveryCount,
    isUncounted,
    isUnsettled,
  } of batches) {
    let from = 0;
    for (let at = 1; at <= types.length; at++) {
      if (at < types.length && types[at] === types[from]) continue;
      const last = at === types.length ? lastOffset : firstOffset + at - 1;
      const type = types[from] as number;
      runs.push({
        first: firstOffset + from,
        last,
        type,
        reason,
        delayMs,
        deliveryCount,
        isUncounted,
        isUnsettled,
      });
      from = at;
    }
  }
  return runs;
}
