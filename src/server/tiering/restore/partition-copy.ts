/** Fills one partition of the target. The log's end is the only state, so a copy resumes anywhere. */
import { concatBytes, EMPTY_BYTES } from "../../../core/base/bytes.ts";
import { NONE, type Offset, type PartitionIndex } from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { SCHEMAS_TOPIC } from "../../../core/model/schemas-topic.ts";
import {
  type Batch,
  compressionOf,
  isControl,
  isTransactional,
  placeBatch,
  readBatchHeader,
  recordsSection,
} from "../../../core/record/batch.ts";
import { readMarker } from "../../../core/record/markers.ts";
import { BatchBuilder, visitRecords } from "../../../core/record/records.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Bucket } from "../bucket.ts";
import { readBackup } from "./backup-reader.ts";
import { emptyBatches, moveRegistryMark, retireProducer } from "./core/batches.ts";
import { GroupPositions, type RestoredTopic } from "./core/group-positions.ts";
import type { RestoreTarget } from "./target.ts";

const REQUEST_BYTES = 4 * 1024 * 1024;
const POSITIONS_BATCH_BYTES = 64 * 1024;
const NO_PRODUCER = { producerId: NONE, producerEpoch: NONE, baseSequence: NONE };

export interface CopyContext {
  readonly ports: Pick<Ports, "clock" | "codecs">;
  readonly bucket: Bucket;
  readonly target: RestoreTarget;
  /** All topics of the restore. */
  readonly topics: readonly RestoredTopic[];
  /** Throws if the restore has failed elsewhere. */
  readonly checkRunning: () => void;
}

/** `onProgress` gets the fraction of the partition that is done. */
export async function copyPartition(
  context: CopyContext,
  topic: RestoredTopic,
  partition: PartitionIndex,
  onProgress: (fraction: number) => void,
): Promise<void> {
  const backup = topic.backups[partition];
  if (backup === undefined) return;
  const isOffsets = topic.name === OFFSETS_TOPIC;
  const startOffset = isOffsets ? 0 : backup.startOffset;
  const send = (baseOffset: Offset, batches: Uint8Array, isLast = false) => {
    context.checkRunning();
    const at = { topic: topic.name, topicId: topic.topicId, partition };
    return context.target.append({ ...at, baseOffset, batches, startOffset, isLast });
  };
  const positions = isOffsets ? await readPositions(context, backup) : undefined;
  let log = await send(NONE, EMPTY_BYTES);
  do {
    log = { isAppended: true, endOffset: log.endOffset };
    const from = log.endOffset;
    // Positions are written again from their beginning, because the last value of a key counts.
    const batches = positions
      ? [placed(positions, from)]
      : recordsFrom(context, topic, backup, from);
    for await (const request of inRequests(batches)) {
      log = await send(log.endOffset, request);
      if (!log.isAppended) break;
      const done = (log.endOffset - startOffset) / (backup.endOffset - startOffset);
      if (!isOffsets && done > 0 && done < 1) onProgress(done);
    }
    if (log.isAppended) log = await send(log.endOffset, EMPTY_BYTES, true);
  } while (!log.isAppended);
  onProgress(1);
}

async function* recordsFrom(
  { bucket, ports }: CopyContext,
  topic: RestoredTopic,
  backup: PartitionBackup,
  from: Offset,
): AsyncGenerator<readonly Batch[]> {
  const { crc32c } = ports.codecs;
  if (backup.startOffset >= backup.endOffset) {
    yield emptyBatches(from, backup.endOffset, 0, crc32c);
    return;
  }
  let isFirst = true;
  for await (const batches of readBackup(bucket, backup, from)) {
    const first = batches[0]?.header;
    if (first === undefined) continue;
    if (isFirst) yield emptyBatches(from, first.baseOffset, first.leaderEpoch, crc32c);
    isFirst = false;
    for (const batch of batches) {
      retireProducer(batch, crc32c);
      if (topic.name === SCHEMAS_TOPIC) moveRegistryMark(batch, topic, crc32c);
    }
    yield batches;
  }
}

async function readPositions(context: CopyContext, backup: PartitionBackup): Promise<Uint8Array[]> {
  const { clock, codecs } = context.ports;
  const positions = new GroupPositions(context.topics);
  for await (const batches of readBackup(context.bucket, backup, 0)) {
    context.checkRunning();
    for (const batch of batches) {
      const { header } = batch;
      const marker = readMarker(batch);
      if (marker !== undefined) positions.addMarker(marker);
      if (isControl(header)) continue;
      const codec = compressionOf(header) ?? "none";
      const stored = recordsSection(batch);
      const limit = LIMITS.decompressedBatchBytes;
      const section = codec === "none" ? stored : await codecs.decompress(codec, stored, limit);
      const producerId = isTransactional(header) ? header.producerId : undefined;
      visitRecords(header, section, (_offset, _timestamp, key, value) => {
        if (key !== null) positions.add(key, value, producerId);
      });
    }
  }
  const timestamp = Math.floor(clock.wallMs());
  const builders: BatchBuilder[] = [];
  for (const record of positions.records(timestamp)) {
    const isFull = (builders.at(-1)?.sizeBytes ?? Infinity) >= POSITIONS_BATCH_BYTES;
    if (isFull) builders.push(new BatchBuilder(1024));
    builders.at(-1)!.append({ ...record, timestamp, headers: [] });
  }
  const { crc32c } = codecs;
  return builders.map((builder) => builder.seal({ codec: "none", ...NO_PRODUCER, crc32c }));
}

function placed(batches: readonly Uint8Array[], from: Offset): Batch[] {
  let end = from;
  return batches.map((bytes) => {
    const header = readBatchHeader(bytes);
    const baseOffset = end;
    end += header.recordsCount;
    return placeBatch({ header, bytes }, { baseOffset, leaderEpoch: NONE });
  });
}

/** Joins the batches of small objects, and splits what one message could not hold. */
async function* inRequests(
  source: Iterable<readonly Batch[]> | AsyncIterable<readonly Batch[]>,
): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const batches of source) {
    for (const { bytes } of batches) {
      if (sizeBytes > 0 && sizeBytes + bytes.length > REQUEST_BYTES) {
        yield concatBytes(parts);
        [parts, sizeBytes] = [[], 0];
      }
      parts.push(bytes);
      sizeBytes += bytes.length;
    }
  }
  if (sizeBytes > 0) yield concatBytes(parts);
}
