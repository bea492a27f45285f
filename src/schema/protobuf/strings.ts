/**
 * A proto2 string, and a literal in `.proto` text, may hold bytes that are not UTF-8. Each such byte
 * becomes a lone surrogate from U+DC80 to U+DCFF, which is written back as that byte.
 */
import { isUtf8 } from "node:buffer";
import { bufferOf } from "../../adapters/system/buffer-of.ts";

const ESCAPED_BYTE = /([\udc80-\udcff])/u;
const ESCAPE_BASE = 0xdc00;

export function textOfBytes(bytes: Uint8Array): string {
  const buffer = bufferOf(bytes);
  if (isUtf8(buffer)) return buffer.toString();
  let text = "";
  let start = 0;
  for (let at = 0; at < buffer.length;) {
    const lead = buffer[at]!;
    const length = lead < 0x80 ? 1 : Math.clz32(~lead << 24);
    if (lead < 0x80 || isUtf8(buffer.subarray(at, at + length))) at += length;
    else {
      text += buffer.toString("utf8", start, at) + String.fromCharCode(ESCAPE_BASE + lead);
      start = ++at;
    }
  }
  return text + buffer.toString("utf8", start);
}

export function bytesOfText(text: string): Buffer {
  if (!ESCAPED_BYTE.test(text)) return Buffer.from(text);
  return Buffer.concat(
    text
      .split(ESCAPED_BYTE)
      .map((part, index) =>
        index % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE_BASE),
      ),
  );
}

/** Whether each lone surrogate of the text stands for a byte. */
export function isEncodable(text: string): boolean {
  return !/[\ud800-\udc7f\udd00-\udfff]/u.test(text);
}
