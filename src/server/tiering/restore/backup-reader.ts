/** Reads one partition's backup, in order and checked. */
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import { damagedObject, missingObject } from "../../../core/tier/document.ts";
import { partitionFolder } from "../../../core/tier/keys.ts";
import type { Block } from "../../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../../core/tier/manifest.ts";
import type { PartitionBackup } from "../../../core/tier/restore-point.ts";
import type { Bucket } from "../bucket.ts";

const READ_BYTES = 4 * 1024 * 1024;
const READS_AHEAD_COUNT = 2;

/** Finds missing and truncated objects without downloading any records. */
export async function checkObjects(bucket: Bucket, backup: PartitionBackup): Promise<void> {
  if (backup.startOffset >= backup.endOffset) return;
  const sizes = new Map<string, number>();
  for await (const { key, sizeBytes } of bucket.list(partitionFolder(bucket.clusterId, backup))) {
    sizes.set(key, sizeBytes);
  }
  for await (const { name, sizeBytes } of objectsFrom(bucket, backup, backup.startOffset)) {
    const key = bucket.keyOf(backup, name);
    const size = sizes.get(key);
    if (size === undefined) throw missingObject(key);
    if (size !== sizeBytes) throw damagedObject(key, `it has ${size} bytes, not ${sizeBytes}`);
  }
}

/** Yields the backup's batches from the one that holds `from`, a few MiB at a time. */
export async function* readBackup(
  bucket: Bucket,
  backup: PartitionBackup,
  from: Offset,
): AsyncGenerator<Batch[]> {
  const start = Math.max(from, backup.startOffset);
  const isWanted = ({ header }: Batch): boolean =>
    lastOffset(header) >= start && header.baseOffset < backup.endOffset;
  const reads: Promise<Batch[]>[] = [];
  for await (const object of objectsFrom(bucket, backup, start)) {
    const { blocks } = await bucket.readFooter(backup, object);
    const wanted = blocks.filter(
      ({ baseOffset }, at) =>
        (blocks[at + 1]?.baseOffset ?? object.endOffset) > start && baseOffset < backup.endOffset,
    );
    for (const some of inReads(wanted)) {
      const read = bucket.readBlocks(backup, object, some).then((all) => all.filter(isWanted));
      // It is awaited in its turn, unless the reader stops before.
      read.catch(() => undefined);
      if (reads.push(read) > READS_AHEAD_COUNT) yield await reads.shift()!;
    }
  }
  while (reads.length > 0) yield await reads.shift()!;
}

/** Throws unless the objects cover every offset from `from` to the backup's end exactly once. */
async function* objectsFrom(
  bucket: Bucket,
  backup: PartitionBackup,
  from: Offset,
): AsyncGenerator<ObjectEntry> {
  let end: Offset | undefined;
  const gap = (): Error =>
    damagedObject(
      bucket.keyOf(backup, backup.manifest ?? ""),
      `the point names no object that continues at offset ${end ?? from}`,
    );
  for await (const object of bucket.objectsOf({ ...backup, startOffset: from })) {
    if (end === undefined ? object.baseOffset > from : object.baseOffset !== end) throw gap();
    end = object.endOffset;
    yield object;
  }
  if ((end ?? from) < backup.endOffset) throw gap();
}

function* inReads(blocks: readonly Block[]): Generator<Block[]> {
  let some: Block[] = [];
  for (const block of blocks) {
    if (some.length > 0 && block.position + block.sizeBytes - some[0]!.position > READ_BYTES) {
      yield some;
      some = [];
    }
    some.push(block);
  }
  if (some.length > 0) yield some;
}
