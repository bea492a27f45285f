import * as fc from "fast-check";
import { expect, it } from "vitest";
import { dumpLinesOf, partEnd } from "../../../console/pages/records/import-file.ts";
import { applyEdit, shownText } from "../../../console/pages/records/line-breaks.ts";
import { recordsOfDump } from "../../../src/api/http/v1/records/record-input.ts";

it.each([
  ["a\r\nb\nc\rd", "A\nb\nc\nD", "A\r\nb\nc\rD"],
  ["a\r\nb\nc", "a\nnew\nb\nc", "a\r\nnew\nb\nc"],
  ["a\nb\r\nc", "a\nb\nc\nd", "a\nb\r\nc\r\nd"],
  ["a\nb\r\nc", "ab\nc", "ab\r\nc"],
  ["a\nb\r\nc", "a\nbc", "a\nbc"],
  ["a\r\nb", "", ""],
])("keeps the line breaks of %j through the edit %j", (text, edited, expected) => {
  expect(applyEdit(text, edited)).toBe(expected);
});

it("changes only the typed character", async () => {
  const texts = fc.string({ unit: fc.constantFrom("a", "\r\n", "\n", "\rb") });
  const property = fc.property(texts, texts, (front, back) => {
    expect(applyEdit(front + back, shownText(`${front}x${back}`))).toBe(`${front}x${back}`);
  });
  await fc.assert(property, { seed: 1 });
});

const linesOf = (text: string, encoding: BufferEncoding = "utf8") =>
  dumpLinesOf(Uint8Array.from(Buffer.from(text, encoding)).buffer, "lines");

it.each(["a\n\né", "a\r\n\r\né\r\n", "a\r\ré\r", "\ufeffa\n\n\ufeffé\n"])("reads %j", (text) => {
  expect(linesOf(text)).toEqual(['{"value":"a"}', "", '{"value":"é"}']);
});

it.each(["utf16le", "latin1"] as const)("refuses a file in %s", (encoding) => {
  expect(() => linesOf(encoding === "latin1" ? "é\n" : "a\n", encoding)).toThrow("not UTF-8");
});

it("sends a long line in a part of its own", () => {
  const lines = ["a", "x".repeat(600_000), "b", "c"];
  expect([0, 1, 2].map((from) => partEnd(lines, from))).toEqual([1, 2, 4]);
});

it.each([
  "{",
  "[",
  "{]",
  "[1]",
  '{"key":"a"}',
  '{"value":{"base64":"!"}}',
  '{"value":"a","valueEncoding":"hex"}',
  '{"value":"a","headers":[{}]}',
  '{"value":"a","timestamp":1.5}',
])("names the file's line when it refuses %s", (line) => {
  const steps = recordsOfDump(`{"value":null}\r\n\r\n${line}`, 9, {
    firstLine: 1001,
    keepPartitions: false,
  });
  expect(() => [...steps]).toThrow(/^line 1003\b/);
});
