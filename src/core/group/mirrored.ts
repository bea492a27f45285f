/** The positions that a copier brings from another cluster, and which stored positions they replace. */
import type { BrokerId, LeaderEpoch, Offset, TopicPartition } from "../model/ids.ts";
import type { StoredRange } from "../model/share-state.ts";
import type { GroupError } from "./calls.ts";
import type { OffsetEntry } from "./offsets/offset-table.ts";
import type { ShareStateValue } from "./share/records.ts";

export interface MirroredPosition extends TopicPartition {
  /** A committed offset, or a share group's start offset, which may be -1. */
  readonly offset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  readonly metadata: string;
  /** A share group's finished and failed jobs above the start offset. */
  readonly ranges: readonly StoredRange[];
  /** The source's position is beyond `offset`, which is the mirror's end. */
  readonly isCapped: boolean;
}

export interface MirroredGroup {
  readonly groupId: string;
  readonly isShare: boolean;
  /** When the copier began to read the positions, on the controller's wall clock. */
  readonly readAtMs: number;
  readonly positions: readonly MirroredPosition[];
  /** The group's own settings. Null leaves them as they are. */
  readonly settings: Readonly<Record<string, string>> | null;
}

export interface MirroredGroupResult {
  readonly error: GroupError | undefined;
  /** Where to send the group after NOT_COORDINATOR; -1 if unknown. */
  readonly coordinator: BrokerId;
  /** What was not copied, and why. Each continues a sentence that begins with the group. */
  readonly warnings: readonly string[];
  /** Another copier has stored a different position that it read later. */
  readonly isOutdated: boolean;
}

/** A position of a topic that is mirroring, with the coordinator's facts about it. */
export interface PlacedPosition extends MirroredPosition {
  readonly topic: string;
  readonly readAtMs: number;
  /** When the topic became a mirror. */
  readonly sinceMs: number;
  readonly partitionEpoch: LeaderEpoch;
  readonly wallMs: number;
}

/** `local` keeps a different position that was committed here. `busy` must be sent again. */
export type Verdict = "write" | "skip" | "outdated" | "local" | "busy";

export interface Verdicts {
  readonly error: GroupError | undefined;
  /** In the order of the positions. Empty with an error. */
  readonly verdicts: readonly Verdict[];
}

/** The groups in one request. */
export const MIRRORED_GROUPS_COUNT = 500;
/** Offsets that were read at this time replace nothing. The answer only shows which ones are `local`. */
export const PROBE_READ_AT_MS = 0;
/** A stored time further in the future comes from a wrong clock, and must not block later copies. */
const CLOCK_SKEW_MS = 20_000;

export function judgeOffset(entry: OffsetEntry | undefined, position: PlacedPosition): Verdict {
  const isProbe = position.readAtMs === PROBE_READ_AT_MS;
  if (entry === undefined) return isProbe ? "skip" : "write";
  const { pendingCount, transactional, value } = entry;
  if (transactional.length > 0) return "local";
  // `sinceMs` serves as an id, because the clocks of the controller and the coordinator can differ.
  if (value !== undefined && value.mirrorSinceMs === position.sinceMs) {
    return value.offset === position.offset ? "skip" : "local";
  }
  if (isProbe) return "skip";
  if (pendingCount > 0) return "busy";
  return value?.isCopied ? judgeCopy(value.offset, value.commitTimestampMs, position) : "write";
}

export function judgeShare(stored: ShareStateValue | undefined, position: PlacedPosition): Verdict {
  if (stored === undefined) return "write";
  // The leader has seen the promotion, and this coordinator has not yet.
  if (stored.leaderEpoch > position.partitionEpoch) return "busy";
  if (stored.copiedAtMs === undefined) return "write";
  return judgeCopy(stored.state.startOffset, stored.copiedAtMs, position);
}

/** `mirror run` may still deliver an older reading after `mirror promote` has stored the last one. */
function judgeCopy(offset: Offset, readAtMs: number, position: PlacedPosition): Verdict {
  if (position.isCapped && position.offset <= offset) return "skip";
  if (readAtMs <= position.readAtMs || readAtMs > position.wallMs + CLOCK_SKEW_MS) return "write";
  return offset === position.offset ? "skip" : "outdated";
}

export function refusedVerdicts(error: GroupError): Verdicts {
  return { error, verdicts: [] };
}
