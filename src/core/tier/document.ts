/**
 * Everything in the store but the batches is a document: the line `ottla <kind> <version> <CRC-32C>`,
 * followed by the JSON that the CRC covers.
 */
import { concatBytes, text, utf8 } from "../base/bytes.ts";
import { OttlaError } from "../model/errors.ts";

export type Checksum = (bytes: Uint8Array, seed?: number) => number;
export type DocumentKind =
  "footer" | "page" | "manifest" | "point" | "contents" | "catalog" | "kept";

const VERSION = 1;
const NEWLINE = 0x0a;
const FIRST_LINE_BYTES = 64;

export function encodeDocument(kind: DocumentKind, value: object, crc32c: Checksum): Uint8Array {
  const json = utf8(JSON.stringify(value));
  return concatBytes([utf8(`ottla ${kind} ${VERSION} ${crc32c(json) >>> 0}\n`), json]);
}

/** Throws REMOTE_OBJECT_DAMAGED or NEWER_RELEASE_REQUIRED. `key` is for the message. */
export function decodeDocument<Value>(
  kind: DocumentKind,
  key: string,
  bytes: Uint8Array,
  crc32c: Checksum,
): Value {
  const end = bytes.subarray(0, FIRST_LINE_BYTES).indexOf(NEWLINE);
  const line = /^ottla (\w+) ([1-9]\d*) (\d+)$/.exec(text(bytes.subarray(0, Math.max(end, 0))));
  if (line?.[1] !== kind) throw damagedObject(key, `it has no valid ${kind}`);
  if (Number(line[2]) > VERSION) {
    throw new OttlaError(
      "NEWER_RELEASE_REQUIRED",
      `object ${key} has format version ${line[2]}, which a newer release of Ottla wrote; this release reads version ${VERSION}`,
    );
  }
  const json = bytes.subarray(end + 1);
  if (crc32c(json) >>> 0 !== Number(line[3])) {
    throw damagedObject(key, `its ${kind} fails its checksum`);
  }
  return JSON.parse(text(json)) as Value;
}

export function damagedObject(key: string, reason: string): OttlaError {
  return new OttlaError("REMOTE_OBJECT_DAMAGED", `object ${key} is damaged: ${reason}`);
}

export function missingObject(key: string): OttlaError {
  return new OttlaError("REMOTE_OBJECT_DAMAGED", `object ${key} is missing`);
}
