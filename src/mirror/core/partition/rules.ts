/** What the copy of a partition needs of its topic. */
import type { TopicId } from "../../../core/model/ids.ts";

export interface CopyRules {
  readonly name: string;
  readonly sourceId: TopicId;
  readonly topicId: TopicId;
  /** The copy goes on if the source deletes records before they are copied. */
  readonly skipsDeleted: boolean;
  /** Until then, an empty partition begins wherever the source starts. */
  readonly wasCaughtUp: boolean;
  /** False for a mirror with its own retention. */
  readonly followsStart: boolean;
  /** The source deletes records by age or size. */
  readonly hasRetention: boolean;
  readonly positionsAtMs: () => number;
  /** How long the source keeps tombstones and markers. Infinity without compaction. */
  readonly deleteRetentionMs: number;
  /** The mirror has every tombstone and marker that it needs from before this time. */
  readonly safeSinceMs: number;
  /** Kafka's cleaner can remove the last batches of a log. */
  readonly mayEndInGap: boolean;
}
