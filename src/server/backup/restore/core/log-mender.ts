/**
 * Turns the chunks of a backup into a log without gaps. Lost offsets get empty batches, as after
 * compaction, so that every other record keeps its offset and the log keeps its end.
 */
import { assert } from "../../../../core/base/assert.ts";
import type { LeaderEpoch, Offset } from "../../../../core/model/ids.ts";
import { type Batch, lastOffset, placeBatch } from "../../../../core/record/batch.ts";
import { buildMarker } from "../../../../core/record/markers.ts";
import type { Checksum } from "../../../../core/tier/document.ts";
import type { Footer } from "../../../../core/tier/log-object.ts";
import { emptyBatches } from "./batches.ts";
import { OpenTransactions } from "./open-transactions.ts";
import type { Chunk, Range } from "./pieces.ts";
import { SchemaIds } from "./schema-ids.ts";

export interface Gap extends Range {
  readonly reason: string;
}

export interface MenderOptions extends Range {
  readonly crc32c: Checksum;
  /** The gaps of an interrupted run. The target may have them already, even if their objects are back. */
  readonly earlierGaps?: readonly Range[];
  readonly isRegistry?: boolean;
  /** The partition's leader epoch in the point. */
  readonly leaderEpoch?: LeaderEpoch | undefined;
}

export const EARLIER_GAP = "they were missing in an earlier run of this restore";

export class LogMender {
  readonly gaps: Gap[] = [];
  readonly #options: MenderOptions;
  readonly #transactions = new OpenTransactions();
  readonly #schemaIds: SchemaIds | undefined;
  /** Undefined before the first batch, which may begin below `from`. */
  #end: Offset | undefined;
  #epoch: LeaderEpoch = 0;
  #timestamp = 0;
  /** Why the next offset may be missing. */
  #damage: string | undefined;

  constructor(options: MenderOptions) {
    this.#options = options;
    this.#schemaIds = options.isRegistry ? new SchemaIds() : undefined;
  }

  /** See `OpenTransactions`. */
  get hidden(): Range[] {
    return this.#transactions.hidden;
  }

  get aborted(): readonly Range[] {
    return this.#transactions.aborted;
  }

  add(chunk: Chunk): Batch[] {
    const { crc32c, earlierGaps = [] } = this.#options;
    const mended: Batch[] = [];
    this.#damage = chunk.damage ?? this.#damage;
    for (const batch of chunk.batches) {
      const { baseOffset, leaderEpoch, maxTimestamp } = batch.header;
      const end = lastOffset(batch.header) + 1;
      if (baseOffset < (this.#end ?? 0)) continue;
      if (earlierGaps.some(({ from, to }) => from < end && baseOffset < to)) {
        this.#damage ??= EARLIER_GAP;
        continue;
      }
      mended.push(...this.#fill(baseOffset, chunk.footer));
      // An epoch that is too low misleads no client. One that is too high would block all later batches.
      if (chunk.damage === undefined) this.#epoch = Math.max(this.#epoch, leaderEpoch);
      const marker = this.#transactions.add(batch, chunk);
      this.#schemaIds?.add(batch);
      if (marker !== undefined)
        mended.push(this.#place(buildMarker(marker, maxTimestamp, crc32c), baseOffset));
      else mended.push(leaderEpoch === this.#epoch ? batch : this.#place(batch, baseOffset));
      this.#end = end;
      this.#timestamp = Math.max(0, maxTimestamp);
      this.#damage = chunk.damage;
    }
    return mended;
  }

  finish(): Batch[] {
    const { crc32c, leaderEpoch = 0, to } = this.#options;
    const filled = this.#fill(to, undefined);
    const end = Math.max(to, this.#end ?? to);
    const commits = this.#transactions
      .lostCommits(leaderEpoch)
      .map((marker, at) => this.#place(buildMarker(marker, this.#timestamp, crc32c), end + at));
    return [...filled, ...commits];
  }

  #fill(to: Offset, next: Footer | undefined): Batch[] {
    const { crc32c } = this.#options;
    const from = this.#end ?? this.#options.from;
    if (from >= to) return [];
    assert(from >= (this.gaps.at(-1)?.to ?? from), "no gap is filled twice");
    this.gaps.push({ from, to, reason: this.#damage ?? "no object holds them" });
    const markers = this.#transactions.markersFor({ from, to }, next);
    const added = [
      ...markers.map((marker) => buildMarker(marker, this.#timestamp, crc32c)),
      ...(this.#schemaIds?.skip(to - from, this.#timestamp, crc32c) ?? []),
    ].slice(0, to - from);
    const filled = [
      ...added.map((batch, index) => this.#place(batch, from + index)),
      ...emptyBatches(from + added.length, to, this.#epoch, crc32c),
    ];
    assert(lastOffset(filled.at(-1)!.header) === to - 1, "a gap is filled to its end");
    return filled;
  }

  #place(batch: Batch, baseOffset: Offset): Batch {
    return placeBatch(batch, { baseOffset, leaderEpoch: this.#epoch });
  }
}
