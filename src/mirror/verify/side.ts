/** One cluster's copy of a topic, as `verify` reads it. Nothing here is shared with the copier. */
import { OttlaError } from "../../core/model/errors.ts";
import type { Offset, PartitionIndex } from "../../core/model/ids.ts";
import {
  type Batch,
  compressionOf,
  hasValidCrc,
  isControl,
  lastOffset,
} from "../../core/record/batch.ts";
import { decodeRecords, type StoredRecord } from "../../core/record/records.ts";
import { type Codecs, openBatch } from "../../ports/codecs.ts";

export const PAGE_BYTES: number = 1024 * 1024;

export interface Bounds {
  readonly start: Offset;
  readonly stable: Offset;
  readonly end: Offset;
}

export interface Page {
  /** `isAborted` is what the broker tells a `read_committed` consumer. */
  readonly batches: readonly (Batch & { readonly isAborted: boolean })[];
  /** Above the offset that was asked for. */
  readonly next: Offset;
}

export interface Side {
  readonly name: "source" | "mirror";
  bounds(partitions: readonly PartitionIndex[]): Promise<readonly Bounds[]>;
  /** For an offset below the stable one. Rejects with OFFSET_OUT_OF_RANGE outside the log. */
  read(partition: PartitionIndex, offset: Offset): Promise<Page>;
}

/** Walks over the records in `[from, to)`. It holds one page, and the records of one batch. */
export class SideCursor {
  /** Whether the current record is aborted. */
  isAborted = false;
  /** Whether compaction has removed any of the records that were passed. */
  hasGaps = false;
  /** The log start, if retention has overtaken the cursor. */
  deletedTo: Offset = 0;
  readonly #codecs: Codecs;
  readonly #side: Side;
  readonly #partition: PartitionIndex;
  readonly #to: Offset;
  #next: Offset;
  #page: Page = { batches: [], next: 0 };
  #batchAt = 0;
  #records: readonly StoredRecord[] = [];
  #recordAt = 0;

  constructor(
    codecs: Codecs,
    side: Side,
    partition: PartitionIndex,
    [from, to]: readonly [Offset, Offset],
  ) {
    this.#codecs = codecs;
    this.#side = side;
    this.#partition = partition;
    this.#next = from;
    this.#to = to;
  }

  /** Undefined if `load` must be called. */
  get record(): StoredRecord | undefined {
    return this.#records[this.#recordAt];
  }

  advance(): void {
    this.#recordAt++;
  }

  /** Returns the current record, or undefined at the end. */
  async load(): Promise<StoredRecord | undefined> {
    while (this.record === undefined && this.#next < this.#to) {
      const from = this.#next;
      const batch = this.#page.batches[this.#batchAt++];
      if (batch === undefined) {
        if (from < this.#page.next) this.#next = this.#page.next;
        else await this.#read();
        this.hasGaps ||= this.#next > from;
        continue;
      }
      const { header } = batch;
      this.#next = Math.max(from, lastOffset(header) + 1);
      this.hasGaps ||= header.recordsCount < this.#next - from;
      this.isAborted = batch.isAborted;
      const records = await this.#decode(batch).catch((thrown: unknown) => {
        if (!(thrown instanceof OttlaError)) throw thrown;
        const where = `offset ${header.baseOffset} of the ${this.#side.name}'s partition ${this.#partition}`;
        throw new OttlaError(thrown.code, `at ${where}: ${thrown.message}`);
      });
      this.#records = records.filter(({ offset }) => offset >= from && offset < this.#to);
      this.#recordAt = 0;
    }
    return this.record;
  }

  async #read(): Promise<void> {
    try {
      this.#page = await this.#side.read(this.#partition, this.#next);
      this.#batchAt = 0;
    } catch (thrown) {
      if (!(thrown instanceof OttlaError) || thrown.code !== "OFFSET_OUT_OF_RANGE") throw thrown;
      const [bounds] = await this.#side.bounds([this.#partition]);
      if (bounds === undefined || bounds.start <= this.#next) throw thrown;
      this.#next = bounds.start;
      this.deletedTo = bounds.start;
    }
  }

  async #decode(batch: Batch): Promise<StoredRecord[]> {
    const { header } = batch;
    const codec = compressionOf(header);
    if (codec === undefined || !hasValidCrc(batch, this.#codecs.crc32c))
      throw new OttlaError("CORRUPT_MESSAGE", "the batch is corrupt");
    if (isControl(header) || header.recordsCount === 0) return [];
    return decodeRecords(header, await openBatch(batch, this.#codecs));
  }
}
