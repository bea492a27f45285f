/** Keeps records that have left a log out of its objects. */
import type { Offset, TopicPartition } from "../../../core/model/ids.ts";
import {
  attributesWithoutRecords,
  BATCH_HEADER_BYTES,
  type Batch,
  compressionOf,
  lastOffset,
} from "../../../core/record/batch.ts";
import { batchOf } from "../../../core/record/batch-compaction.ts";
import {
  type Block,
  type Footer,
  inReads,
  LogObjectBuilder,
} from "../../../core/tier/log-object.ts";
import { type ObjectEntry, uploadEpochOf } from "../../../core/tier/manifest.ts";
import { TimeSlices } from "../../concurrency/time-slices.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import type { PartitionLog } from "../../storage/log-api.ts";
import { type WalkPorts, walkRecords } from "../../storage/open-batch.ts";
import type { CopyResources } from "./log-copy.ts";

const SCAN_BYTES = 128 * 1024;

export interface TrimOptions {
  /** One of the object's offsets. */
  readonly start: Offset;
  readonly nameOf: (offset: Offset) => string;
  /**
   * Stores a large rest as two objects. Each point keeps its own trimmed object, so a log start that
   * moves slowly would otherwise store the same records hundreds of times.
   */
  readonly halves?: boolean;
}

/** Stores a copy of the object without the records below `start`. */
export async function trimObject(
  shared: CopyResources,
  at: TopicPartition,
  object: ObjectEntry,
  options: TrimOptions,
): Promise<ObjectEntry[]> {
  const { start, halves = false } = options;
  const footer = await shared.bucket().readFooter(at, object);
  const blocks = footer.blocks.slice(footer.blocks.findLastIndex((one) => one.baseOffset <= start));
  const middle = halves ? Math.floor(blocks.length / 2) : 0;
  // The producer state is known only at the object's end.
  const parts = [
    { ...footer, blocks: blocks.slice(0, middle), producers: [] },
    { ...footer, blocks: blocks.slice(middle) },
  ];
  const entries: ObjectEntry[] = [];
  for (const part of parts.slice(middle > 0 ? 0 : 1)) {
    const entry = await copyBlocks(shared, at, object, { ...options, part });
    entries.push({ ...entry, uploadEpoch: uploadEpochOf(object) });
  }
  return entries.with(0, { ...entries[0]!, trimmedOffset: start });
}

function copyBlocks(
  { bucket, largeObjects, ports, sendPace }: CopyResources,
  at: TopicPartition,
  object: ObjectEntry,
  { nameOf, start, part: { blocks, ...state } }: TrimOptions & { readonly part: Footer },
): Promise<ObjectEntry> {
  return largeObjects.run(async () => {
    const builder = new LogObjectBuilder(ports.codecs.crc32c);
    const add = async (some: readonly Block[]): Promise<void> => {
      for (const batch of await bucket().readBlocks(at, object, some)) {
        if (lastOffset(batch.header) < start) continue;
        builder.add(batch.header.baseOffset < start ? await trimBatch(ports, batch, start) : batch);
      }
    };
    await add(blocks.slice(0, 1));
    const name = nameOf(builder.baseOffset);
    let entry = object;
    async function* pieces(): AsyncGenerator<readonly Uint8Array[]> {
      for (const some of inReads(blocks.slice(1))) {
        yield builder.take();
        await add(some);
      }
      const finished = builder.finish(name, state);
      ({ entry } = finished);
      yield finished.parts;
    }
    const pace = (wantedBytes: number): Promise<number> => sendPace.take(wantedBytes);
    await bucket().store.put(bucket().keyOf(at, name), { pieces: pieces(), pace });
    // Without a timestamp, retention counts from the time that it did before.
    const uploadedMs =
      entry.maxTimestamp < 0 ? (object.uploadedMs ?? object.maxTimestamp) : undefined;
    return { ...entry, uploadedMs, appendTimes: object.appendTimes };
  });
}

type LocalLog = Pick<PartitionLog, "logEndOffset" | "read">;

/** Whether an object has a record that the log lacks. None has a record below `start`. */
export async function hasErasedRecords(
  shared: CopyResources,
  leader: Pick<LeaderReplica, "name" | "leaderEpoch">,
  log: LocalLog,
  objects: readonly ObjectEntry[],
  start: Offset,
): Promise<boolean> {
  if (await hasMoreRecords(shared, log, objects, start)) return true;
  for (const object of objects) {
    // Replicas are cleaned separately. Markers or tombstones that only this one still has can make up the count.
    const isWhole = (object.recordsCount ?? Infinity) >= object.endOffset - object.baseOffset;
    if (isWhole || uploadEpochOf(object) === leader.leaderEpoch) continue;
    if (
      await shared.largeObjects.run(() => hasOtherRecords(shared, leader.name, log, object, start))
    )
      return true;
  }
  return false;
}

async function hasOtherRecords(
  { bucket, ports }: CopyResources,
  at: TopicPartition,
  log: LocalLog,
  object: ObjectEntry,
  start: Offset,
): Promise<boolean> {
  const slices = new TimeSlices(ports);
  let local: Batch[] = [];
  for (const blocks of inReads((await bucket().readFooter(at, object)).blocks)) {
    for (const stored of await bucket().readBlocks(at, object, blocks)) {
      const { baseOffset, crc, recordsCount } = stored.header;
      if (recordsCount === 0) continue;
      const offset = Math.max(baseOffset, start);
      while (local[0] !== undefined && lastOffset(local[0].header) < offset) local.shift();
      if (local.length === 0)
        local = [...(await log.read(offset, { maxBytes: SCAN_BYTES, upTo: log.logEndOffset }))];
      const [own] = local;
      if (own === undefined) return true;
      if (own.header.crc === crc) continue;
      const kept = new Set(await offsetsIn(ports, own));
      if ((await offsetsIn(ports, stored)).some((each) => !kept.has(each))) return true;
      if (slices.due) await slices.pause();
    }
  }
  return false;
}

async function offsetsIn(ports: WalkPorts, batch: Batch): Promise<Offset[]> {
  const offsets: Offset[] = [];
  await walkRecords(ports, batch, ({ offset }) => {
    offsets.push(offset);
    return false;
  });
  return offsets;
}

async function hasMoreRecords(
  { ports }: Pick<CopyResources, "ports">,
  log: LocalLog,
  objects: readonly ObjectEntry[],
  start: Offset,
): Promise<boolean> {
  const slices = new TimeSlices(ports);
  let offset = start;
  for (const { baseOffset, endOffset, recordsCount = endOffset - baseOffset } of objects) {
    let localCount = 0;
    while (offset < endOffset) {
      // Compaction may have extended the last batch beyond the object.
      const batches = await log.read(offset, { maxBytes: SCAN_BYTES, upTo: log.logEndOffset });
      if (batches.length === 0) return true;
      for (const batch of batches.filter(({ header }) => header.baseOffset < endOffset)) {
        const { header } =
          batch.header.baseOffset < start ? await trimBatch(ports, batch, start) : batch;
        localCount += header.recordsCount;
        offset = lastOffset(header) + 1;
      }
      if (slices.due) await slices.pause();
    }
    if (localCount < recordsCount) return true;
  }
  return false;
}

/** The batch keeps its offsets and its producer, as it does in a compaction. */
export async function trimBatch(ports: WalkPorts, batch: Batch, start: Offset): Promise<Batch> {
  const { codecs } = ports;
  let { recordsCount } = batch.header;
  let bytes = new Uint8Array(BATCH_HEADER_BYTES);
  await walkRecords(ports, batch, (record) => {
    if (record.offset < start) {
      recordsCount--;
      return false;
    }
    const rest = record.bytes.subarray(record.start);
    bytes = new Uint8Array(BATCH_HEADER_BYTES + rest.length);
    bytes.set(rest, BATCH_HEADER_BYTES);
    return true;
  });
  if (recordsCount === batch.header.recordsCount) return batch;
  const attributes =
    recordsCount === 0 ? attributesWithoutRecords(batch.header) : batch.header.attributes;
  const header = { ...batch.header, attributes, recordsCount };
  const codec = compressionOf(header) ?? "none";
  const records = bytes.subarray(BATCH_HEADER_BYTES);
  const compressed = codec === "none" ? undefined : await codecs.compress(codec, records);
  return batchOf({ header, bytes }, compressed, codecs.crc32c);
}
