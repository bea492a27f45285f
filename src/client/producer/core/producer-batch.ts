/**
 * One batch of a producer, from its first record to its outcome. Its states:
 *
 *   open -> sealed -> in-flight -> done          (-> retry -> in-flight as often as needed)
 *
 * A sealed batch takes no more records; it gets its sequence when it is sent for the first time
 * and keeps bytes and sequence through every retry, so that a broker recognises a repetition.
 */
import { assert } from "../../../core/base/assert.ts";
import type { Compression } from "../../../core/model/compression.ts";
import type { OttlaError } from "../../../core/model/errors.ts";
import type { BrokerId, Offset } from "../../../core/model/ids.ts";
import {
  BATCH_HEADER_BYTES,
  MAGIC_V2,
  readBatchHeader,
  writeBatchHeader,
} from "../../../core/record/batch.ts";
import { BatchBuilder, visitRecords } from "../../../core/record/records.ts";
import type { PartitionQueue } from "./partition-queue.ts";
import type { ProducerIdentity } from "./producer-identity.ts";

export type BatchQueue<Attachment> = PartitionQueue<ProducerBatch<Attachment>>;

export interface Written {
  /**
   * Offset of the batch's first record; -1 for a duplicate of a much earlier write.
   */
  readonly baseOffset: Offset;
  /** -1 unless the topic stamps LogAppendTime. */
  readonly logAppendTimeMs: number;
}

export type BatchState = "open" | "sealed" | "in-flight" | "retry" | "done";

interface Part<Attachment> {
  readonly fromIndex: number;
  readonly batch: ProducerBatch<Attachment>;
}

export interface BatchPlace {
  /**
   * Increases with each batch of a producer. The halves of a split batch take fractional values.
   */
  readonly order: number;
  readonly orderSpan: number;
  readonly createdMs: number;
}

export class ProducerBatch<Attachment = unknown> {
  readonly queue: BatchQueue<Attachment>;
  readonly place: BatchPlace;
  readonly builder: BatchBuilder;
  state: BatchState = "open";
  /** The driver's data for this batch: the promise that its sends wait on. */
  attachment: Attachment | undefined;
  /** Bytes of `bufferMemory` that the batch holds. */
  reservedBytes = 0;
  /** Undefined without compression, or until compression has finished. */
  compressed: Uint8Array | undefined;
  /** The wire form, once sent. */
  bytes: Uint8Array | undefined;
  identity: ProducerIdentity | undefined;
  /** -1 until the batch has a sequence. */
  baseSequence = -1;
  /** Incremented by each send. A result of an earlier attempt is stale. */
  attempt = 0;
  /** With acks 0, the last attempt that the network took, or 0. The first one resolves the sends. */
  handedOverAttempt = 0;
  sentMs = 0;
  sentTo: BrokerId = -1;
  /** An earlier attempt may have been appended without an acknowledgement. */
  ambiguous = false;
  /** An earlier attempt was rejected by a leader that may already have replicated it. */
  maybePassedOn = false;
  /** Why the batch has to be sent again. */
  lastError: OttlaError | undefined;
  written: Written | undefined;
  /** The indexes of the records that were not stored because of their deduplication id. */
  duplicates: ReadonlySet<number> | undefined;
  /** The duplicates that have another fingerprint than the stored record. */
  conflicts: ReadonlySet<number> | undefined;
  error: OttlaError | undefined;
  /** Set once it was refused as too large and split. */
  parts: readonly Part<Attachment>[] | undefined;
  parent: ProducerBatch<Attachment> | undefined;

  constructor(queue: BatchQueue<Attachment>, place: BatchPlace, builder: BatchBuilder) {
    this.queue = queue;
    this.place = place;
    this.builder = builder;
  }

  get recordsCount(): number {
    return this.builder.recordsCount;
  }

  /** Whether its sends have resolved without an answer, as they do with acks 0. */
  get isHandedOver(): boolean {
    return this.handedOverAttempt > 0 || this.parent?.isHandedOver === true;
  }

  /** Whether an earlier attempt may be in a replica's log, or may still get there. */
  get mayBeWritten(): boolean {
    return this.ambiguous || this.maybePassedOn;
  }

  /**
   * Returns a record's offset, or -1 if the broker gave none. Throws the batch's error. The batch
   * must be settled or handed over.
   */
  offsetOf(index: number): Offset {
    if (this.isHandedOver) return -1;
    const part = this.#partOf(index);
    if (part !== undefined) return part.batch.offsetOf(index - part.fromIndex);
    if (this.error !== undefined) throw this.error;
    assert(this.written !== undefined, "only a settled batch has an outcome");
    const { baseOffset } = this.written;
    return baseOffset < 0 ? -1 : baseOffset + index;
  }

  /** The record's timestamp in the log, which is its own unless the topic stamps LogAppendTime. */
  timestampOf(index: number, own: number): number {
    if (this.isHandedOver) return own;
    const part = this.#partOf(index);
    if (part !== undefined) return part.batch.timestampOf(index - part.fromIndex, own);
    const stamped = this.written?.logAppendTimeMs ?? -1;
    return stamped >= 0 ? stamped : own;
  }

  lists(list: "duplicates" | "conflicts", index: number): boolean {
    const part = this.#partOf(index);
    return part?.batch.lists(list, index - part.fromIndex) ?? this[list]?.has(index) === true;
  }

  /** Writes header and CRC with the present identity and sequence. */
  encode(
    codec: Compression,
    crc32c: (bytes: Uint8Array) => number,
    transactional = false,
  ): Uint8Array {
    const producerId = this.identity?.producerId ?? -1;
    const producerEpoch = this.identity?.producerEpoch ?? -1;
    if (this.bytes === undefined) {
      this.bytes = this.builder.seal({
        codec,
        compressed: this.compressed,
        producerId,
        producerEpoch,
        baseSequence: this.baseSequence,
        transactional,
        crc32c,
      });
      return this.bytes;
    }
    const header = readBatchHeader(this.bytes);
    assert(header.magic === MAGIC_V2, "a batch that was sent has a header");
    const { baseSequence } = this;
    writeBatchHeader(this.bytes, { ...header, producerId, producerEpoch, baseSequence }, crc32c);
    return this.bytes;
  }

  #partOf(index: number): Part<Attachment> | undefined {
    return this.parts?.findLast((each) => each.fromIndex <= index);
  }

  /** Two batches with the first and the second half of the records, in order. */
  split(): readonly [ProducerBatch<Attachment>, ProducerBatch<Attachment>] {
    const { order, orderSpan, createdMs } = this.place;
    const middle = this.recordsCount >> 1;
    const capacity = BATCH_HEADER_BYTES + (this.builder.sizeBytes >> 1) + 1024;
    const half = (index: 0 | 1) => {
      const place = { order: order + (index * orderSpan) / 2, orderSpan: orderSpan / 2, createdMs };
      return new ProducerBatch<Attachment>(this.queue, place, new BatchBuilder(capacity));
    };
    const halves = [half(0), half(1)] as const;
    let index = 0;
    const header = {
      ...SECTION_HEADER,
      recordsCount: this.recordsCount,
      baseTimestamp: this.builder.baseTimestamp,
    };
    visitRecords(header, this.builder.section(), (_offset, timestamp, key, value, headers) => {
      halves[index < middle ? 0 : 1].builder.appendFields(timestamp, key, value, headers);
      index++;
    });
    const firstShare = Math.floor((this.reservedBytes * middle) / this.recordsCount);
    halves[0].reservedBytes = firstShare;
    halves[1].reservedBytes = this.reservedBytes - firstShare;
    this.reservedBytes = 0;
    this.parts = [
      { fromIndex: 0, batch: halves[0] },
      { fromIndex: middle, batch: halves[1] },
    ];
    for (const each of halves) each.parent = this;
    return halves;
  }
}

/** A placeholder header for `visitRecords`, since these records have no offsets yet. */
const SECTION_HEADER = {
  baseOffset: 0,
  sizeBytes: 0,
  leaderEpoch: -1,
  magic: MAGIC_V2,
  crc: 0,
  attributes: 0,
  lastOffsetDelta: 0,
  maxTimestamp: 0,
  producerId: -1,
  producerEpoch: -1,
  baseSequence: -1,
};
