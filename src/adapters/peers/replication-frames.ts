/**
 * The frames that a leader sends to its followers. They carry all replicated bytes, so they have a
 * custom encoder. The field numbers are those of `internal.proto`.
 */
import { Buffer } from "node:buffer";
import { EMPTY_BYTES, partsOf } from "../../core/base/bytes.ts";
import { bytesTag, uintSize, varintTag, writeUint } from "../../core/base/protobuf.ts";
import { varlongSize, writeVarlong } from "../../core/base/varint.ts";
import { type ErrorCode, isErrorCode, OttlaError } from "../../core/model/errors.ts";
import type {
  FetchedPartition,
  FetchRefusal,
  ReplicationDown,
} from "../../core/replica/messages.ts";
import type { ProducerState } from "../../core/replica/producer-states.ts";
import { ottla } from "../../gen/internal.js";
import type { OutgoingMessage } from "../grpc/direct-writer.ts";
import { decodeMessage, encodeMessage } from "../grpc/messages.ts";

export type { OutgoingMessage };

const v1 = ottla.internal.v1;

const FRAME_FIELD = 1;
const PARTITIONS_FIELD = 1;
const HANDLE_FIELD = 1;
const HIGH_WATERMARK_FIELD = 2;
const LOG_START_FIELD = 3;
const BATCHES_FIELD = 4;
const ALL_CLEANED_FIELD = 5;
const FOUR_TAGS_BYTES = 4;
/** Smaller batches are copied, because a separate piece costs more. */
const PIECE_BYTES = 8 * 1024;

export function encodeReplicationDown(message: ReplicationDown): OutgoingMessage {
  if (message.type === "frame") return new OutgoingFrame(message.partitions);
  const partitions = message.partitions.map((each) => ({
    ...each,
    error: each.error ?? null,
    diverging: each.diverging ?? null,
    producers: each.producers.map((state) => ({
      ...state,
      batches: [...state.batches],
      transactionStart: state.transactionStart ?? null,
      lastMarker: state.lastMarker ?? null,
    })),
  }));
  return encodeMessage(v1.ReplicationDown, new v1.ReplicationDown({ refuse: { partitions } }));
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
      const { batches, allCleanedOffset } = partition;
      target[at] = bytesTag(PARTITIONS_FIELD);
      at = writeHead(target, writeUint(target, at + 1, this.#sizes[index] as number), partition);
      for (const part of partsOf(batches)) {
        if (omits(part, at)) continue;
        target.set(part, at);
        at += part.length;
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
}: FetchedPartition): number {
  return (
    FOUR_TAGS_BYTES +
    uintSize(handle) +
    varlongSize(highWatermark) +
    varlongSize(logStartOffset) +
    (allCleanedOffset === undefined ? 0 : 1 + varlongSize(allCleanedOffset)) +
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
  const { frame, refuse } = decodeMessage(v1.ReplicationDown, bytes);
  if (frame) {
    return {
      type: "frame",
      partitions: (frame.partitions ?? []).map((each) => ({
        handle: each.handle ?? 0,
        highWatermark: each.highWatermark ?? 0,
        logStartOffset: each.logStartOffset ?? 0,
        batches: each.batches ?? EMPTY_BYTES,
        allCleanedOffset: each.allCleanedOffset ?? undefined,
      })),
    };
  }
  if (refuse) return { type: "refuse", partitions: (refuse.partitions ?? []).map(refusal) };
  throw new OttlaError("INVALID_REQUEST", "a replication message of an unknown kind");
}

function refusal(message: ottla.internal.v1.FetchRefusal.$Properties): FetchRefusal {
  const { diverging } = message;
  return {
    handle: message.handle ?? 0,
    error: errorCode(message.error),
    diverging: diverging
      ? { epoch: diverging.epoch ?? 0, endOffset: diverging.endOffset ?? 0 }
      : undefined,
    logStartOffset: message.logStartOffset ?? 0,
    logEndOffset: message.logEndOffset ?? 0,
    producers: (message.producers ?? []).map(producerState),
  };
}

function producerState(message: ottla.internal.v1.ProducerState.$Properties): ProducerState {
  const { transactionStart, lastMarker } = message;
  return {
    producerId: message.producerId ?? 0,
    epoch: message.epoch ?? 0,
    batches: (message.batches ?? []).map((batch) => ({
      baseSequence: batch.baseSequence ?? 0,
      lastSequence: batch.lastSequence ?? 0,
      baseOffset: batch.baseOffset ?? 0,
      lastOffset: batch.lastOffset ?? 0,
      timestamp: batch.timestamp ?? 0,
    })),
    ...(typeof transactionStart === "number" && { transactionStart }),
    ...(lastMarker && {
      lastMarker: {
        offset: lastMarker.offset ?? 0,
        timestamp: lastMarker.timestamp ?? 0,
        coordinatorEpoch: lastMarker.coordinatorEpoch ?? 0,
      },
    }),
  };
}

/** A newer leader may know more errors than this follower. */
function errorCode(code: string | null | undefined): ErrorCode | undefined {
  if (code === null || code === undefined) return undefined;
  return isErrorCode(code) ? code : "UNKNOWN_SERVER_ERROR";
}
