import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { formatOffsetLine, readOffsetsFile } from "../../../src/cli/group/offsets-file.ts";
import { LIMITS } from "../../../src/core/model/limits.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-offsets-"));
});
afterAll(() => rm(directory, { recursive: true }));

async function read(content: string | Buffer) {
  await writeFile(join(directory, "f.csv"), content);
  return await readOffsetsFile(join(directory, "f.csv"));
}

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");

it.each<[string, string | Buffer]>([
  ["a header, a BOM and CRLF", "\ufeffTopic,Partition,Offset\r\norders,1,10\r\n"],
  ["quotes and blanks", ' "orders" , "1","10"\n'],
  ["semicolons", "orders;1;10\r\n;;\r\n"],
  ["tabs", "orders\t1\t10\n"],
  ["other columns in another order", 'Plan\n\noffset;note;topic;partition\n10;"a;\nb,c";orders;1'],
  ["UTF-16LE", utf16("\ufefforders,1,10\r\n")],
  ["UTF-16BE", utf16("\ufefforders,1,10\r\n").swap16()],
])("reads a file with %s", async (_, content) => {
  expect(await read(content)).toMatchObject([{ topic: "orders", partition: 1, offset: 10 }]);
});

it.each<[string, string, string | Buffer]>([
  ["a thousands separator", "line 2", "topic,partition,offset\norders,0,1,000"],
  ["a decimal comma", "plain digits", "orders;0;1,000"],
  ["a wrong first row", "line 1", "orders,x,y\norders,0,1"],
  ["a group column", "group column", "group,topic,partition,offset\ng,orders,0,1"],
  ["a repeated column", "two columns named offset", "topic,partition,offset,offset\na,0,1,2"],
  ["an open quote", "not valid CSV", '"orders,0,1'],
  [
    "a thousands separator before an empty cell",
    "plain digits",
    "topic;partition;offset;\na;0;1,000;",
  ],
  ["a line above the rows", "remove this line", "sep=;\r\norders;1;10\r\n"],
  ["UTF-16 without a BOM", "f.csv cannot be read: it has NUL characters", utf16("orders,1,10\r\n")],
  ["a workbook", "as CSV if it is a workbook", Buffer.from("PK\u0003\u0004\0\0")],
  ["a huge file", "has more than", Buffer.alloc(LIMITS.grpcMessageBytes + 1, "a")],
])("refuses %s", async (_, message, content) => {
  await expect(read(content)).rejects.toThrow(message);
});

it("writes no formula, and reads the topic name back", async () => {
  const offset = { topic: "-A1-B1", partition: 0, offset: 5 };
  expect(formatOffsetLine(offset)).toBe("'-A1-B1,0,5\n");
  expect(formatOffsetLine({ ...offset, topic: "a-b" })).toBe("a-b,0,5\n");
  expect(await read(formatOffsetLine(offset))).toMatchObject([offset]);
});
