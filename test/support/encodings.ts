/** The encodings with a byte order mark, in which Windows tools save text. */
const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, "utf16le");

export const ENCODINGS: readonly (readonly [string, (text: string) => Buffer])[] = [
  ["UTF-8 with a mark", (text) => Buffer.from(`\uFEFF${text}`)],
  ["UTF-16LE", utf16],
  ["UTF-16BE", (text) => utf16(text).swap16()],
];
