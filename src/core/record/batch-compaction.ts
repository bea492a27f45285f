/**
 * Compacts one batch, given the last offset of each key. A record is kept if no later record has
 * its key, and a tombstone only until its delete horizon (KIP-534). Kept records retain their
 * offset, timestamp and bytes. The batch retains its base offset, last offset, epoch and producer.
 */
import { varlongSize, writeVarint, writeVarlong } from "../base/varint.ts";
import type { Offset } from "../model/ids.ts";
import {
  BATCH_HEADER_BYTES,
  type Batch,
  type BatchHeader,
  deleteHorizonOf,
  readBatchHeader,
  withDeleteHorizon,
  writeBatchHeader,
} from "./batch.ts";
import type { OffsetMap } from "./offset-map.ts";
import { RecordCursor } from "./record-cursor.ts";

export interface CompactionRules {
  readonly lastOffsets: Pick<OffsetMap, "isSuperseded">;
  /** The map covers all offsets below this one. Records at or above it are always kept. */
  readonly mappedEnd: Offset;
  readonly nowMs: number;
  /** `delete.retention.ms` */
  readonly deleteRetentionMs: number;
  /** Tombstones at or above this offset stay past their horizon. Default: none do. */
  readonly tombstonesKeptFrom?: Offset | undefined;
  /** Tombstones that a group has not read stay this much past their horizon. Default: none do. */
  readonly unread?: { readonly fromOffset: Offset; readonly holdMs: number };
}

/** The kept records of a batch, before compression and before the header is written. */
export interface Survivors {
  readonly header: BatchHeader;
  /** Space for the header, followed by the records. */
  readonly bytes: Uint8Array;
}

/**
 * Builds the batch of the kept records. `compressed` is their compressed section, if there is a
 * codec.
 */
export function batchOf(
  { bytes, header }: Survivors,
  compressed: Uint8Array | undefined,
  crc32c: (bytes: Uint8Array) => number,
): Batch {
  let whole = bytes;
  if (compressed !== undefined) {
    whole = new Uint8Array(BATCH_HEADER_BYTES + compressed.length);
    whole.set(compressed, BATCH_HEADER_BYTES);
  }
  writeBatchHeader(whole, header, crc32c);
  return { header: readBatchHeader(whole), bytes: whole };
}

/** The delete horizon of the tombstones and markers that a cleaning sees for the first time. */
export function newHorizonMs(rules: Pick<CompactionRules, "nowMs" | "deleteRetentionMs">): number {
  return Math.min(rules.nowMs + rules.deleteRetentionMs, Number.MAX_SAFE_INTEGER);
}

/** The most that a record can grow when its timestamp delta and length are re-encoded. */
const GROWTH_BYTES = 10;

export class BatchCompaction {
  readonly #header: BatchHeader;
  readonly #rules: CompactionRules;
  readonly #horizonMs: number | undefined;
  readonly #cursor: RecordCursor;
  readonly #section: Uint8Array;
  /** The start and end positions of each run of kept records, alternating. */
  readonly #runs: number[] = [];
  #survivorsCount = 0;
  #survivorsBytes = 0;
  #recordsWithoutKeyCount = 0;
  #tombstones = false;
  #unmappedTombstones = false;

  /** `section`: the batch's records, uncompressed. Throws CORRUPT_MESSAGE. */
  constructor(header: BatchHeader, section: Uint8Array, rules: CompactionRules) {
    this.#header = header;
    this.#rules = rules;
    this.#horizonMs = deleteHorizonOf(header);
    this.#section = section;
    this.#cursor = new RecordCursor(header, section);
    while (this.#judgeNext());
  }

  get survivorsCount(): number {
    return this.#survivorsCount;
  }

  /** Records without a key are dropped, as in Kafka, because nothing could ever supersede them. */
  get recordsWithoutKeyCount(): number {
    return this.#recordsWithoutKeyCount;
  }

  /** Whether the batch stays the same, byte for byte. */
  get isUnchanged(): boolean {
    return this.#survivorsCount === this.#header.recordsCount && !this.#setsHorizon;
  }

  survivors(): Survivors {
    const header = this.#setsHorizon
      ? withDeleteHorizon(this.#header, this.#newHorizonMs)
      : this.#header;
    const bytes = this.#setsHorizon ? this.#countedFromHorizon() : this.#asTheyWere();
    return { header: { ...header, recordsCount: this.#survivorsCount }, bytes };
  }

  /**
   * The horizon is set only once the older values are gone, so that readers that saw them have the
   * full retention time to find the tombstone. If the map ends within the batch, the next pass sets
   * it.
   */
  get #setsHorizon(): boolean {
    return this.#tombstones && !this.#unmappedTombstones && this.#horizonMs === undefined;
  }

  get #newHorizonMs(): number {
    return newHorizonMs(this.#rules);
  }

  #asTheyWere(): Uint8Array {
    const bytes = new Uint8Array(BATCH_HEADER_BYTES + this.#survivorsBytes);
    let at = BATCH_HEADER_BYTES;
    for (let run = 0; run < this.#runs.length; run += 2) {
      const start = this.#runs[run] as number;
      const end = this.#runs[run + 1] as number;
      bytes.set(this.#section.subarray(start, end), at);
      at += end - start;
    }
    return bytes;
  }

  #judgeNext(): boolean {
    const cursor = this.#cursor;
    if (!cursor.next()) return false;
    if (!this.#survives()) return true;
    const isTombstone = cursor.hasKey && !cursor.hasValue;
    if (isTombstone) {
      if (cursor.offset < this.#rules.mappedEnd) this.#tombstones = true;
      else this.#unmappedTombstones = true;
    }
    const runs = this.#runs;
    if (runs.length > 0 && runs[runs.length - 1] === cursor.start) {
      runs[runs.length - 1] = cursor.end;
    } else runs.push(cursor.start, cursor.end);
    this.#survivorsCount++;
    this.#survivorsBytes += cursor.end - cursor.start;
    return true;
  }

  #survives(): boolean {
    const cursor = this.#cursor;
    const { lastOffsets, mappedEnd, nowMs, tombstonesKeptFrom = Infinity } = this.#rules;
    if (cursor.offset >= mappedEnd) return true;
    if (!cursor.hasKey) {
      this.#recordsWithoutKeyCount++;
      return false;
    }
    const { bytes, keyEnd, keyStart } = cursor;
    if (lastOffsets.isSuperseded(bytes, keyStart, keyEnd, cursor.offset)) return false;
    if (cursor.offset >= tombstonesKeptFrom) return true;
    if (cursor.hasValue) return true;
    const { unread } = this.#rules;
    const holdMs = unread !== undefined && cursor.offset >= unread.fromOffset ? unread.holdMs : 0;
    return this.#horizonMs === undefined || nowMs < this.#horizonMs + holdMs;
  }

  /** Copies the kept records with their timestamp deltas rebased on the horizon. */
  #countedFromHorizon(): Uint8Array {
    const capacity = this.#survivorsBytes + this.#survivorsCount * GROWTH_BYTES;
    const out = new Uint8Array(BATCH_HEADER_BYTES + capacity);
    let end = BATCH_HEADER_BYTES;
    const cursor = new RecordCursor(this.#header, this.#section);
    const runs = this.#runs;
    for (let run = 0; cursor.next();) {
      while (run < runs.length && (runs[run + 1] as number) <= cursor.start) run += 2;
      if (run === runs.length || cursor.start < (runs[run] as number)) continue;
      const delta = this.#header.baseTimestamp + cursor.timestampDelta - this.#newHorizonMs;
      const rest = cursor.end - cursor.restAt;
      let at = writeVarint(out, end, 1 + varlongSize(delta) + rest);
      out[at++] = cursor.bytes[cursor.attributesAt] as number;
      at = writeVarlong(out, at, delta);
      out.set(cursor.bytes.subarray(cursor.restAt, cursor.end), at);
      end = at + rest;
    }
    return out.subarray(0, end);
  }
}
