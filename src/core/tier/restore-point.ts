/**
 * A restore point is a consistent cut of a cluster. Its contents are stored first. The small summary
 * follows, and the point exists from then on.
 */
import type { Offset, TopicId, TopicPartition } from "../model/ids.ts";
import type { TopicDefaults } from "./inherited-settings.ts";
import type { ObjectEntry } from "./manifest.ts";

export type { PointSummary } from "../metadata/backups.ts";

export interface PointContents {
  /** The records of a metadata snapshot, as `encodeRecords` writes them. */
  readonly metadata: string;
  /** A topic of the snapshot has no entry here if it has `backup.enable=false`. */
  readonly partitions: readonly PartitionBackup[];
  /**
   * The settings that each topic took from its leaders. A topic or setting that is absent had the built-in
   * default. Undefined if a broker of release 0.3.0 took part, or no leader answered.
   */
  readonly inheritedSettings?: Readonly<Record<TopicId, TopicDefaults>> | undefined;
  /** Set if the point is incomplete only in these topics, and holds the others whole. */
  readonly incompleteTopics?: readonly TopicId[] | undefined;
}

/** The offsets `[startOffset, endOffset)` of one partition. Its objects may hold more at either end. */
export interface PartitionBackup extends TopicPartition {
  readonly startOffset: Offset;
  /** The high watermark at the cut. */
  readonly endOffset: Offset;
  /** Null if the partition has no committed object. */
  readonly manifest: string | null;
  /**
   * The objects that continue the manifest up to `endOffset`. They hold transactions that were open,
   * or could not be committed, so no manifest lists them.
   */
  readonly tail: readonly ObjectEntry[];
  readonly sizeBytes: number;
  /** Offsets that the store had lost, and that the leader could not upload again. */
  readonly missing?: readonly OffsetRange[] | undefined;
}

export type OffsetRange = Pick<ObjectEntry, "baseOffset" | "endOffset">;
