/**
 * The frames that a leader sends to its followers. They carry all replicated bytes, so they have a
 * custom encoder. The field numbers are those of `internal.proto`.
 */
import type { Buffer } from "node:buffer";
import { EMPTY_BYTES } from "../base/bytes.ts";
import { bytesTag, uintSize, varintTag, writeUint } from "../base/protobuf.ts";
import { varlongSize, writeVarlong } from "../base/varint.ts";
import { ottla } from "../gen/internal.js";
import { decodeMessage, encodeMessage } from "../grpc/messages.ts";
import { type ErrorCode, isErrorCode, OttlaError } from "../model/errors.ts";
import type { FetchedPartition, FetchRefusal, ReplicationDown } from "../replica/messages.ts";
import type { ProducerState } from "../replica/producer-states.ts";

const v1 = ottla.internal.v1;

const FRAME_FIELD = 1;
const PARTITIONS_FIELD = 1;
const HANDLE_FIELD = 1;
const HIGH_WATERMARK_FIELD = 2;
const LOG_START_FIELD = 3;
const BATCHES_FIELD = 4;
const ALL_CLEANED_FIELD = 5;
const FOUR_TAGS_BYTES = 4;

/**
 * The part of `Buffer` that gRPC uses for an outgoing message. gRPC allocates its own buffer,
 * writes a five-byte prefix, and calls `copy` for the rest.
 */
export interface OutgoingMessage {
  readonly length: number;
  readonly byteLength: number;
  /** Returns how many bytes it wrote. */
  copy(target: Buffer, at: number): number;
}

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
 * A frame is encoded once, directly into gRPC's buffer. Batches are large, and cold memory costs
 * more than the copy into it. Encoding late is safe, because batches in the log never change.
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
    target[from] = bytesTag(FRAME_FIELD);
    let at = writeUint(target, from + 1, this.#frameSize);
    for (const [index, partition] of this.#partitions.entries()) {
      target[at] = bytesTag(PARTITIONS_FIELD);
      const size = this.#sizes[index] as number;
      at = writePartition(target, writeUint(target, at + 1, size), partition);
    }
    return at - from;
  }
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

function writePartition(bytes: Buffer, from: number, partition: FetchedPartition): number {
  let at = from;
  bytes[at++] = varintTag(HANDLE_FIELD);
  at = writeUint(bytes, at, partition.handle);
  bytes[at++] = varintTag(HIGH_WATERMARK_FIELD);
  at = writeVarlong(bytes, at, partition.highWatermark);
  bytes[at++] = varintTag(LOG_START_FIELD);
  at = writeVarlong(bytes, at, partition.logStartOffset);
  bytes[at++] = bytesTag(BATCHES_FIELD);
  at = writeUint(bytes, at, partition.batches.length);
  bytes.set(partition.batches, at);
  at += partition.batches.length;
  if (partition.allCleanedOffset === undefined) return at;
  bytes[at++] = varintTag(ALL_CLEANED_FIELD);
  return writeVarlong(bytes, at, partition.allCleanedOffset);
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
