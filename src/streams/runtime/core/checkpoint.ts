/** How far a local copy of a topic has got, and whether it can continue from there. */
import type { TopicSettings } from "./topic-settings.ts";

export interface Position {
  /** The copy holds the effect of every committed record before this offset. */
  readonly offset: number;
  /** When the copy last lacked no tombstone, in ms since the Unix epoch. */
  readonly wallMs: number;
}

export interface Checkpoint {
  readonly topicId: string;
  readonly rewindEpoch?: number | undefined;
  readonly deletedOffsets?: number | undefined;
  readonly positions: Readonly<Record<number, Position>>;
}

export interface CopiedTopic {
  readonly name: string;
  readonly id: string;
  readonly rewindEpoch?: number | undefined;
  /** The topic's `delete.retention.ms`. */
  readonly deleteRetentionMs: number;
  /** For a global table, the sum of the log starts. It rises when an operator deletes records. */
  readonly deletedOffsets?: number | undefined;
}

export function copiedTopic(
  { id, name, rewindEpoch }: Omit<CopiedTopic, "deleteRetentionMs">,
  settings: TopicSettings,
): CopiedTopic {
  return { name, id, rewindEpoch, deleteRetentionMs: Number(settings.get("delete.retention.ms")) };
}

export interface LogEnd {
  readonly partition: number;
  /** The high watermark. */
  readonly offset: number;
  /** The offset after the last committed record, if known. */
  readonly recordsEnd?: number | undefined;
}

/** Whether the topic may have other records than it had `before`, at the same offsets. */
export function wasRewound(
  before: Pick<CopiedTopic, "rewindEpoch">,
  now: Pick<CopiedTopic, "rewindEpoch">,
): boolean {
  return (now.rewindEpoch ?? 0) > (before.rewindEpoch ?? 0);
}

/** Returns why the copy must be discarded, or undefined if reading on makes it right. */
export function whyUnusable(
  { deletedOffsets = 0, positions, rewindEpoch, topicId }: Checkpoint,
  topic: CopiedTopic,
  ends: readonly LogEnd[],
  wallMs: number,
): string | undefined {
  if (topicId !== topic.id) return "its topic was deleted and recreated";
  if (wasRewound({ rewindEpoch }, topic)) return "its topic was rewound after a failover";
  if ((topic.deletedOffsets ?? 0) > deletedOffsets) return "records of its topic were deleted";
  for (const { offset, partition, recordsEnd = offset } of ends) {
    const position = positions[partition];
    if (position === undefined) continue;
    if (position.offset > offset) return "it is ahead of its topic";
    // A time in the future means that the clock was set back, so the age is unknown.
    const isOld = wallMs < position.wallMs || wallMs - position.wallMs >= topic.deleteRetentionMs;
    if (isOld && position.offset < recordsEnd) return "it is older than delete.retention.ms";
  }
  return undefined;
}
