/** The part of Confluent's wire format that a broker reads without a schema. */
import { readInt32 } from "../base/bytes.ts";
import { SchemaError } from "./schema-types.ts";

export type RecordPart = "key" | "value";

export const SCHEMA_ID_HEADERS = { key: "__key_schema_id", value: "__value_schema_id" } as const;

export const ID_MAGIC = 0;
/** Only a header holds a GUID. */
export const GUID_MAGIC = 1;
export const ID_BYTES = 5;
export const GUID_BYTES = 17;

/** Returns undefined unless the bytes start with byte 0 and an id. */
export function readId(bytes: Uint8Array): number | undefined {
  return bytes[0] === ID_MAGIC && bytes.length >= ID_BYTES ? readInt32(bytes, 1) : undefined;
}

/** Returns undefined unless the bytes start with byte 1 and a GUID. */
export function readGuid(bytes: Uint8Array): string | undefined {
  if (bytes[0] !== GUID_MAGIC || bytes.length < GUID_BYTES) return undefined;
  const digits = Array.from(bytes.subarray(1, GUID_BYTES), (byte) =>
    byte.toString(16).padStart(2, "0"),
  );
  return formatGuid(digits.join(""));
}

export function formatGuid(hex: string): string {
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export function readMessageIndexes(payload: Uint8Array): {
  readonly indexes: readonly number[];
  readonly length: number;
} {
  let length = 0;
  const next = (): number => {
    for (let value = 0, shift = 0; shift < 28 && length < payload.length; shift += 7) {
      const byte = payload[length++]!;
      value |= (byte & 0x7f) << shift;
      if (byte > 0x7f) continue;
      if (value % 2 === 0) return value / 2;
      break;
    }
    throw new SchemaError("UNDECODABLE", "the record does not start with Protobuf message indexes");
  };
  const indexes: number[] = [];
  for (let count = next(); count > 0; count--) indexes.push(next());
  return { indexes: indexes.length === 0 ? [0] : indexes, length };
}
