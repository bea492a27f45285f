import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type InputOptions, recordReader } from "../../../src/cli/records/produce-input.ts";
import { recordFromJson, recordLines, recordToJson } from "../../../src/cli/records/record-json.ts";

/** Returns `[key, value]`, "blank" or the reason for each line. Reads one byte at a time. */
async function read(input: string | Buffer, options: Partial<InputOptions> = {}) {
  async function* bytes(): AsyncGenerator<Uint8Array> {
    for (const byte of Buffer.from(input)) yield Buffer.of(byte);
  }
  const text = (field: Uint8Array | string | null) => field && Buffer.from(field).toString();
  const reader = recordReader({ input: "lines", ...options });
  const results: unknown[] = [];
  for await (const pieces of reader.split(bytes())) {
    for (const parsed of pieces.map(reader.parse)) {
      if (parsed.type === "record")
        results.push([text(parsed.record.key), text(parsed.record.value)]);
      else results.push(parsed.type === "blank" ? "blank" : parsed.reason);
    }
  }
  return results;
}

describe("lines", () => {
  const clean = "zoë:😀\nbob:NULL\n";
  const crlf = clean.replaceAll("\n", "\r\n");

  it.each([
    ["LF", clean],
    ["CRLF", crlf],
    ["CR", clean.replaceAll("\n", "\r")],
    ["no final newline", crlf.trimEnd()],
    ["a byte order mark", `\ufeff${crlf}`],
    ["the marks of concatenated files", "\ufeffzoë:😀\n\ufeffbob:NULL\n"],
    ["UTF-16LE", Buffer.from(`\ufeff${crlf}`, "utf16le")],
    ["UTF-16BE", Buffer.from(`\ufeff${crlf}`, "utf16le").swap16()],
  ])("reads a file with %s", async (_, input) => {
    expect(await read(input, { keySeparator: ":", nullValue: "NULL" })).toEqual([
      ["zoë", "😀"],
      ["bob", null],
    ]);
  });

  it.each([
    [Buffer.from("a\n", "utf16le"), /UTF-16 without a byte order mark.*--raw/],
    [Buffer.of(0xff, 0xfe, 0x61, 0, 0x62), /not valid UTF-16LE/],
    [Buffer.of(0xff, 0xfe, 0, 0), /NUL characters/],
    [Buffer.from("zoë\n", "latin1"), /not valid UTF-8; save it as UTF-8, or use --raw/],
  ])("names an encoding that it cannot read (%#)", async (input, message) => {
    async function* whole(): AsyncGenerator<Uint8Array> {
      yield input;
    }
    const drain = async (): Promise<void> => {
      for await (const lines of recordReader({ input: "lines" }).split(whole())) void lines;
    };
    await expect(drain()).rejects.toThrow(message);
  });

  it("keeps a CR inside a line", async () => {
    expect(await read("a\rb\n")).toEqual([[null, "a\rb"]]);
  });

  it("takes NUL as a key separator", async () => {
    expect(await read("a\0b\n", { keySeparator: "\\0" })).toEqual([["a", "b"]]);
  });

  it("keeps every byte with --raw and --input whole", async () => {
    expect(await read("\ufeffa\r\n\n", { raw: true })).toEqual([
      [null, "\ufeffa\r"],
      [null, ""],
    ]);
    expect(await read("\ufeffa\r\n\n", { input: "whole", key: "k" })).toEqual([
      ["k", "\ufeffa\r\n\n"],
    ]);
  });

  it("skips blank lines unless they are asked for", async () => {
    expect(await read("\r\n \n")).toEqual(["blank", [null, " "]]);
    expect(await read("\n \n", { keySeparator: ":" })).toEqual(["blank", "blank"]);
    expect(await read("\n", { keepBlankLines: true })).toEqual([[null, ""]]);
    expect(await read("\n", { nullValue: "", key: "k" })).toEqual([["k", null]]);
  });

  it.each([
    ["\\t", "k\tv"],
    ["\\x1f", "k\x1fv"],
    ["\\", "k\\v"],
    ["\\\\", "k\\\\v"],
  ])("splits at the separator %s", async (keySeparator, line) => {
    expect(await read(line, { keySeparator })).toEqual([["k", "v"]]);
  });
});

describe("JSON", () => {
  it("reads back every record that consume prints", async () => {
    const bytes = fc.option(
      fc
        .oneof(fc.uint8Array(), fc.string({ unit: "binary" }), fc.constantFrom("\ufeffa", "\ufffd"))
        .map((each) => Buffer.from(each)),
    );
    const records = fc.record({
      key: bytes,
      value: bytes,
      headers: fc.array(fc.record({ key: fc.string({ unit: "binary" }), value: bytes })),
      timestamp: fc.maxSafeNat(),
      partition: fc.nat(),
    });
    await fc.assert(
      fc.property(records, (record) => {
        const line = JSON.stringify(recordToJson({ ...record, topic: "t", offset: 1 }));
        expect(recordFromJson(Buffer.from(line))).toEqual({ ...record, sourceTopic: "t" });
      }),
      { seed: 1 },
    );
  });

  it.each([
    ['{"id":1}', /unknown field "id"/],
    ['{"key":"k"}', /value is missing/],
    ['{"value":"v","valueEncoding":"hex"}', /encoding of value is "hex"; expected text, base64/],
    ['{"value":{"a":1},"valueSchema":1}', /the value was decoded/],
    ['{"value":{"base64":"a*b"}}', /value.base64 is "a\*b"/],
    ['{"value":"\\ud800"}', /unpaired surrogates/],
    ['{"value":"v","timestamp":"today"}', /timestamp is "today"; expected an integer/],
    ['{"value":"v","headers":[{"key":"a"}]}', /headers\[0\].value is missing/],
    ['{"value":"v","headers":[{"name":"a"}]}', /a field of headers\[0\] is "name"/],
    ["[]", /the line is a list/],
    ["{", /not valid JSON/],
    [Buffer.from('{"value":"ü"}', "latin1"), /not valid UTF-8/],
  ])("refuses %s", async (line, reason) => {
    expect(await read(line, { input: "json" })).toEqual([expect.stringMatching(reason)]);
  });

  it.each([
    [
      "the HTTP API",
      '{"partition":3,"offset":0,"timestamp":5,"key":"aw==","keyEncoding":"base64","value":{"b": 12345678901234567890,"1":1.0},"valueEncoding":"json","headers":[{"key":"h","value":"eA==","encoding":"base64"}],"sizeBytes":9}',
      ["k", '{"b": 12345678901234567890,"1":1.0}', 5, ["h=x"]],
    ],
    [
      "kcat",
      '{"topic":"t","partition":0,"offset":0,"tstype":"create","ts":5,"broker":3,"headers":["h","x","h",null],"key":null,"payload":"v"}',
      [null, "v", 5, ["h=x", "h=null"]],
    ],
    [
      "a person",
      '{"key":1,"value":[true],"timestamp":"1970-01-01T00:00:01Z"}',
      ["1", "[true]", 1_000, []],
    ],
  ])("reads a record as %s writes it", (_, line, wanted) => {
    const { key, value, timestamp, headers } = recordFromJson(Buffer.from(line));
    const shown = headers.map((header) => `${header.key}=${header.value}`);
    expect([key && `${key}`, `${value}`, timestamp, shown]).toEqual(wanted);
  });

  it.each(['[{"value":1}, {"value":"]"}]', '{"records":[{"value":1},{"value":"]"}],"cursor":"c"}'])(
    "takes the records out of %s",
    (line) => {
      expect(recordLines(Buffer.from(line)).map(String)).toEqual(['{"value":1}', '{"value":"]"}']);
    },
  );

  it("refuses options that it would ignore", () => {
    expect(() => recordReader({ input: "json", key: "k" })).toThrow(/--key cannot be used/);
    expect(() => recordReader({ input: "lines", keepPartitions: true })).toThrow(/--input json/);
    expect(() => recordReader({ input: "lines", keepPartitions: false })).toThrow(/--no-keep/);
  });
});
