/** The unit of a remote read: consecutive blocks of one object, which one request downloads. */
import type { Offset } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { AbortedIndex } from "../../../core/replica/transaction-index.ts";
import type { Block } from "../../../core/tier/log-object.ts";
import type { ObjectEntry } from "../../../core/tier/manifest.ts";
import type { ReadLimits } from "../../storage/log-api.ts";

/** A chunk has the blocks that begin in the same 4 MiB of their object. */
export const CHUNK_BYTES = 4 * 1024 * 1024;

/** What reads need of a footer. */
export interface ObjectIndex {
  readonly blocks: readonly Block[];
  readonly aborted: AbortedIndex;
}

export interface ChunkPlace extends ObjectIndex {
  readonly object: ObjectEntry;
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
  readonly sizeBytes: number;
}

/** `offset` must be in the object. */
export function chunkAt(object: ObjectEntry, index: ObjectIndex, offset: Offset): ChunkPlace {
  const numberOf = ({ position }: Block): number => Math.floor(position / CHUNK_BYTES);
  const number = numberOf(index.blocks.findLast(({ baseOffset }) => baseOffset <= offset) as Block);
  const blocks = index.blocks.filter((block) => numberOf(block) === number);
  const next = index.blocks.find((block) => numberOf(block) > number);
  return {
    object,
    blocks,
    aborted: index.aborted,
    baseOffset: (blocks[0] as Block).baseOffset,
    endOffset: next?.baseOffset ?? object.endOffset,
    sizeBytes: blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  };
}

/** As `PartitionLog.read`, within consecutive batches. */
export function readFrom(batches: readonly Batch[], from: Offset, limits: ReadLimits): Batch[] {
  let low = 0;
  for (let high = batches.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (lastOffset((batches[middle] as Batch).header) < from) low = middle + 1;
    else high = middle;
  }
  let end = low;
  for (let bytes = 0; end < batches.length; end++) {
    const batch = batches[end] as Batch;
    bytes += batch.bytes.length;
    if (lastOffset(batch.header) >= limits.upTo || (end > low && bytes > limits.maxBytes)) break;
  }
  return batches.slice(low, end);
}
