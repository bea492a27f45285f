/** Valid batches that no client would build. */
import { nativeCodecs } from "../../../src/adapters/codecs/native-codecs.ts";
import { writeVarint } from "../../../src/core/base/varint.ts";
import { BATCH_HEADER_BYTES } from "../../../src/core/record/batch.ts";
import { rawBatch } from "../../support/raw-client.ts";

export function batchOf(section: Uint8Array, recordsCount: number, codec = 0): Uint8Array {
  const header = rawBatch([{ value: "" }]).subarray(0, BATCH_HEADER_BYTES);
  const bytes = Buffer.concat([header, section]);
  bytes.writeInt32BE(bytes.length - 12, 8);
  bytes.writeInt16BE(codec, 21);
  bytes.writeInt32BE(recordsCount - 1, 23);
  bytes.writeInt32BE(recordsCount, 57);
  bytes.writeUInt32BE(nativeCodecs.crc32c(bytes.subarray(21)), 17);
  return bytes;
}

/** Records without key and value, all with offset delta 0, which the broker corrects. */
export function emptyRecords(count: number): Buffer {
  const record = Buffer.of(12, 0, 0, 0, 1, 1, 0);
  return Buffer.alloc(count * record.length, record);
}

export function withHeaders(index: number, count: number): Buffer {
  const body = Buffer.concat([
    Buffer.of(0, 0),
    varint(index),
    Buffer.of(1, 1),
    varint(count),
    Buffer.alloc(2 * count),
  ]);
  return Buffer.concat([varint(body.length), body]);
}

function varint(value: number): Uint8Array {
  const bytes = new Uint8Array(5);
  return bytes.subarray(0, writeVarint(bytes, 0, value));
}
