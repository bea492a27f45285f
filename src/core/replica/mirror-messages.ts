/** What a copier and the leader of a mirrored partition exchange. */

import type { ItemError } from "../metadata/commands.ts";
import type { LeaderEpoch, Offset, PartitionIndex, TopicId } from "../model/ids.ts";
import type { AppendTimes } from "./append-times.ts";
import type { CleanedEnds } from "./mirror-rewinds.ts";

export interface MirrorAppend {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /** The append holds only if the log ends here. With -1, it only asks about the log. */
  readonly baseOffset: Offset;
  /** Any number of batches without gaps, with their offsets and leader epochs. */
  readonly batches: Uint8Array;
  /** The source's, so that a backfill keeps its age. */
  readonly appendTimes: AppendTimes;
  /** Raises the log start to this offset, if the log reaches it. */
  readonly startOffset: Offset;
  /** Asks any replica about its own log, which need not be committed. */
  readonly anyReplica?: boolean | undefined;
}

/** Everything below `endOffset` is committed. */
export interface MirrorLog {
  /** False if the log did not end at `baseOffset`. Nothing was changed then. */
  readonly isAppended: boolean;
  readonly startOffset: Offset;
  readonly lastStableOffset: Offset;
  /** For a promoted topic, the end of the copied records. */
  readonly endOffset: Offset;
  /** That of the last batch, or -1 without one. */
  readonly lastEpoch: LeaderEpoch;
  /** Only in the answer to a question. */
  readonly appendTimes?: AppendTimes;
  /** Only if the topic follows cuts. */
  readonly cleaned?: CleanedEnds;
  /** With `anyReplica`: compaction and tiering, which a rewind cannot undo, stayed below this offset. */
  readonly fixedEnd?: Offset;
}

export type MirrorAppended = MirrorLog | { readonly error: ItemError };
