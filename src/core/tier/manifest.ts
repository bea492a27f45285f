/**
 * A manifest lists the objects of one partition in offset order, without gaps. It never changes: each
 * upload writes a new one. Older entries move into pages, so that a manifest stays small.
 */

import type { LeaderEpoch, Offset } from "../model/ids.ts";
import type { Marker } from "../record/markers.ts";
import type { AppendTimes } from "../replica/append-times.ts";
import type { EpochStart } from "../replica/leader-epochs.ts";
import { originOf } from "./keys.ts";

export const PAGE_ENTRIES_COUNT = 1000;

/** What an object holds, or all objects of a page. */
export interface Span {
  /** The name in the partition's folder. */
  readonly name: string;
  readonly baseOffset: Offset;
  /** Exclusive. */
  readonly endOffset: Offset;
  /** The size of the batches. */
  readonly dataBytes: number;
  /** -1 if no batch has a timestamp. */
  readonly maxTimestamp: number;
}

export interface ObjectEntry extends Span {
  /** The size of the whole object. */
  readonly sizeBytes: number;
  /** Only if no batch has a timestamp. Retention then counts from this time. */
  readonly uploadedMs?: number | undefined;
  /** Of the object's late records, since release 0.7.0. */
  readonly appendTimes?: AppendTimes | undefined;
  /** Release 0.3.0 did not count them. */
  readonly recordsCount?: number | undefined;
  /** The records below this offset were removed from the first batch. */
  readonly trimmedOffset?: Offset | undefined;
  /** Of a trimmed object: the epoch in the name of the original. */
  readonly uploadEpoch?: LeaderEpoch | undefined;
  /** The cluster may hand out the producer ids and epochs in its footer again, so they are ignored. */
  readonly hasForeignProducers?: boolean;
}

/** The epoch of the leader that read the object's records from its log. */
export function uploadEpochOf({ name, uploadEpoch }: ObjectEntry): LeaderEpoch | undefined {
  return uploadEpoch ?? originOf(name)?.leaderEpoch;
}

export interface Page {
  readonly objects: readonly ObjectEntry[];
}

export interface TieredTopic {
  readonly name: string;
  readonly partitionsCount: number;
  readonly atMs: number;
}

export interface Manifest {
  readonly pages: readonly Span[];
  /** The objects after the last page. */
  readonly objects: readonly ObjectEntry[];
  /** The leader epochs of all listed batches. */
  readonly epochs: readonly EpochStart[];
  /**
   * Only for a compacted log. Records below this offset may have replaced older ones in the objects,
   * so the objects cannot show the log as it was at an earlier offset.
   */
  readonly cleanedOffset?: Offset | undefined;
  /** Only for a tiered log. With it, a recovery finds a topic that no catalog lists. */
  readonly tieredTopic?: TieredTopic | undefined;
  /** Only for a tiered log, since release 0.5.0. A recovery takes a deletion only together with the log that made it. */
  readonly startOffset?: Offset | undefined;
  /** As in `RemoteLog`, for a recovery that cannot read the last footer. */
  readonly markers?: readonly Marker[] | undefined;
}

export const EMPTY_MANIFEST: Manifest = { pages: [], objects: [], epochs: [] };

/** The manifest's entry for a page with these objects, of which there is at least one. */
export function spanOfPage(name: string, objects: readonly ObjectEntry[]): Span {
  return {
    name,
    baseOffset: objects[0]!.baseOffset,
    endOffset: objects.at(-1)!.endOffset,
    dataBytes: objects.reduce((sum, { dataBytes }) => sum + dataBytes, 0),
    maxTimestamp: objects.reduce((max, { maxTimestamp }) => Math.max(max, maxTimestamp), -1),
  };
}
