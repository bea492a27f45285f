/**
 * Encodes fetch responses. They carry all consumed bytes, so they bypass the generated code: large
 * batches are not copied, and the rest shares one buffer. The field numbers are those of `ottla.proto`.
 */

import { Buffer } from "node:buffer";
import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import { bytesTag, uintSize, varintTag, writeUint } from "../../../core/base/protobuf.ts";
import { varlongSize, writeVarlong } from "../../../core/base/varint.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { CODECS } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type { StreamedPartition } from "../../../server/operations/fetch/fetch-api.ts";
import { errorMessage } from "../calls/status.ts";
import { hintMessage } from "./image-messages.ts";

const PARTITIONS_FIELD = 1;
const HANDLE_FIELD = 1;
const HIGH_WATERMARK_FIELD = 3;
const LAST_STABLE_FIELD = 4;
const LOG_START_FIELD = 5;
const BATCHES_FIELD = 6;
const FIVE_TAGS_BYTES = 5;
/** A response of this size gets no further partition. */
const RESPONSE_BYTES = LIMITS.grpcMessageBytes / 8;
/** A batch up to this size is copied, because a piece of its own costs more. */
const COPIED_BYTES = 8 * 1024;

type Pieces = readonly Uint8Array[];

interface Part {
  readonly partition: StreamedPartition;
  /** The rare fields (error, leader, preferred replica), encoded by the generated code. */
  readonly rest: Uint8Array;
  readonly batchesBytes: number;
  readonly sizeBytes: number;
}

/** Splits the partitions, in order, into messages below the size limit. */
export function encodeFetched(fetched: readonly StreamedPartition[], broker: CallerApi): Pieces[] {
  const messages: Pieces[] = [];
  let parts: Part[] = [];
  let size = 0;
  for (const partition of fetched) {
    const part = partOf(partition, broker);
    if (parts.length > 0 && size + part.sizeBytes > RESPONSE_BYTES) {
      messages.push(encode(parts));
      parts = [];
      size = 0;
    }
    parts.push(part);
    size += part.sizeBytes;
  }
  if (parts.length > 0) messages.push(encode(parts));
  return messages;
}

function partOf(partition: StreamedPartition, broker: CallerApi): Part {
  let batchesBytes = 0;
  for (const { bytes } of partition.batches) batchesBytes += bytes.length;
  const rest = restOf(partition, broker);
  const sizeBytes =
    FIVE_TAGS_BYTES +
    uintSize(partition.handle) +
    varlongSize(partition.highWatermark) +
    varlongSize(partition.lastStableOffset) +
    varlongSize(partition.logStartOffset) +
    uintSize(batchesBytes) +
    batchesBytes +
    rest.length;
  return { partition, rest, batchesBytes, sizeBytes };
}

function restOf(
  { divergedAt, epochBefore, error, leader, preferredReadReplica }: StreamedPartition,
  broker: CallerApi,
): Uint8Array {
  if (preferredReadReplica !== undefined) {
    return CODECS.FetchedPartition.encode({ preferredReadReplica }).finish();
  }
  if (epochBefore !== undefined) return CODECS.FetchedPartition.encode({ epochBefore }).finish();
  if (error === undefined && leader === undefined) return EMPTY_BYTES;
  const hint = hintMessage(leader, broker);
  const message = { error: errorMessage(error), leader: hint, divergedAt };
  return CODECS.FetchedPartition.encode(message).finish();
}

function encode(parts: readonly Part[]): Pieces {
  let size = 0;
  for (const { partition, sizeBytes } of parts) {
    size += 1 + uintSize(sizeBytes) + sizeBytes;
    for (const { bytes } of partition.batches)
      if (bytes.length > COPIED_BYTES) size -= bytes.length;
  }
  const shared = Buffer.allocUnsafe(size);
  const pieces: Uint8Array[] = [];
  let [from, at] = [0, 0];
  for (const part of parts) {
    at = writeHead(shared, at, part);
    for (const { bytes } of part.partition.batches) {
      if (bytes.length <= COPIED_BYTES) {
        shared.set(bytes, at);
        at += bytes.length;
        continue;
      }
      if (at > from) pieces.push(shared.subarray(from, at));
      pieces.push(bytes);
      from = at;
    }
    shared.set(part.rest, at);
    at += part.rest.length;
  }
  if (at > from) pieces.push(shared.subarray(from, at));
  return pieces;
}

/** Writes what precedes a partition's batches. */
function writeHead(
  bytes: Buffer,
  from: number,
  { partition, batchesBytes, sizeBytes }: Part,
): number {
  bytes[from] = bytesTag(PARTITIONS_FIELD);
  let at = writeUint(bytes, from + 1, sizeBytes);
  bytes[at++] = varintTag(HANDLE_FIELD);
  at = writeUint(bytes, at, partition.handle);
  bytes[at++] = varintTag(HIGH_WATERMARK_FIELD);
  at = writeVarlong(bytes, at, partition.highWatermark);
  bytes[at++] = varintTag(LAST_STABLE_FIELD);
  at = writeVarlong(bytes, at, partition.lastStableOffset);
  bytes[at++] = varintTag(LOG_START_FIELD);
  at = writeVarlong(bytes, at, partition.logStartOffset);
  bytes[at++] = bytesTag(BATCHES_FIELD);
  return writeUint(bytes, at, batchesBytes);
}
