/**
 * Encodes fetch responses. They carry all consumed bytes, so they bypass the generated code: each
 * batch is copied once, into a buffer of the exact size. The field numbers are those of
 * `ottla.proto`.
 */

import { Buffer } from "node:buffer";
import { EMPTY_BYTES } from "../../../core/base/bytes.ts";
import { bytesTag, uintSize, varintTag, writeUint } from "../../../core/base/protobuf.ts";
import { varlongSize, writeVarlong } from "../../../core/base/varint.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { ottla } from "../../../gen/ottla.js";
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

interface Part {
  readonly one: StreamedPartition;
  /** The rare fields (error, leader, preferred replica), encoded by the generated code. */
  readonly rest: Uint8Array;
  readonly batchesBytes: number;
  readonly sizeBytes: number;
}

/** Splits the partitions, in order, into messages below the size limit. */
export function encodeFetched(fetched: readonly StreamedPartition[], broker: CallerApi): Buffer[] {
  const messages: Buffer[] = [];
  let parts: Part[] = [];
  let size = 0;
  for (const one of fetched) {
    const part = partOf(one, broker);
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

function partOf(one: StreamedPartition, broker: CallerApi): Part {
  let batchesBytes = 0;
  for (const { bytes } of one.batches) batchesBytes += bytes.length;
  const rest = restOf(one, broker);
  const sizeBytes =
    FIVE_TAGS_BYTES +
    uintSize(one.handle) +
    varlongSize(one.highWatermark) +
    varlongSize(one.lastStableOffset) +
    varlongSize(one.logStartOffset) +
    uintSize(batchesBytes) +
    batchesBytes +
    rest.length;
  return { one, rest, batchesBytes, sizeBytes };
}

function restOf(
  { divergedAt, error, leader, preferredReadReplica }: StreamedPartition,
  broker: CallerApi,
): Uint8Array {
  if (preferredReadReplica !== undefined) {
    return ottla.v1.FetchedPartition.encode({ preferredReadReplica }).finish();
  }
  if (error === undefined && leader === undefined) return EMPTY_BYTES;
  const hint = hintMessage(leader, broker);
  const message = { error: errorMessage(error), leader: hint, divergedAt: divergedAt ?? null };
  return ottla.v1.FetchedPartition.encode(message).finish();
}

function encode(parts: readonly Part[]): Buffer {
  let size = 0;
  for (const { sizeBytes } of parts) size += 1 + uintSize(sizeBytes) + sizeBytes;
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const part of parts) {
    bytes[at] = bytesTag(PARTITIONS_FIELD);
    at = writePart(bytes, writeUint(bytes, at + 1, part.sizeBytes), part);
  }
  return bytes;
}

function writePart(bytes: Buffer, from: number, { one, rest, batchesBytes }: Part): number {
  let at = from;
  bytes[at++] = varintTag(HANDLE_FIELD);
  at = writeUint(bytes, at, one.handle);
  bytes[at++] = varintTag(HIGH_WATERMARK_FIELD);
  at = writeVarlong(bytes, at, one.highWatermark);
  bytes[at++] = varintTag(LAST_STABLE_FIELD);
  at = writeVarlong(bytes, at, one.lastStableOffset);
  bytes[at++] = varintTag(LOG_START_FIELD);
  at = writeVarlong(bytes, at, one.logStartOffset);
  bytes[at++] = bytesTag(BATCHES_FIELD);
  at = writeUint(bytes, at, batchesBytes);
  for (const { bytes: batch } of one.batches) {
    bytes.set(batch, at);
    at += batch.length;
  }
  bytes.set(rest, at);
  return at + rest.length;
}
