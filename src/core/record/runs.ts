/**
 * A run is several consecutive batches that storage and fetches handle as one `Batch`. Its bytes are
 * the batches, and its header is a summary with their offsets, size, record count and leader epoch.
 * They all have that epoch, and a record at every offset, so a run hides no empty batch.
 */
import { readInt32, readInt64 } from "../base/bytes.ts";
import { type LeaderEpoch, NONE, type Offset } from "../model/ids.ts";
import {
  BATCH_OVERHEAD_BYTES,
  type Batch,
  type BatchHeader,
  isCompacted,
  lastOffset,
  readBatchHeader,
  splitBatches,
} from "./batch.ts";

/** A reader of one batch must load and check its whole run. */
export const RUN_BYTES_MAX = 256 * 1024;
/** From this size on, a second checksum costs more than a run saves. */
const LONE_BATCH_BYTES = 64 * 1024;
/** No parsed header has it. */
const RUN_MAGIC = -1;

export function isRun({ magic }: BatchHeader): boolean {
  return magic === RUN_MAGIC;
}

/** Whether the batch or run may be part of a longer run. */
export function isJoinable(header: BatchHeader): boolean {
  return isRun(header) || (header.sizeBytes < LONE_BATCH_BYTES && !isCompacted(header));
}

/** `bytes` are intact batches that qualify as a run, and end before `end`. One batch stays a batch. */
export function asRun(bytes: Uint8Array, end: Offset, maxTimestamp: number = NONE): Batch {
  if (sizeAt(bytes, 0) === bytes.length) return { header: readBatchHeader(bytes), bytes };
  const baseOffset = readInt64(bytes, 0);
  const header: BatchHeader = {
    baseOffset,
    sizeBytes: bytes.length,
    leaderEpoch: epochAt(bytes, 0),
    magic: RUN_MAGIC,
    crc: 0,
    attributes: 0,
    lastOffsetDelta: end - 1 - baseOffset,
    baseTimestamp: NONE,
    maxTimestamp,
    producerId: NONE,
    producerEpoch: NONE,
    baseSequence: NONE,
    recordsCount: end - baseOffset,
  };
  return { header, bytes };
}

/** Divides intact, consecutive batches into runs, which also have their `maxTimestamp`. Copies nothing. */
export function runsOf(bytes: Uint8Array): Batch[] {
  const runs: Batch[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = at;
    let last = at;
    let maxTimestamp = NONE;
    do {
      maxTimestamp = Math.max(maxTimestamp, readInt64(bytes, at + 35));
      last = at;
      at += sizeAt(bytes, at);
    } while (at < bytes.length && continuesRun(bytes, first, at));
    runs.push(asRun(bytes.subarray(first, at), endAt(bytes, last), maxTimestamp));
  }
  return runs;
}

/** Replaces each run with its batches. */
export function splitRuns(runs: readonly Batch[]): Batch[] {
  return runs.flatMap((run) => (isRun(run.header) ? splitBatches(run.bytes) : run));
}

/**
 * Cuts a run or batch before its first batch that reaches `upTo` or exceeds `maxBytes`. A side without
 * batches is undefined.
 */
export function cutRun(
  run: Batch,
  upTo: Offset,
  maxBytes: number = Number.POSITIVE_INFINITY,
): readonly [head: Batch | undefined, rest: Batch | undefined] {
  const { header, bytes } = run;
  if (lastOffset(header) < upTo && bytes.length <= maxBytes) return [run, undefined];
  if (!isRun(header)) return [undefined, run];
  let at = 0;
  while (endAt(bytes, at) <= upTo && at + sizeAt(bytes, at) <= maxBytes) at += sizeAt(bytes, at);
  if (at === 0) return [undefined, run];
  const rest = asRun(bytes.subarray(at), lastOffset(header) + 1);
  return [asRun(bytes.subarray(0, at), rest.header.baseOffset), rest];
}

export function firstBatchBytes({ header, bytes }: Batch): number {
  return isRun(header) ? sizeAt(bytes, 0) : bytes.length;
}

function continuesRun(bytes: Uint8Array, first: number, at: number): boolean {
  return (
    isJoinableAt(bytes, first) &&
    isJoinableAt(bytes, at) &&
    epochAt(bytes, at) === epochAt(bytes, first) &&
    at + sizeAt(bytes, at) - first <= RUN_BYTES_MAX
  );
}

function isJoinableAt(bytes: Uint8Array, at: number): boolean {
  const isWhole = readInt32(bytes, at + 57) === readInt32(bytes, at + 23) + 1;
  return isWhole && sizeAt(bytes, at) < LONE_BATCH_BYTES;
}

function sizeAt(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at + 8) + BATCH_OVERHEAD_BYTES;
}

function epochAt(bytes: Uint8Array, at: number): LeaderEpoch {
  return readInt32(bytes, at + 12);
}

function endAt(bytes: Uint8Array, at: number): Offset {
  return readInt64(bytes, at) + readInt32(bytes, at + 23) + 1;
}
