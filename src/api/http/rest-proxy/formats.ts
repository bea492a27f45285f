/** The embedded formats of REST Proxy v2: how keys and values appear in JSON. */
import { isUtf8 } from "node:buffer";
import { compact } from "../v1/json-compact.ts";
import { base64Pieces, isJson, textPieces, withoutText } from "../v1/records/record-output.ts";

export const JSON_FORMAT = "application/vnd.kafka.json.v2+json";
export const BINARY_FORMAT = "application/vnd.kafka.binary.v2+json";

export type Format = typeof JSON_FORMAT | typeof BINARY_FORMAT;

/** Returns JSON text, or undefined if the bytes are not in the format. Numbers keep every digit. */
export function* embedded(
  bytes: Buffer | null,
  format: Format,
): Generator<"", Iterable<string> | undefined> {
  if (bytes === null) return ["null"];
  if (format === BINARY_FORMAT) return base64Pieces(bytes);
  if (!isUtf8(bytes) || !(yield* isJson(bytes))) return undefined;
  return textPieces(yield* withoutText(compact(bytes)));
}
