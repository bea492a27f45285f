import { describe, expect, it } from "vitest";
import { PrintBuffer } from "../../../src/cli/records/print-buffer.ts";
import {
  compileFormat,
  type PrintableRecord,
  type RecordFormat,
} from "../../../src/cli/records/record-format.ts";
import { recordToJson } from "../../../src/cli/records/record-json.ts";
import { terminalJson } from "../../../src/cli/records/terminal-text.ts";

const record: PrintableRecord = {
  topic: "orders",
  partition: 2,
  offset: 41,
  timestamp: 1_700_000_000_000,
  key: Buffer.from("k"),
  value: Buffer.from("grün"),
  headers: [],
};

function bytesOf(print: RecordFormat, of: PrintableRecord): Buffer {
  const output = new PrintBuffer();
  print(of, output);
  return Buffer.from(output.head(output.length));
}

function format(text: string, of: PrintableRecord = record): string {
  return bytesOf(compileFormat(text), of).toString("utf8");
}

describe("compileFormat", () => {
  it("replaces every token and escape", () => {
    expect(format("%t %p %o %T %k %v\\n")).toBe("orders 2 41 1700000000000 k grün\n");
    expect(format("100%%\\t\\\\%v")).toBe("100%\t\\grün");
  });

  it("prints null as a word", () => {
    expect(format("%k=%v", { ...record, key: null, value: null })).toBe("null=null");
  });

  it("keeps bytes that are no text", () => {
    const value = Uint8Array.of(0, 255, 128);
    expect([...bytesOf(compileFormat("%v\\0"), { ...record, value })]).toEqual([0, 255, 128, 0]);
  });

  it("prints headers, sizes and the ISO time", () => {
    const headers = [
      { key: "a", value: Buffer.from("1") },
      { key: "b", value: null },
      { key: "a", value: Buffer.from("2") },
    ];
    expect(format("%h|%h{a}|%h{c}", { ...record, headers })).toBe("a=1,b=null,a=2|2|null");
    expect(format("%d %K %S [%h]", { ...record, key: null })).toBe(
      "2023-11-14T22:13:20.000Z -1 5 []",
    );
    expect(format("%d", { ...record, timestamp: 9e15 })).toBe("9000000000000000");
    expect(() => compileFormat("%h{a")).toThrow(/closing/);
  });

  it("escapes record bytes for a terminal, but not the format's own text", () => {
    const print = compileFormat("\x1b[1m%k %h %v\\n", { forTerminal: true });
    const printed = bytesOf(print, {
      ...record,
      key: Buffer.from("\x1b[2J\r\u009b"),
      headers: [{ key: "\x07", value: null }],
      value: Buffer.concat([Buffer.of(0x9b, 0xe2), Buffer.from("ü😀\t\n")]),
    });
    expect(String(printed)).toBe("\x1b[1m\\x1b[2J\\x0d\\xc2\\x9b \\x07=null \\x9b\\xe2ü😀\t\n\n");
    expect(terminalJson(JSON.stringify("\x1b\x7f\u009b"))).toBe('"\\u001b\\u007f\\u009b"');
  });

  it("refuses what it does not know and lists what it does", () => {
    expect(() => compileFormat("%x")).toThrow(/"%x".*%t topic/);
    expect(() => compileFormat("%")).toThrow(/tokens are/);
    expect(() => compileFormat("\\q")).toThrow(/escapes are/);
  });
});

describe("recordToJson", () => {
  it("gives text as text and bytes as base64", () => {
    expect(recordToJson({ ...record, key: null, value: Uint8Array.of(255) })).toEqual({
      topic: "orders",
      partition: 2,
      offset: 41,
      timestamp: 1_700_000_000_000,
      key: null,
      value: { base64: "/w==" },
      headers: [],
    });
    expect(recordToJson(record)).toMatchObject({ key: "k", value: "grün" });
  });
});
