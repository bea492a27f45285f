import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, it } from "vitest";
import { readUpTo } from "../../../src/adapters/system/read-up-to.ts";
import { savedText, savedTextChunks } from "../../../src/adapters/system/saved-text.ts";

const TEXT = "ë 😀\r\n";
const source = { name: "a.txt" };
const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");

async function streamed(bytes: Buffer, size: number): Promise<string> {
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
    bytes.subarray(at * size, (at + 1) * size),
  );
  return new TextDecoder().decode(await buffer(savedTextChunks(Readable.from(chunks), source)));
}

it.each<[string, Buffer]>([
  ["UTF-8", Buffer.from(TEXT)],
  ["UTF-8 with a mark", Buffer.from(`\ufeff${TEXT}`)],
  ["UTF-16LE", utf16(`\ufeff${TEXT}`)],
  ["UTF-16BE", utf16(`\ufeff${TEXT}`).swap16()],
])("reads %s, whole and in chunks", async (_, bytes) => {
  expect(savedText(bytes, source)).toBe(TEXT);
  for (const size of [1, 2, 3, 100]) expect(await streamed(bytes, size)).toBe(TEXT);
});

it.each<[string, Buffer, string]>([
  ["Latin-1", Buffer.from("zoë\n", "latin1"), "is not valid UTF-8"],
  ["one byte of Latin-1", Buffer.of(0xff), "is not valid UTF-8"],
  ["UTF-8 that is cut off", Buffer.from("aë").subarray(0, -1), "is not valid UTF-8"],
  ["UTF-16 that is cut off", utf16("\ufeffab").subarray(0, -1), "is not valid UTF-16LE"],
  ["UTF-16LE without a mark", utf16("ab"), "has NUL characters"],
  ["UTF-16BE without a mark", utf16("ab").swap16(), "has NUL characters"],
  ["UTF-32", Buffer.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), "has NUL characters"],
])("refuses %s, and says how to save the file", async (_, bytes, problem) => {
  const message = new RegExp(`^a.txt ${problem}.*; save it as UTF-8$`);
  expect(() => savedText(bytes, source)).toThrow(message);
  for (const size of [1, 100]) await expect(streamed(bytes, size)).rejects.toThrow(message);
});

it("passes on an empty line from a terminal before the next one is typed", async () => {
  async function* typed(): AsyncGenerator<Uint8Array> {
    yield Buffer.from("\n");
    throw new Error("it waited for more");
  }
  expect((await savedTextChunks(typed(), source).next()).value).toEqual(Buffer.from("\n"));
});

it("reads a stream up to a limit, also if the stream reuses its buffer", async () => {
  async function* counting(count: number): AsyncGenerator<Uint8Array> {
    const chunk = Buffer.alloc(1);
    for (let at = 0; at < count; at++) yield chunk.fill(at);
  }
  expect(await readUpTo(counting(3), 3)).toEqual(Buffer.of(0, 1, 2));
  await expect(readUpTo(counting(Infinity), 3)).rejects.toThrow("it has more than 3 bytes");
});
