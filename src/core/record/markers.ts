/**
 * Transaction markers (KIP-98). A marker ends a producer's transaction in one partition. It is an
 * uncompressed control batch with one record, and takes one offset.
 *
 *   key:   version i16 · type i16 (0 abort, 1 commit)
 *   value: version i16 · coordinator epoch i32
 */
import { readInt16, readInt32, writeInt16, writeInt32 } from "../base/bytes.ts";
import { OttlaError } from "../model/errors.ts";
import type { Marker } from "../model/marker.ts";
import {
  type Batch,
  type BatchHeader,
  isControl,
  readBatchHeader,
  recordsSection,
  writeBatchHeader,
} from "./batch.ts";
import { BatchBuilder, decodeRecords } from "./records.ts";

export type { Marker };

const KEY_BYTES = 4;
const VALUE_BYTES = 6;
/** The transactional and control bits. */
const MARKER_ATTRIBUTES = 0x30;
const ABORT = 0;
const COMMIT = 1;

/** Builds a marker's batch. `placeBatch` gives it its offset and leader epoch. */
export function buildMarker(
  marker: Marker,
  timestamp: number,
  crc32c: (bytes: Uint8Array) => number,
): Batch {
  const key = new Uint8Array(KEY_BYTES);
  writeInt16(key, 2, marker.committed ? COMMIT : ABORT);
  const value = new Uint8Array(VALUE_BYTES);
  writeInt32(value, 2, marker.coordinatorEpoch);
  const builder = new BatchBuilder(0);
  builder.append({ timestamp, key, value, headers: [] });
  const { producerId, producerEpoch } = marker;
  const bytes = builder.seal({
    codec: "none",
    producerId,
    producerEpoch,
    baseSequence: -1,
    crc32c,
  });
  writeBatchHeader(bytes, { ...readBatchHeader(bytes), attributes: MARKER_ATTRIBUTES }, crc32c);
  return { bytes, header: readBatchHeader(bytes) };
}

/** False for a control batch whose record was removed by compaction. */
export function isMarker(header: BatchHeader): boolean {
  return isControl(header) && header.recordsCount > 0;
}

/** Returns undefined if the batch is not a marker. Throws CORRUPT_MESSAGE if it is malformed. */
export function readMarker(batch: Batch): Marker | undefined {
  const { header } = batch;
  if (!isMarker(header)) return undefined;
  const [record] = decodeRecords(header, recordsSection(batch));
  const { key, value } = record ?? {};
  const type = key && key.length >= KEY_BYTES ? readInt16(key, 2) : undefined;
  if ((type !== ABORT && type !== COMMIT) || !value || value.length < VALUE_BYTES) {
    throw new OttlaError(
      "CORRUPT_MESSAGE",
      `the control batch at offset ${header.baseOffset} is not a commit or abort marker`,
    );
  }
  return {
    producerId: header.producerId,
    producerEpoch: header.producerEpoch,
    committed: type === COMMIT,
    coordinatorEpoch: readInt32(value, 2),
  };
}
