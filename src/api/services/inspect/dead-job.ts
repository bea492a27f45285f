/** A dead letter or a kept record as JSON, for the HTTP API and the command. */
import { Buffer, isUtf8 } from "node:buffer";
import type { DeadJob } from "../../../client/index.ts";

/** Bytes that are not UTF-8 become base64. The key, the value and the headers are each cut at `maxBytes`. */
export function shownJob<Letter extends Pick<DeadJob, "headers" | "key" | "value">>(
  { headers, key, value, ...letter }: Letter,
  maxBytes = Infinity,
) {
  let leftBytes = maxBytes;
  const kept = headers.filter((header) => {
    leftBytes -= 1 + header.key.length + (header.value?.length ?? 0);
    return leftBytes >= 0;
  });
  const [shownKey, shownValue] = [shown(key, maxBytes), shown(value, maxBytes)];
  const [keyBytes, valueBytes] = [key?.length ?? 0, value?.length ?? 0];
  return {
    ...letter,
    key: shownKey.value,
    keyEncoding: shownKey.encoding,
    value: shownValue.value,
    valueEncoding: shownValue.encoding,
    headers: kept.map((header) => ({ key: header.key, ...shown(header.value, Infinity) })),
    sizeBytes: keyBytes + valueBytes,
    truncated: leftBytes < 0 || Math.max(keyBytes, valueBytes) > maxBytes,
  };
}

function shown(
  bytes: Uint8Array | null,
  maxBytes: number,
): { value: string | null; encoding: "text" | "base64" } {
  if (bytes === null) return { value: null, encoding: "text" };
  const first = bytes.subarray(0, maxBytes);
  if (!isUtf8(bytes)) return { value: Buffer.from(first).toString("base64"), encoding: "base64" };
  // A stream's decoder holds back the character that the cut has split.
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  return { value: decoder.decode(first, { stream: true }), encoding: "text" };
}
