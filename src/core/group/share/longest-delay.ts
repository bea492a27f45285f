/** Remembers a share partition's delays after they have ended, because their jobs have yet to run. */
import type { Offset } from "../../model/ids.ts";
import type { SharePartitionState } from "../../model/share-state.ts";

export interface LongestDelay {
  readonly lengthMs: number;
  /** The last job that was delayed. The delay counts until the start offset passes it. */
  readonly lastOffset: Offset;
}

export function longestDelayOf(
  { ranges, startOffset }: SharePartitionState,
  before: LongestDelay | undefined,
): LongestDelay | undefined {
  const counts = before !== undefined && before.lastOffset >= startOffset;
  let { lastOffset, lengthMs } = counts ? before : { lastOffset: 0, lengthMs: 0 };
  for (const range of ranges) {
    if (range.delay === undefined) continue;
    lengthMs = Math.max(lengthMs, range.delay.lengthMs);
    lastOffset = Math.max(lastOffset, range.lastOffset);
  }
  return lengthMs === 0 ? undefined : { lengthMs, lastOffset };
}
