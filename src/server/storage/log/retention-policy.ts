import type { TopicConfig } from "../../../core/config/topic-config.ts";
import { type JobHold, NO_HOLD } from "../../../core/queue/holds.ts";
import { type BatchHeader, lastOffset } from "../../../core/record/batch.ts";
import { type AppendTimes, agesFrom, NO_APPEND_TIMES } from "../../../core/replica/append-times.ts";
import type { Segment } from "../segments/segment.ts";

const TRIM_BYTES_MIN = 1024 * 1024;

export interface RetentionMoment {
  readonly nowMs: number;
  /** Size of the whole log. */
  readonly logBytes: number;
  /** True for a tiered log's local retention, which deletes only what the object store has. */
  readonly isLocal?: boolean;
  /** It extends `retention.ms` only, because `retention.bytes` protects the disk. */
  readonly hold?: JobHold;
  readonly appendTimes?: AppendTimes;
}

/**
 * Returns how many of the oldest `segments` have expired by `retention.ms` or `retention.bytes` (-1
 * means unlimited). As in Kafka, expiry by time stops at the first unexpired segment, and expiry by
 * size never takes the log below the configured size.
 */
export function expiredCount(
  segments: readonly Segment[],
  config: TopicConfig,
  moment: RetentionMoment,
): number {
  const {
    nowMs,
    logBytes,
    isLocal = false,
    hold = NO_HOLD,
    appendTimes = NO_APPEND_TIMES,
  } = moment;
  const { retentionMs, retentionBytes, segmentMs } = config;
  let byTime = 0;
  if (retentionMs >= 0) {
    for (const [index, segment] of segments.entries()) {
      if (segment.isEmpty) break;
      let { maxTimestamp } = segment;
      if (maxTimestamp < 0 || isLocal) {
        // Records without timestamps age from the last append, as they do on Kafka by the file's
        // modification time. That append came before the segment was rolled.
        const nextMs = segments[index + 1]?.createdMs ?? -1;
        const rolledMs = nextMs < 0 ? segment.createdMs + segmentMs : nextMs;
        const appendedMs = segment.lastAppendBound(Math.min(nowMs, rolledMs));
        // So do uploaded records with a future timestamp, as in Kafka (KAFKA-20609).
        maxTimestamp = maxTimestamp < 0 ? appendedMs : Math.min(maxTimestamp, appendedMs);
      }
      maxTimestamp = agesFrom(appendTimes, segment.endOffset, maxTimestamp);
      // Asking for the hold can cost a read, so a young segment does not.
      const expiredMs = nowMs - retentionMs;
      if (maxTimestamp >= expiredMs || maxTimestamp >= expiredMs - hold(segment.endOffset)) break;
      byTime++;
    }
  }
  let bySize = 0;
  if (retentionBytes >= 0) {
    let excess = logBytes - retentionBytes;
    for (const { sizeBytes } of segments) {
      excess -= sizeBytes;
      if (excess < 0) break;
      bySize++;
    }
  }
  return Math.max(byTime, bySize);
}

/**
 * Whether a future timestamp delays the local retention of the active segment. That batch expires only
 * with its segment, which does not age while appends continue, so the segment has to roll.
 */
export function isHeldByFuture(
  { createdMs, maxTimestamp }: Segment,
  retentionMs: number,
  nowMs: number,
): boolean {
  return retentionMs >= 0 && maxTimestamp > nowMs && createdMs < nowMs - retentionMs;
}

/**
 * The same rules for one batch of the first segment. `prefixBytes` is the size of the segment up to
 * and including the batch. A batch without timestamps expires only with its segment.
 */
export function isBatchExpired(
  header: BatchHeader,
  prefixBytes: number,
  { retentionMs, retentionBytes }: TopicConfig,
  { nowMs, logBytes, hold = NO_HOLD, appendTimes = NO_APPEND_TIMES }: RetentionMoment,
): boolean {
  const endOffset = lastOffset(header) + 1;
  const fromMs = agesFrom(appendTimes, endOffset, header.maxTimestamp);
  const overdueMs = retentionMs >= 0 && header.maxTimestamp >= 0 ? nowMs - retentionMs - fromMs : 0;
  const isOld = overdueMs > 0 && overdueMs > hold(endOffset);
  return isOld || (retentionBytes >= 0 && logBytes - prefixBytes >= retentionBytes);
}

/**
 * Whether freeing `bytes` of `ofBytes` is worth a copy of the segment's other batches. A log that
 * spans several segments never has half of it expired in one, so steady load causes no copies.
 * Deleted records are freed sooner.
 */
export function isWorthTrimming(
  bytes: number,
  ofBytes: number,
  why: "deleted" | "expired",
): boolean {
  return bytes >= TRIM_BYTES_MIN && bytes * (why === "expired" ? 2 : 3) >= ofBytes;
}
