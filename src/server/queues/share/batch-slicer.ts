/**
 * Cuts stored batches down to their acquired records. Members often take a large batch one record at
 * a time, so a batch is checked, decompressed and indexed once.
 */

import { Lru } from "../../../core/base/lru.ts";
import { partitionKey, type TopicPartition } from "../../../core/model/ids.ts";
import { type Batch, compressionOf, hasValidCrc, lastOffset } from "../../../core/record/batch.ts";
import {
  type OffsetRange,
  type RecordIndex,
  sliceBatch,
} from "../../../core/record/slice-batch.ts";
import { type WalkPorts, walkRecords } from "../../storage/open-batch.ts";

/** The limit of a broker's decompressed batches. The newest one is kept whatever its size. */
const KEPT_BYTES = 64 * 1024 * 1024;
const ENTRY_BYTES = 1_024;
const IDLE_SWEEPS = 60;
/** A batch with more records is sent whole, because its index would be too large. */
const INDEXED_RECORDS = 2 ** 20;

type Indexing = Promise<RecordIndex | undefined>;

interface Entry {
  readonly index: Indexing;
  idleSweeps: number;
}

export class BatchSlicer {
  readonly #ports: WalkPorts;
  /** The index of an uncompressed batch is cheap, and lasts as long as the batch is in memory. */
  readonly #plain = new WeakMap<Batch, Indexing>();
  readonly #decompressed = new Lru<string, Entry>();

  constructor(ports: WalkPorts) {
    this.#ports = ports;
  }

  /** Both lists ascend. Never rejects. */
  async slice(
    id: TopicPartition,
    batches: readonly Batch[],
    acquired: readonly OffsetRange[],
  ): Promise<Batch[]> {
    const slices: Batch[] = [];
    let from = 0;
    for (const batch of batches) {
      const [first, last] = [batch.header.baseOffset, lastOffset(batch.header)];
      while ((acquired[from]?.lastOffset ?? Infinity) < first) from++;
      let to = from;
      while ((acquired[to]?.firstOffset ?? Infinity) <= last) to++;
      const ranges = acquired.slice(from, to);
      const isWhole = ranges.some((one) => one.firstOffset <= first && one.lastOffset >= last);
      const index = isWhole ? undefined : await this.#indexOf(id, batch);
      slices.push(index ? sliceBatch(batch, index, ranges, this.#ports.codecs.crc32c) : batch);
    }
    return slices;
  }

  sweep(): void {
    for (const key of this.#decompressed.keys()) {
      const entry = this.#decompressed.peek(key) as Entry;
      if (++entry.idleSweeps >= IDLE_SWEEPS) this.#decompressed.delete(key);
    }
  }

  clear(): void {
    for (const key of this.#decompressed.keys()) this.#decompressed.delete(key);
  }

  #indexOf({ partition, topicId }: TopicPartition, batch: Batch): Indexing {
    const { header } = batch;
    if (compressionOf(header) === "none") {
      const index = this.#plain.get(batch) ?? this.#index(batch);
      this.#plain.set(batch, index);
      return index;
    }
    // Compaction and truncation can put another batch at the same offset.
    const key = `${partitionKey(topicId, partition)} ${header.baseOffset} ${header.crc}`;
    const entry = this.#decompressed.get(key) ?? this.#newEntry(key, batch);
    entry.idleSweeps = 0;
    return entry.index;
  }

  #newEntry(key: string, batch: Batch): Entry {
    const entry = { index: this.#index(batch), idleSweeps: 0 };
    this.#decompressed.set(key, entry, 0);
    void entry.index.then((index) => {
      if (this.#decompressed.peek(key) !== entry) return;
      const heldBytes = index ? index.section.buffer.byteLength + 2 * index.starts.byteLength : 0;
      this.#decompressed.update(key, entry, ENTRY_BYTES + heldBytes);
      this.#decompressed.trim(KEPT_BYTES, (other) => other !== entry);
    });
    return entry;
  }

  /** A damaged batch has no index. It is sent whole, so that a new CRC never hides the damage. */
  async #index(batch: Batch): Indexing {
    const { baseOffset, recordsCount } = batch.header;
    if (recordsCount > INDEXED_RECORDS || !hasValidCrc(batch, this.#ports.codecs.crc32c)) {
      return undefined;
    }
    try {
      const deltas = new Int32Array(recordsCount);
      const starts = new Int32Array(recordsCount + 1);
      let section: Uint8Array | undefined;
      let count = 0;
      await walkRecords(this.#ports, batch, ({ bytes, end, offset }) => {
        section = bytes;
        deltas[count] = offset - baseOffset;
        starts[++count] = end;
        return false;
      });
      return section && { section, deltas, starts };
    } catch {
      return undefined;
    }
  }
}
