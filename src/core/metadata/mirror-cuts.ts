/**
 * A *cut* is an offset in each partition of a source, with the groups' positions, at which no
 * transaction is torn. A mirror keeps the newest one that it has whole, and a failover *rewinds* it there.
 */
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from "../model/ids.ts";

/** One metadata entry must hold a cut, and an entry counts three bytes for a character. */
export const CUT_CHARACTERS = 2_500_000;

/** By partition. A missing partition is newer than the cut, and counts as 0. */
export interface CutOffsets {
  readonly endOffsets: readonly Offset[];
  /** Where the oldest transaction begins that is open at the end. */
  readonly stableOffsets: readonly Offset[];
}

export interface TopicCut extends CutOffsets {
  readonly topicId: TopicId;
  /** The groups' positions in this topic. Only the commands read them. */
  readonly positions: string;
}

export interface StoredCut extends Omit<TopicCut, "topicId"> {
  /** The cut has all that the source had at this time. Null until the first cut. */
  readonly atMs: number | null;
  /** A failover is saving the records past the cut, so the mirror takes no records and no later cut. */
  readonly isFrozen: boolean;
}

export const NO_CUT_YET: StoredCut = {
  atMs: null,
  isFrozen: false,
  endOffsets: [],
  stableOffsets: [],
  positions: "",
};

/** From these offsets on, the topic's batches have at least this epoch. Older ones were removed. */
export interface Rewind {
  readonly epoch: LeaderEpoch;
  readonly endOffsets: readonly Offset[];
}

export interface CutMark {
  /** A promoted topic has one only if it was rewound to it. */
  readonly cut?: StoredCut;
}

interface CutTopic {
  readonly mirror?: CutMark & { readonly state: string };
  readonly rewind?: Rewind;
}

/**
 * One record for all the topics, with the fields that change. Null ends a topic's cuts. A topic that
 * begins them gets new leader epochs, so a replica learns of its hold before it gets more records.
 */
export interface MirrorCutsRecord {
  readonly type: "mirror-cuts";
  readonly topics: readonly (readonly [TopicId, Partial<StoredCut> | null])[];
}

export const CUT_ACTIONS = ["begin", "store", "freeze", "unfreeze", "end"] as const;

export interface CutRequests {
  readonly "change-cuts": {
    readonly request: {
      readonly action: (typeof CUT_ACTIONS)[number];
      /** For the actions other than `store`. */
      readonly topicIds?: readonly TopicId[] | undefined;
      /** These two are for `store`, which changes all its topics or none. */
      readonly cuts?: readonly TopicCut[] | undefined;
      readonly atMs?: number | undefined;
    };
    /** `freeze` returns the cuts. */
    readonly reply: { readonly cuts: readonly TopicCut[] };
  };
}

/** What a source answers a copier. The topics have their ids in the source. */
export interface SourceCut extends CutOffsets {
  readonly name: string;
  readonly topicId: TopicId;
}

export interface TakeCut {
  /** The cut has every other topic, including those that the copier does not know yet. */
  readonly excluded: readonly TopicId[];
  /** From 1. Later attempts may delay commits for longer. */
  readonly attempt: number;
}

interface LogEnd {
  readonly logEndOffset: Offset;
  readonly epochs: { readonly latest: LeaderEpoch };
}

/** Where a replica must truncate its log before it takes a role. Undefined once it has. */
export function rewindDue(
  topic: CutTopic | undefined,
  partition: PartitionIndex,
  log: LogEnd,
): Offset | undefined {
  const offset = topic?.rewind?.endOffsets[partition];
  const isDue = offset !== undefined && offset < log.logEndOffset && predatesRewind(topic, log);
  return isDue ? offset : undefined;
}

export function predatesRewind(topic: CutTopic | undefined, { epochs }: LogEnd): boolean {
  return epochs.latest !== NONE && epochs.latest < (topic?.rewind?.epoch ?? NONE);
}

/** Compaction, retention and uploads cannot be undone, so they stay below this offset. */
export function heldFrom(
  topic: CutTopic | undefined,
  partition: PartitionIndex,
  log: LogEnd,
): Offset {
  if (rewindDue(topic, partition, log) !== undefined) return 0;
  const mark = topic?.mirror;
  if (mark?.cut === undefined || mark.state === "promoted") return Number.POSITIVE_INFINITY;
  return mark.cut.stableOffsets[partition] ?? 0;
}
