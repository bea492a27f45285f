/** Decides whether a leader continues its partition's remote log, when it uploads, and what has expired. */

import type { TopicConfig } from "../config/topic-config.ts";
import type { StoredRemoteLog } from "../metadata/remote-logs.ts";
import type { Offset } from "../model/ids.ts";
import { agesFrom } from "../replica/append-times.ts";
import type { LeaderEpochs } from "../replica/leader-epochs.ts";
import type { ObjectEntry } from "./manifest.ts";
import type { OffsetRange } from "./restore-point.ts";

export interface LocalLog {
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  readonly sizeBytes: number;
  readonly epochs: Pick<LeaderEpochs, "epochAt">;
  /** Oldest first. The last one is active. */
  readonly segments: readonly {
    readonly baseOffset: Offset;
    readonly endOffset: Offset;
    readonly sizeBytes: number;
  }[];
}

/** What a topic's settings ask of the store. */
export interface UploadPolicy {
  /** `keep`: records that were tiered stay part of the log, but no more are tiered. */
  readonly tiering: "on" | "keep" | "off";
  /** `scheduled`: uploads run ahead of the backups, so that each backup has little left to do. */
  readonly backup: "scheduled" | "manual" | "off";
  readonly isCompacted: boolean;
}

export interface UploadPlan {
  readonly tiered: boolean;
  /** The partition's start, as clients see it. */
  readonly startOffset: Offset;
  /** The remote log to continue. Undefined if a new one begins at `startOffset`. */
  readonly kept: StoredRemoteLog | undefined;
}

/** A copy of a compacted log is replaced once it has this multiple of the local size. */
const COPY_GROWTH_FACTOR = 2;

export function planUpload(
  remote: StoredRemoteLog | undefined,
  local: LocalLog,
  policy: UploadPolicy,
): UploadPlan {
  const { logStartOffset } = local;
  if (remote?.tiered === true && policy.tiering !== "off") {
    // Only retention and DeleteRecords take the local start past the tiered end.
    const hasGap = logStartOffset > remote.endOffset;
    const startOffset = Math.max(remote.startOffset, hasGap ? logStartOffset : 0);
    return { tiered: true, startOffset, kept: startOffset > remote.endOffset ? undefined : remote };
  }
  const tiered = policy.tiering === "on";
  const isWanted = tiered || policy.backup !== "off";
  if (remote === undefined || !isWanted || !isPrefixOf(remote, local)) {
    return { tiered, startOffset: logStartOffset, kept: undefined };
  }
  const startOffset = Math.max(remote.startOffset, logStartOffset);
  const isBloated = policy.isCompacted && remote.sizeBytes > COPY_GROWTH_FACTOR * local.sizeBytes;
  const isKept = startOffset < remote.endOffset && !isBloated;
  return { tiered, startOffset, kept: isKept ? remote : undefined };
}

/**
 * Whether the local log has the remote log's last batch. After an unclean election it may be shorter,
 * or hold other records there.
 */
export function isPrefixOf({ endOffset, lastEpoch }: StoredRemoteLog, local: LocalLog): boolean {
  return endOffset <= local.logEndOffset && local.epochs.epochAt(endOffset - 1) === lastEpoch;
}

/** Whether the log starts inside the object, and the object still has records from before. */
export function holdsRecordsBelow(object: ObjectEntry, startOffset: Offset): boolean {
  return (
    (object.trimmedOffset ?? object.baseOffset) < startOffset && startOffset < object.endOffset
  );
}

/** The parts of ordered ranges within `[from, upTo)`, with neighbours joined. */
export function joinRanges(
  ranges: readonly OffsetRange[],
  from: Offset,
  upTo: Offset,
): OffsetRange[] {
  const joined: OffsetRange[] = [];
  for (const range of ranges) {
    const [start, endOffset] = [Math.max(range.baseOffset, from), Math.min(range.endOffset, upTo)];
    if (start >= endOffset) continue;
    const previous = joined.at(-1)?.endOffset === start ? joined.pop() : undefined;
    joined.push({ baseOffset: previous?.baseOffset ?? start, endOffset });
  }
  return joined;
}

/** An estimate of the size of the batches from `offset` on. */
export function bytesFrom({ segments }: LocalLog, offset: Offset): number {
  let bytes = 0;
  for (const { baseOffset, endOffset, sizeBytes } of segments) {
    if (endOffset <= offset || endOffset === baseOffset) continue;
    bytes += sizeBytes * Math.min(1, (endOffset - offset) / (endOffset - baseOffset));
  }
  return Math.round(bytes);
}

/**
 * Whether an object should begin at `offset` without a backup. A rolled segment does not wait for a
 * full object, because local retention and the log cleaner wait for it.
 */
export function isUploadDue(local: LocalLog, offset: Offset, objectBytes: number): boolean {
  const activeOffset = local.segments.at(-1)?.baseOffset ?? 0;
  return offset < activeOffset || bytesFrom(local, offset) >= objectBytes;
}

/**
 * The local bytes that count towards `retention.bytes` beside the objects. A segment that the tiered
 * end cuts is left out, because an estimate that is too high would delete records too early.
 */
export function untieredBytes({ segments }: LocalLog, tieredEnd: Offset): number {
  const above = segments.filter(({ baseOffset }) => baseOffset >= tieredEnd);
  return above.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

/** Whether a tiered log's first object has expired. As in Kafka, a log never falls below `retention.bytes`. */
export function isExpired(
  { appendTimes = [], dataBytes, endOffset, maxTimestamp, uploadedMs }: ObjectEntry,
  { retentionMs, retentionBytes }: Pick<TopicConfig, "retentionMs" | "retentionBytes">,
  { nowMs, logBytes }: { readonly nowMs: number; readonly logBytes: number },
): boolean {
  const fromMs = agesFrom(appendTimes, endOffset, uploadedMs ?? maxTimestamp);
  const isOld = retentionMs >= 0 && fromMs < nowMs - retentionMs;
  return isOld || (retentionBytes >= 0 && logBytes - dataBytes >= retentionBytes);
}
