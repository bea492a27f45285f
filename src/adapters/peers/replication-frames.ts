/**
 * The frames that a leader sends to its followers. They carry all replicated bytes, so they have a
 * custom encoder. The field numbers are those of `internal.proto`.
 */
import { Buffer } from "node:buffer";
import { partsOf } from "../../core/base/bytes.ts";
import { bytesTag, uintSize, varintTag, writeUint } from "../../core/base/protobuf.ts";
import { varlongSize, writeVarlong } from "../../core/base/varint.ts";
import { type ErrorCode, isErrorCode, OttlaError } from "../../core/model/errors.ts";
import type { FetchedPartition, ReplicationDown } from "../../core/replica/messages.ts";
import { CODECS } from "../../gen/internal.codecs.js";
import type { OutgoingMessage } from "../grpc/direct-writer.ts";
import { decodeMessage, encodeMessage } from "../grpc/messages.ts";

export type { OutgoingMessage };

const FRAME_FIELD = 1;
const PARTITIONS_FIELD = 1;
const HANDLE_FIELD = 1;
const HIGH_WATERMARK_FIELD = 2;
const LOG_START_FIELD = 3;
const BATCHES_FIELD = 4;
const ALL_CLEANED_FIELD = 5;
const APPEND_TIMES_FIELD = 6;
const FOUR_TAGS_BYTES = 4;
/** Smaller batches are copied, because a separate piece costs more. */
const PIECE_BYTES = 8 * 1024;

export function encodeReplicationDown(message: ReplicationDown): OutgoingMessage {
  if (message.type === "frame") return new OutgoingFrame(message.partitions);
  return encodeMessage(CODECS.ReplicationDown, { refuse: message });
}

/**
 * A frame is encoded late, and its large batches are not copied. That is safe, because batches in
 * the log never change.
 */
class OutgoingFrame implements OutgoingMessage {
  readonly length: number;
  readonly byteLength: number;
  readonly #partitions: readonly FetchedPartition[];
  readonly #sizes: readonly number[];
  readonly #frameSize: number;

  constructor(partitions: readonly FetchedPartition[]) {
    this.#partitions = partitions;
    this.#sizes = partitions.map(partitionSize);
    let frameSize = 0;
    for (const size of this.#sizes) frameSize += 1 + uintSize(size) + size;
    this.#frameSize = frameSize;
    this.length = 1 + uintSize(frameSize) + frameSize;
    this.byteLength = this.length;
  }

  copy(target: Buffer, from: number): number {
    return this.#encode(target, from, () => false) - from;
  }

  pieces(): readonly Uint8Array[] {
    let copiedBytes = this.length;
    for (const { batches } of this.#partitions) {
      for (const part of partsOf(batches)) if (isPiece(part)) copiedBytes -= part.length;
    }
    const copied = Buffer.allocUnsafe(copiedBytes);
    const pieces: Uint8Array[] = [];
    let from = 0;
    this.#encode(copied, 0, (batches, at) => {
      if (!isPiece(batches)) return false;
      if (at > from) pieces.push(copied.subarray(from, at));
      pieces.push(batches);
      from = at;
      return true;
    });
    if (from < copiedBytes) pieces.push(copied.subarray(from));
    return pieces;
  }

  /** Leaves out the batches for which `omits` returns true. Returns the position at the end. */
  #encode(
    target: Buffer,
    from: number,
    omits: (batches: Uint8Array, at: number) => boolean,
  ): number {
    target[from] = bytesTag(FRAME_FIELD);
    let at = writeUint(target, from + 1, this.#frameSize);
    for (const [index, partition] of this.#partitions.entries()) {
      const { batches, allCleanedOffset, appendTimes } = partition;
      target[at] = bytesTag(PARTITIONS_FIELD);
      at = writeHead(target, writeUint(target, at + 1, this.#sizes[index] as number), partition);
      for (const part of partsOf(batches)) {
        if (omits(part, at)) continue;
        target.set(part, at);
        at += part.length;
      }
      if (appendTimes !== undefined) {
        target[at] = bytesTag(APPEND_TIMES_FIELD);
        at = writeUint(target, at + 1, 8 * appendTimes.length);
        for (const number of appendTimes) at = target.writeDoubleLE(number, at);
      }
      if (allCleanedOffset === undefined) continue;
      target[at] = varintTag(ALL_CLEANED_FIELD);
      at = writeVarlong(target, at + 1, allCleanedOffset);
    }
    return at;
  }
}

function isPiece(batches: Uint8Array): boolean {
  return batches.length >= PIECE_BYTES;
}

function partitionSize({
  handle,
  highWatermark,
  logStartOffset,
  batches,
  allCleanedOffset,
  appendTimes,
}: FetchedPartition): number {
  const timesBytes = 8 * (appendTimes?.length ?? 0);
  return (
    FOUR_TAGS_BYTES +
    uintSize(handle) +
    varlongSize(highWatermark) +
    varlongSize(logStartOffset) +
    (allCleanedOffset === undefined ? 0 : 1 + varlongSize(allCleanedOffset)) +
    (appendTimes === undefined ? 0 : 1 + uintSize(timesBytes) + timesBytes) +
    uintSize(batches.length) +
    batches.length
  );
}

/** Writes what precedes the partition's batches. */
function writeHead(bytes: Buffer, from: number, partition: FetchedPartition): number {
  let at = from;
  bytes[at++] = varintTag(HANDLE_FIELD);
  at = writeUint(bytes, at, partition.handle);
  bytes[at++] = varintTag(HIGH_WATERMARK_FIELD);
  at = writeVarlong(bytes, at, partition.highWatermark);
  bytes[at++] = varintTag(LOG_START_FIELD);
  at = writeVarlong(bytes, at, partition.logStartOffset);
  bytes[at++] = bytesTag(BATCHES_FIELD);
  return writeUint(bytes, at, partition.batches.length);
}

export function decodeReplicationDown(bytes: Buffer): ReplicationDown {
  const { frame, refuse } = decodeMessage(CODECS.ReplicationDown, bytes);
  if (frame) return { type: "frame", partitions: frame.partitions };
  if (refuse) {
    const partitions = refuse.partitions.map((each) => ({ ...each, error: errorCode(each.error) }));
    return { type: "refuse", partitions };
  }
  throw new OttlaError("INVALID_REQUEST", "a replication message of an unknown kind");
}

/** A newer leader may know more errors than this follower. */
function errorCode(code: string | undefined): ErrorCode | undefined {
  return code === undefined || isErrorCode(code) ? code : "UNKNOWN_SERVER_ERROR";
}
