/** Fills one partition of the target. The log's end is the only state, so a copy resumes anywhere. */

import { assert } from "../../../core/base/assert.ts";
import { concatBytes, EMPTY_BYTES } from "../../../core/base/bytes.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { type LeaderEpoch, NONE, type Offset } from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../../core/model/schemas-topic.ts";
import { type Batch, lastOffset, placeBatch, readBatchHeader } from "../../../core/record/batch.ts";
import { BatchBuilder } from "../../../core/record/records.ts";
import type { AppendTimes } from "../../../core/replica/append-times.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import { openBatch } from "../../../ports/codecs.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Bucket } from "../../tiering/bucket.ts";
import { readPieces } from "./backup-reader.ts";
import { emptyBatches, moveRegistryMark, NO_PRODUCER, retireProducer } from "./core/batches.ts";
import { GroupPositions, type RestoredTopic } from "./core/group-positions.ts";
import { type Gap, LogMender } from "./core/log-mender.ts";
import type { Piece, Range } from "./core/pieces.ts";
import { needsAllowMissing } from "./damage.ts";
import { namedPieces } from "./layout.ts";
import type { RestoreTarget } from "./target.ts";

const REQUEST_BYTES = 4 * 1024 * 1024;
const POSITIONS_BATCH_BYTES = 64 * 1024;

export interface CopyContext {
  readonly ports: Pick<Ports, "clock" | "codecs">;
  readonly bucket: Bucket;
  readonly target: RestoreTarget;
  /** All topics of the restore. */
  readonly topics: readonly RestoredTopic[];
  readonly allowsMissing: boolean;
  /** Throws if the restore has failed elsewhere. */
  readonly checkRunning: () => void;
}

export interface PartitionCopy {
  readonly topic: RestoredTopic;
  readonly backup: PartitionBackup;
  /** The partition's leader epoch in the point. */
  readonly leaderEpoch: LeaderEpoch | undefined;
  readonly mayLackMarkers: boolean;
  /** Set if they differ from those that the manifest names. */
  readonly pieces: readonly Piece[] | undefined;
  readonly appendTimes?: AppendTimes | undefined;
  /** The gaps that the target has noted. */
  readonly earlierGaps: readonly Range[];
  /** The aborts that it has noted. They stay, even if a marker's outcome is known by now. */
  readonly earlierAborts?: readonly Range[];
  /** Has the target note gaps and aborts, before they are written. */
  readonly noteGaps: (gaps: readonly Gap[], aborted: readonly Range[]) => Promise<void>;
  /** Gets the fraction of the partition that is done. */
  readonly onProgress: (fraction: number) => void;
}

export type Losses = Pick<LogMender, "gaps" | "hidden">;

export async function copyPartition(context: CopyContext, copy: PartitionCopy): Promise<Losses> {
  const { backup, onProgress, topic } = copy;
  const isOffsets = topic.name === OFFSETS_TOPIC;
  const startOffset = isOffsets ? 0 : backup.startOffset;
  // Positions are written anew.
  const appendTimes = (isOffsets ? undefined : copy.appendTimes) ?? [];
  const send = (baseOffset: Offset, batches: Uint8Array, isLast = false) => {
    context.checkRunning();
    const at = { topic: topic.name, topicId: topic.topicId, partition: backup.partition };
    return context.target.append({ ...at, baseOffset, batches, appendTimes, startOffset, isLast });
  };
  const earlierGaps = [...copy.earlierGaps];
  let source = readLog(context, copy, 0);
  const positions = isOffsets ? await readPositions(context, source.batches) : undefined;
  let log = await send(NONE, EMPTY_BYTES);
  const hidden = copy.earlierAborts?.filter(({ to }) => to < log.endOffset) ?? [];
  do {
    log = { isAppended: true, endOffset: log.endOffset };
    const from = log.endOffset;
    // What goes into a gap, or stands for a lost marker, depends on the transactions before it.
    const first = context.allowsMissing || copy.mayLackMarkers ? 0 : from;
    if (!isOffsets) source = readLog(context, { ...copy, earlierGaps: [...earlierGaps] }, first);
    // Positions are written again from their beginning, because the last value of a key counts.
    const batches = positions
      ? [placed(positions, from)]
      : recordsFrom(context, copy, source.batches, from);
    let notedCount = 0;
    let abortedCount = 0;
    for await (const request of inRequests(batches)) {
      const gaps = isOffsets ? [] : source.losses.gaps.slice(notedCount);
      checkResumable(copy, from, gaps, earlierGaps);
      const aborted = isOffsets ? [] : source.losses.aborted.slice(abortedCount);
      if (gaps.length + aborted.length > 0) await copy.noteGaps(gaps, aborted);
      abortedCount += aborted.length;
      earlierGaps.push(...gaps);
      notedCount += gaps.length;
      log = await send(log.endOffset, request);
      if (!log.isAppended) break;
      const done = (log.endOffset - startOffset) / (backup.endOffset - startOffset);
      if (!isOffsets && done > 0 && done < 1) onProgress(done);
    }
    if (log.isAppended) log = await send(log.endOffset, EMPTY_BYTES, true);
  } while (!log.isAppended);
  assert(
    context.allowsMissing || source.losses.gaps.length === 0,
    "a restore has gaps only with --allow-missing",
  );
  onProgress(1);
  return { gaps: source.losses.gaps, hidden: [...hidden, ...source.losses.hidden] };
}

/** The target may have transactions open that only the lost batches would show. */
function checkResumable(
  { backup, topic }: PartitionCopy,
  end: Offset,
  gaps: readonly Gap[],
  earlierGaps: readonly Range[],
): void {
  const wasWritten = ({ from, to }: Range): boolean =>
    from < end && !earlierGaps.some((one) => one.from <= from && Math.min(to, end) <= one.to);
  const gap = gaps.find(wasWritten);
  if (gap === undefined) return;
  const message = `${gap.reason}, and ${topic.name}-${backup.partition} has a part of it already; end the restore with --cancel, and start it again`;
  throw new OttlaError("RESTORE_REFUSED", message);
}

type StoredLog = Pick<PartitionCopy, "backup" | "earlierGaps" | "leaderEpoch" | "pieces" | "topic">;
type Batches = AsyncIterable<readonly Batch[]>;

/** The backup's batches from the one that holds `first`. `losses` grows while they are read. */
function readLog(
  { allowsMissing, bucket, checkRunning }: CopyContext,
  { backup, earlierGaps, leaderEpoch, pieces, topic }: StoredLog,
  first: Offset,
): { readonly batches: Batches; readonly losses: LogMender } {
  const from = Math.max(first, backup.startOffset);
  const isRegistry = allowsMissing && topic.name === SCHEMAS_TOPIC;
  const mender = new LogMender({
    from,
    to: backup.endOffset,
    crc32c: bucket.crc32c,
    earlierGaps,
    isRegistry,
    leaderEpoch,
  });
  const checked = (batches: Batch[], damage?: string): Batch[] => {
    checkRunning();
    const [gap] = mender.gaps;
    const problem =
      damage ?? (gap && `no object of ${topic.name}-${backup.partition} holds offset ${gap.from}`);
    if (problem !== undefined && !allowsMissing) throw needsAllowMissing(problem);
    return batches;
  };
  async function* read(): AsyncGenerator<Batch[]> {
    const wanted = pieces ?? (await namedPieces(bucket, { ...backup, startOffset: from }));
    for await (const chunk of readPieces(bucket, backup, wanted))
      yield checked(mender.add(chunk), chunk.damage);
    yield checked(mender.finish());
  }
  return { batches: read(), losses: mender };
}

async function* recordsFrom(
  { ports }: CopyContext,
  { backup, topic }: PartitionCopy,
  source: Batches,
  from: Offset,
): AsyncGenerator<readonly Batch[]> {
  const { crc32c } = ports.codecs;
  if (backup.startOffset >= backup.endOffset) {
    yield emptyBatches(from, backup.endOffset, 0, crc32c);
    return;
  }
  let isFirst = true;
  for await (const read of source) {
    const batches = read.filter(({ header }) => lastOffset(header) >= from);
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

/** Reads a partition of `__consumer_offsets`, and writes nothing. */
export function storedPositions(context: CopyContext, log: StoredLog): Promise<GroupPositions> {
  return foldPositions(context, readLog(context, log, 0).batches);
}

async function foldPositions(context: CopyContext, source: Batches): Promise<GroupPositions> {
  const { codecs } = context.ports;
  const positions = new GroupPositions(context.topics);
  for await (const batches of source) {
    for (const batch of batches) positions.addBatch(batch, await openBatch(batch, codecs));
  }
  return positions;
}

async function readPositions(context: CopyContext, source: Batches): Promise<Uint8Array[]> {
  const { clock, codecs } = context.ports;
  const positions = await foldPositions(context, source);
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
