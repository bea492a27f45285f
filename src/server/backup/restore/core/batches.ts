/**
 * The changes that a backup's batches need before they are appended. Each depends only on the point and
 * the topic, so that every attempt and every leader writes the same bytes at the same offset.
 */
import { text, utf8, writeInt32, writeInt64 } from "../../../../core/base/bytes.ts";
import {
  type LeaderEpoch,
  NONE,
  type Offset,
  RETIRED_PRODUCER_IDS,
  type TopicId,
} from "../../../../core/model/ids.ts";
import { OWNER_KEY, ownerValue } from "../../../../core/model/schemas-topic.ts";
import {
  BATCH_HEADER_BYTES,
  type Batch,
  compressionOf,
  isControl,
  readBatchHeader,
  recordsSection,
  writeBatchHeader,
} from "../../../../core/record/batch.ts";
import { decodeRecords } from "../../../../core/record/records.ts";
import type { Checksum } from "../../../../core/tier/document.ts";

export const NO_PRODUCER = { producerId: -1, producerEpoch: -1, baseSequence: -1 } as const;
const EMPTY_BATCH_OFFSETS = 2 ** 30;

/**
 * Moves the batch's producer id out of the range of live producers, in place. A live producer with the
 * same id would otherwise have its new batches taken for retries, or be fenced by an abort marker.
 */
export function retireProducer({ header, bytes }: Batch, crc32c: Checksum): void {
  if (header.producerId < 0 || header.producerId >= RETIRED_PRODUCER_IDS) return;
  writeInt64(bytes, 43, header.producerId + RETIRED_PRODUCER_IDS);
  reseal(bytes, crc32c);
}

/** If the registry owned `_schemas`, this rewrites its mark in place, so that it owns the new topic. */
export function moveRegistryMark(
  batch: Batch,
  ids: { readonly sourceId: TopicId; readonly topicId: TopicId },
  crc32c: Checksum,
): void {
  const { header, bytes } = batch;
  if (isControl(header) || compressionOf(header) !== "none") return;
  for (const { key, value } of decodeRecords(header, recordsSection(batch))) {
    if (!key || !value || text(key) !== OWNER_KEY || text(value) !== ownerValue(ids.sourceId))
      continue;
    // The value is a view of the batch, and all topic ids have the same length.
    value.set(utf8(ownerValue(ids.topicId)));
    reseal(bytes, crc32c);
  }
}

function reseal(bytes: Uint8Array, crc32c: Checksum): void {
  writeInt32(bytes, 17, crc32c(bytes.subarray(21)) >>> 0);
}

/**
 * Batches without records for the offsets `[from, to)`. They carry a new log to the backup's first
 * offset through ordinary replication, and are deleted when the log start is raised. They also stand
 * in for lost records.
 */
export function emptyBatches(
  from: Offset,
  to: Offset,
  leaderEpoch: LeaderEpoch,
  crc32c: Checksum,
): Batch[] {
  const batches: Batch[] = [];
  for (let baseOffset = from; baseOffset < to; baseOffset += EMPTY_BATCH_OFFSETS) {
    const bytes = new Uint8Array(BATCH_HEADER_BYTES);
    const header = {
      baseOffset,
      leaderEpoch,
      attributes: 0,
      lastOffsetDelta: Math.min(EMPTY_BATCH_OFFSETS, to - baseOffset) - 1,
      baseTimestamp: NONE,
      maxTimestamp: NONE,
      ...NO_PRODUCER,
      recordsCount: 0,
    };
    writeBatchHeader(bytes, header, crc32c);
    batches.push({ header: readBatchHeader(bytes), bytes });
  }
  return batches;
}
