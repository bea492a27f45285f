/** Decides whether a mirror has a cut as the source had it. */
import type { CutOffsets } from "../../../core/metadata/mirror-cuts.ts";
import type { MirrorLog } from "../../target.ts";

export interface CopiedCut extends CutOffsets {
  readonly isCompacted: boolean;
  /** The mirror's logs before the cut was taken. Their batches can owe nothing to later records. */
  readonly before: readonly MirrorLog[];
  readonly after: readonly MirrorLog[];
}

/** Undefined if the cut is whole. */
export function flawOf({
  after,
  before,
  endOffsets,
  isCompacted,
  stableOffsets,
}: CopiedCut): string | undefined {
  for (const [partition, end] of endOffsets.entries()) {
    const log = after[partition];
    if (log === undefined || log.endOffset < end)
      return `partition ${partition} has no working leader here`;
    const earlierEnd = before[partition]?.endOffset ?? 0;
    if (earlierEnd > end) return `partition ${partition} is longer here than on the source`;
    const { decidedEnd = Infinity, removedEnd = Infinity } = log.cleaned ?? {};
    const stable = stableOffsets[partition] ?? 0;
    const mayBeTorn = isCompacted && stable < end && decidedEnd > Math.max(earlierEnd, stable);
    if (log.startOffset > end || (earlierEnd < end && (removedEnd > earlierEnd || mayBeTorn)))
      return `the source deletes or compacts partition ${partition} faster than it is copied`;
  }
  return undefined;
}
