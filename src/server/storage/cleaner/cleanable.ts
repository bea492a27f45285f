/**
 * Decides which segments of a log may be cleaned (Kafka: LogCleanerManager). Only sealed segments
 * entirely below the last stable offset qualify, so nothing is cleaned that may still be truncated or
 * aborted.
 */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { JobHold } from "../../../core/queue/holds.ts";
import type { Segment } from "../segments/segment.ts";

export interface CleanableView {
  readonly config: TopicConfig;
  readonly segments: readonly Segment[];
  readonly logStartOffset: Offset;
  /** At most the high watermark. */
  readonly lastStableOffset: Offset;
  /** Where the last cleaning ended. Undefined if the log was never cleaned. */
  readonly cleanedOffset: Offset | undefined;
  readonly hold?: JobHold;
}

export interface Cleanable {
  /** Everything below this offset has been cleaned. */
  readonly firstDirtyOffset: Offset;
  /** The clean and dirty segments that are sealed, stable and old enough, oldest first. */
  readonly segments: readonly Segment[];
  readonly dirty: readonly Segment[];
  /** The dirty fraction of the bytes in `segments`, or 0 if they are empty. */
  readonly dirtyRatio: number;
}

export function cleanableOf(view: CleanableView, nowMs: number): Cleanable {
  const { config, logStartOffset, lastStableOffset, cleanedOffset } = view;
  const firstDirtyOffset = Math.max(cleanedOffset ?? logStartOffset, logStartOffset);
  const segments: Segment[] = [];
  const dirty: Segment[] = [];
  let bytes = 0;
  let dirtyBytes = 0;
  for (const segment of view.segments) {
    if (!segment.sealed || segment.endOffset > lastStableOffset) break;
    if (segment.endOffset > firstDirtyOffset) {
      const { minCompactionLagMs } = config;
      if (minCompactionLagMs > 0 && segment.maxTimestamp > nowMs - minCompactionLagMs) break;
      if (isHeld(segment, view, nowMs)) break;
      dirty.push(segment);
      dirtyBytes += segment.sizeBytes;
    }
    segments.push(segment);
    bytes += segment.sizeBytes;
  }
  return { firstDirtyOffset, segments, dirty, dirtyRatio: bytes === 0 ? 0 : dirtyBytes / bytes };
}

/** `max.compaction.lag.ms` is a deadline for erasing old values, so it ends a queue's hold. */
function isHeld(segment: Segment, { config, hold }: CleanableView, nowMs: number): boolean {
  const { createdMs, endOffset, maxTimestamp } = segment;
  const holdMs = hold?.(endOffset) ?? 0;
  if (holdMs === 0 || nowMs - createdMs >= config.maxCompactionLagMs) return false;
  return nowMs - Math.max(createdMs, maxTimestamp) < holdMs;
}

/** `segment.ms`, capped by `max.compaction.lag.ms` for a compacted log (KIP-354). */
export function rollAfterMs({ cleanupPolicy, segmentMs, maxCompactionLagMs }: TopicConfig): number {
  return cleanupPolicy.includes("compact") ? Math.min(segmentMs, maxCompactionLagMs) : segmentMs;
}
