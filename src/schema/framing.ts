/** Confluent's wire format: how a record names its schema. */

import { bufferOf } from "../adapters/system/buffer-of.ts";
import {
  GUID_BYTES,
  GUID_MAGIC,
  ID_BYTES,
  ID_MAGIC,
  readGuid,
  readId,
  readMessageIndexes,
  SCHEMA_ID_HEADERS,
} from "../core/model/schema-frames.ts";
import { SchemaError } from "../core/model/schema-types.ts";

export { ID_BYTES, readId, readMessageIndexes, SCHEMA_ID_HEADERS };

export type SchemaId = { readonly id: number } | { readonly guid: string };
export type Framed = SchemaId & { readonly payload: Uint8Array };

/** Puts byte 0 and the four-byte id before a payload. */
export function frame(id: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(ID_BYTES + payload.length);
  bytes.set(payload, ID_BYTES);
  return writeId(id, bytes);
}

/** Fills the first `ID_BYTES` of a record. */
export function writeId(id: number, bytes: Buffer): Buffer {
  bytes[0] = ID_MAGIC;
  bytes.writeInt32BE(id, 1);
  return bytes;
}

/** Names the schema in a header instead. Protobuf's message indexes move into the header too. */
export function frameInHeader(
  guid: string,
  payload: Uint8Array,
  type: string,
): { readonly header: Buffer; readonly data: Uint8Array } {
  const start = type === "PROTOBUF" ? readMessageIndexes(payload).length : 0;
  const id = Buffer.from(guid.replaceAll("-", ""), "hex");
  if (id.length !== GUID_BYTES - 1) throw new SchemaError("INVALID_VALUE", `${guid} is not a GUID`);
  return {
    header: Buffer.concat([Uint8Array.of(GUID_MAGIC), id, payload.subarray(0, start)]),
    data: payload.subarray(start),
  };
}

/**
 * Finds the schema of a key or value, in the value of its schema id header if it has one, or else
 * in its first bytes. Returns undefined if it names no schema.
 */
export function unframe(data: Uint8Array, header?: Uint8Array | null): Framed | undefined {
  if (!header) return data[0] === ID_MAGIC ? readPrefix(data) : undefined;
  const framed = readPrefix(header);
  if (framed === undefined) return undefined;
  const payload = framed.payload.length === 0 ? data : Buffer.concat([framed.payload, data]);
  return { ...framed, payload };
}

function readPrefix(bytes: Uint8Array): Framed | undefined {
  const view = bufferOf(bytes);
  const id = readId(view);
  if (id !== undefined) return { id, payload: view.subarray(ID_BYTES) };
  const guid = readGuid(view);
  return guid === undefined ? undefined : { guid, payload: view.subarray(GUID_BYTES) };
}

/**
 * Releases before 0.3.0 stored `"bytes"` in Avro's own encoding: the length, then the bytes. Returns the
 * payload as it is unless it starts with the length of the rest.
 */
export function withoutLength(payload: Uint8Array): Uint8Array {
  for (let size = 1; size <= Math.min(5, payload.length); size++) {
    const length = varints([(payload.length - size) * 2]);
    if (Buffer.compare(length, payload.subarray(0, size)) === 0) return payload.subarray(size);
  }
  return payload;
}

/** The path to a Protobuf message in its file: a count and the indexes, in zigzag form. */
export function varintsOfIndexes(indexes: readonly number[]): number[] {
  if (indexes.length === 1 && indexes[0] === 0) return [0];
  return [indexes.length, ...indexes].map((number) => number * 2);
}

export function writeMessageIndexes(indexes: readonly number[]): Uint8Array {
  return varints(varintsOfIndexes(indexes));
}

function varints(numbers: readonly number[]): Uint8Array {
  const bytes: number[] = [];
  for (let rest of numbers) {
    for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
    bytes.push(rest);
  }
  return Uint8Array.from(bytes);
}
