/** Turns a fetched section of the source's log into batches that continue the mirror's log. */
import { concatBytes, readInt16, readInt32, readInt64 } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { LeaderEpoch, Offset } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import {
  BATCH_OVERHEAD_BYTES,
  type Batch,
  hasValidCrc,
  isCompacted,
  isControl,
  isTransactional,
  lastOffset,
  MAGIC_V2,
  placeBatch,
  readBatchHeader,
  recordsSection,
} from "../../core/record/batch.ts";
import { restOfBatch } from "../../core/record/dense-batches.ts";
import { decodeRecords } from "../../core/record/records.ts";
import type { Checksum } from "../../core/tier/document.ts";
import { emptyBatches, retireProducer } from "../../server/backup/restore/core/batches.ts";

const MAGIC_AT = 16;

export interface LogEnd {
  readonly offset: Offset;
  /** That of the last batch, or -1. */
  readonly epoch: LeaderEpoch;
}

export interface Converted {
  readonly bytes: Uint8Array;
  readonly end: LogEnd;
  /** The first batch or gap from which the source has removed records. */
  readonly removedAt: Offset | undefined;
  /** The mirror ends among the records of one batch, so it was copied from another log. */
  readonly isMisaligned?: boolean;
}

/** Changes `records` in place. Ends before a partial or unsupported batch. Throws CORRUPT_MESSAGE. */
export function convertBatches(records: Uint8Array, from: LogEnd, crc32c: Checksum): Converted {
  let { offset, epoch } = from;
  let removedAt: Offset | undefined;
  const parts: Uint8Array[] = [];
  let at = 0;
  let keptFrom = 0;
  const replace = (bytesCount: number, bytes: Uint8Array): void => {
    parts.push(records.subarray(keptFrom, at), bytes);
    keptFrom = at + bytesCount;
  };
  for (let batch = batchAt(records, at); batch !== undefined; batch = batchAt(records, at)) {
    const { header } = batch;
    const { baseOffset, sizeBytes } = header;
    // Retiring the producer computes a new checksum, which would hide damage.
    if (!hasValidCrc(batch, crc32c)) {
      const message = `the source's batch at offset ${baseOffset} fails its checksum`;
      throw new OttlaError("CORRUPT_MESSAGE", message);
    }
    const next = lastOffset(header) + 1;
    if (next <= offset) {
      replace(sizeBytes, new Uint8Array());
      at += sizeBytes;
      continue;
    }
    if (baseOffset < offset && !isCompacted(header))
      return { bytes: new Uint8Array(), end: from, removedAt, isMisaligned: true };
    if (baseOffset > offset || isCompacted(header)) removedAt ??= offset;
    epoch = Math.max(epoch, header.leaderEpoch, 0);
    if (baseOffset > offset) replace(0, filler(offset, baseOffset, epoch, crc32c));
    if (baseOffset < offset || isPlaceholder(batch)) {
      const first = Math.max(baseOffset, offset);
      replace(sizeBytes, restOfBatch({ ...header, leaderEpoch: epoch }, first, crc32c).bytes);
    } else {
      if (epoch !== header.leaderEpoch) placeBatch(batch, { baseOffset, leaderEpoch: epoch });
      retireProducer(batch, crc32c);
    }
    offset = next;
    at += sizeBytes;
  }
  const rest = records.subarray(keptFrom, at);
  const bytes = parts.length === 0 ? rest : concatBytes([...parts, rest]);
  return { bytes, end: { offset, epoch }, removedAt };
}

/** Batches without records, because Ottla's logs have no gaps. */
export function filler(from: Offset, to: Offset, epoch: LeaderEpoch, crc32c: Checksum): Uint8Array {
  return concatBytes(emptyBatches(from, to, epoch, crc32c).map(({ bytes }) => bytes));
}

/** Why the first batch cannot be copied, and how to leave it out. Undefined if it can be copied. */
export function unsupportedBatch(
  records: Uint8Array,
  { topic, partition }: { readonly topic: string; readonly partition: number },
): string | undefined {
  if (records.length <= MAGIC_AT || isSupportedAt(records, 0)) return undefined;
  const magic = records[MAGIC_AT];
  const fault =
    magic === MAGIC_V2
      ? `has ${sizeAt(records, 0)} bytes, and Ottla takes ${LIMITS.batchBytes}`
      : `has message format ${magic}, and Ottla takes only format 2`;
  // In the old formats, an entry carries the offset of its last record.
  const offset = readInt64(records, 0);
  const next = offset + (magic === MAGIC_V2 ? readInt32(records, 23) : 0) + 1;
  return `the batch at offset ${offset} of ${topic}-${partition} ${fault}; a new copy can start after it, with --start-at ${topic}:${partition}:${next} or a later offset`;
}

function batchAt(records: Uint8Array, at: number): Batch | undefined {
  if (at + MAGIC_AT >= records.length || !isSupportedAt(records, at)) return undefined;
  const end = at + sizeAt(records, at);
  if (end > records.length) return undefined;
  return { header: readBatchHeader(records, at), bytes: records.subarray(at, end) };
}

function sizeAt(records: Uint8Array, at: number): number {
  return readInt32(records, at + 8) + BATCH_OVERHEAD_BYTES;
}

function isSupportedAt(records: Uint8Array, at: number): boolean {
  return records[at + MAGIC_AT] === MAGIC_V2 && sizeAt(records, at) <= LIMITS.letterBatchBytes;
}

/** An emptied batch must not open a transaction, and the only control records here are markers. */
function isPlaceholder(batch: Batch): boolean {
  const { header } = batch;
  if (header.recordsCount === 0) return isTransactional(header) || isControl(header);
  if (!isControl(header)) return false;
  const [record] = decodeRecords(header, recordsSection(batch));
  return !record?.key || ![0, 1].includes(readInt16(record.key, 2));
}
