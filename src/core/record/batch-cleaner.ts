/**
 * The per-record work of compaction: it notes the last offset of each key, then removes superseded
 * records. Nearly all of compaction's CPU time is spent here, so this code is independent of the
 * log and a broker runs it on a separate thread (`ports/batch-cleaners.ts`).
 */
import type { Offset } from "../model/ids.ts";
import type { BatchHeader } from "./batch.ts";
import { BatchCompaction, type CompactionRules, type Survivors } from "./batch-compaction.ts";
import { OffsetMap, type OffsetMapOptions } from "./offset-map.ts";
import { RecordCursor } from "./record-cursor.ts";

export interface OpenBatch {
  readonly header: BatchHeader;
  /** The batch's records, uncompressed. */
  readonly section: Uint8Array;
}

export type CleaningRules = Omit<CompactionRules, "lastOffsets">;

export interface MappedBatches {
  /** The number of leading batches whose keys all fit in the map. The next batch found it full. */
  readonly count: number;
  readonly keysCount: number;
  /** The fraction of the map that is in use. */
  readonly utilization: number;
}

export type CleanedBatch = Survivors | "unchanged" | "gone";

export interface CleanedBatches {
  readonly batches: readonly CleanedBatch[];
  readonly recordsWithoutKeyCount: number;
}

export class BatchCleaner {
  readonly #lastOffsets: OffsetMap;

  constructor(options: OffsetMapOptions) {
    this.#lastOffsets = new OffsetMap(options);
  }

  /**
   * Notes the keys at or above `from`, in log order. `from` may be inside a batch: the log may
   * start there, or the batch may have been extended past the end of the last cleaning. Throws
   * CORRUPT_MESSAGE.
   */
  map(batches: readonly OpenBatch[], from: Offset): MappedBatches {
    const full = batches.findIndex((batch) => !this.#map(batch, from));
    return {
      count: full < 0 ? batches.length : full,
      keysCount: this.#lastOffsets.count,
      utilization: this.#lastOffsets.utilization,
    };
  }

  /** Throws CORRUPT_MESSAGE. */
  clean(batches: readonly OpenBatch[], rules: CleaningRules): CleanedBatches {
    let recordsWithoutKeyCount = 0;
    const cleaned = batches.map(({ header, section }): CleanedBatch => {
      const compaction = new BatchCompaction(header, section, {
        lastOffsets: this.#lastOffsets,
        ...rules,
      });
      recordsWithoutKeyCount += compaction.recordsWithoutKeyCount;
      if (compaction.isUnchanged) return "unchanged";
      return compaction.survivorsCount === 0 ? "gone" : compaction.survivors();
    });
    return { batches: cleaned, recordsWithoutKeyCount };
  }

  /** False if the map is full. */
  #map({ header, section }: OpenBatch, from: Offset): boolean {
    const cursor = new RecordCursor(header, section);
    while (cursor.next()) {
      if (!cursor.hasKey || cursor.offset < from) continue;
      const { bytes, keyStart, keyEnd, offset } = cursor;
      if (!this.#lastOffsets.put(bytes, keyStart, keyEnd, offset)) return false;
    }
    return true;
  }
}
