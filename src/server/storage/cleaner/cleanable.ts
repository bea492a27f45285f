/**
 * Decides which segments of a log may be cleaned (Kafka: LogCleanerManager). Only sealed segments
 * entirely below the last stable offset qualify, so nothing is cleaned that may still be truncated or
 * aborted.
 */

import type { TopicConfig } from "../../../core/config/topic-config.ts";
import type { Offset } from "../../../core/model/ids.ts";
import type { JobHold } from "../../../core/queue/holds.ts";
import { type AppendTimes, agesFrom } from "../../../core/replica/append-times.ts";
import type { Segment } from "../segments/segment.ts";

/** Replaying this much takes a few milliseconds, which is less than a cleaning costs. */
const WASTE_BYTES_MIN = 128 * 1024;
/** A roll delays appends, so it waits for a pause in them, up to this age or size of the segment. */
const BUSY = { pauseMs: 1_000, ageMs: 30_000, bytes: 4 * 1024 * 1024 } as const;

export interface CleanableView {
  readonly config: TopicConfig;
  readonly segments: readonly Segment[];
  readonly logStartOffset: Offset;
  /** At most the high watermark. */
  readonly lastStableOffset: Offset;
  /** Where the last cleaning ended. Undefined if the log was never cleaned. */
  readonly cleanedOffset: Offset | undefined;
  readonly hold?: JobHold;
  readonly appendTimes?: AppendTimes;
  /** The size of the tombstones and markers in the clean part that a cleaning would remove now. */
  readonly expiredBytes: number;
}

export interface Cleanable {
  /** Everything below this offset has been cleaned. */
  readonly firstDirtyOffset: Offset;
  /** The clean and dirty segments that are sealed, stable and old enough, oldest first. */
  readonly segments: readonly Segment[];
  readonly dirty: readonly Segment[];
  /** The size of `segments`. */
  readonly bytes: number;
  /** The fraction of `bytes` that is dirty or expired, or 0 if there are none. */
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
      const fromMs = agesFrom(view.appendTimes ?? [], segment.endOffset, segment.maxTimestamp);
      if (minCompactionLagMs > 0 && fromMs > nowMs - minCompactionLagMs) break;
      if (isHeld(segment, fromMs, view, nowMs)) break;
      dirty.push(segment);
      dirtyBytes += segment.sizeBytes;
    }
    segments.push(segment);
    bytes += segment.sizeBytes;
  }
  const hasCleanPart = (segments.at(-1)?.endOffset ?? 0) >= firstDirtyOffset;
  if (hasCleanPart && view.expiredBytes >= WASTE_BYTES_MIN) dirtyBytes += view.expiredBytes;
  const dirtyRatio = bytes === 0 ? 0 : Math.min(1, dirtyBytes / bytes);
  return { firstDirtyOffset, segments, dirty, bytes, dirtyRatio };
}

/**
 * Whether a state topic's log should roll, because it would then be dirty enough to clean. It does not
 * roll while a sealed segment waits for the cleaner, so small segments never pile up.
 */
export function isOvergrown(view: CleanableView, cleanable: Cleanable, nowMs: number): boolean {
  const { isStateTopic, minCleanableDirtyRatio } = view.config;
  const { bytes, dirtyRatio, segments } = cleanable;
  if (!isStateTopic || dirtyRatio > minCleanableDirtyRatio) return false;
  if (segments.length < view.segments.length - 1) return false;
  const { createdMs, lastAppendMs = 0, sizeBytes } = view.segments.at(-1) as Segment;
  // The wall clock may have been set back.
  const isBusy =
    Math.abs(nowMs - lastAppendMs) < BUSY.pauseMs && Math.abs(nowMs - createdMs) < BUSY.ageMs;
  if (sizeBytes < (isBusy ? BUSY.bytes : WASTE_BYTES_MIN)) return false;
  return (dirtyRatio * bytes + sizeBytes) / (bytes + sizeBytes) > minCleanableDirtyRatio;
}

/** `max.compaction.lag.ms` is a deadline for erasing old values, so it ends a queue's hold. */
function isHeld(
  segment: Segment,
  fromMs: number,
  { config, hold }: CleanableView,
  nowMs: number,
): boolean {
  const { createdMs, endOffset } = segment;
  const holdMs = hold?.(endOffset, "compaction") ?? 0;
  if (holdMs === 0 || nowMs - createdMs >= config.maxCompactionLagMs) return false;
  return nowMs - Math.max(createdMs, fromMs) < holdMs;
}

/** `segment.ms`, capped by `max.compaction.lag.ms` for a compacted log (KIP-354). */
export function rollAfterMs({ cleanupPolicy, segmentMs, maxCompactionLagMs }: TopicConfig): number {
  return cleanupPolicy.includes("compact") ? Math.min(segmentMs, maxCompactionLagMs) : segmentMs;
}
