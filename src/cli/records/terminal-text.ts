/** Escapes record bytes, so that a producer cannot control the terminal that displays them. */
import { isUtf8 } from "node:buffer";
import { printable } from "../output.ts";

const UTF8_BYTES_MAX = 4;

/** Shows control characters other than tab and newline, and bytes that are not UTF-8, as `\xNN`. */
export function terminalText(bytes: Buffer): string {
  const text = isUtf8(bytes) ? bytes.toString() : withInvalidEscaped(bytes);
  return text.replace(/[^\P{Cc}\t\n]/gu, (control) =>
    Array.from(Buffer.from(control), escaped).join(""),
  );
}

/** `JSON.stringify` leaves DEL and the C1 controls unescaped. The result parses to the same value. */
export function terminalJson(json: string): string {
  return printable(json);
}

function withInvalidEscaped(bytes: Buffer): string {
  let text = "";
  for (let at = 0; at < bytes.length;) {
    const lead = bytes[at] as number;
    const length = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : UTF8_BYTES_MAX;
    const character = bytes.subarray(at, at + length);
    const isValid = isUtf8(character);
    text += isValid ? character.toString() : escaped(lead);
    at += isValid ? length : 1;
  }
  return text;
}

function escaped(byte: number): string {
  return `\\x${byte.toString(16).padStart(2, "0")}`;
}
