/** What lies in the logs of consumer groups' coordinators, record by record. */

import { decodeKey, type RecordKey } from "../../../../src/core/group/offsets-topic/records.ts";
import type { Offset } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import {
  BATCH_HEADER_BYTES,
  compressionOf,
  isControl,
  readBatchHeader,
} from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import { decompressed } from "../../../../src/simulation/world/sim-codecs.ts";
import { partitionsOf, type RunContext, topicOfKey } from "../run-context.ts";
import type { ObservedLog } from "./observed-logs.ts";

export interface OffsetsRecord {
  readonly key: RecordKey;
  /** Null removes. */
  readonly value: Uint8Array | null;
  readonly offset: Offset;
}

const OPENED_BYTES_MAX = 64 * 1024 * 1024;

/** As they lie on the disks of those that coordinate. */
export function coordinatorLogs(context: RunContext): readonly ObservedLog[] {
  const image = context.newestImage();
  return [...partitionsOf(image)].flatMap(([key, { leader }]) =>
    topicOfKey(image, key) === OFFSETS_TOPIC
      ? (context.logs.log(context.nodeOf(leader), key) ?? [])
      : [],
  );
}

/** A control batch has none. */
export function recordsOfBatch(bytes: Uint8Array): ReturnType<typeof decodeRecords> {
  const header = readBatchHeader(bytes);
  if (isControl(header)) return [];
  const section = decompressed(
    compressionOf(header) ?? "none",
    bytes.subarray(BATCH_HEADER_BYTES),
    OPENED_BYTES_MAX,
  );
  return decodeRecords(header, section);
}

export function* offsetsRecords({ batches }: ObservedLog): IterableIterator<OffsetsRecord> {
  for (const { bytes } of batches) {
    for (const { key, value, offset } of recordsOfBatch(bytes)) {
      const decoded = key === null ? undefined : decodeKey(key);
      if (decoded !== undefined) yield { key: decoded, value, offset };
    }
  }
}
