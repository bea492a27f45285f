import * as fc from "fast-check";
import { expect, test } from "vitest";
import { textOf } from "../../../../src/api/http/json-body.ts";
import {
  recordsOfDump,
  recordsOfJson,
  recordsOfLines,
} from "../../../../src/api/http/v1/records/record-input.ts";
import { recordsJson } from "../../../../src/api/http/v1/records/record-output.ts";
import {
  recordFromJson,
  recordLines,
  recordToJson,
} from "../../../../src/cli/records/record-json.ts";
import { partsOf } from "../../../../src/core/base/json-spans.ts";

const SEEDED = { seed: 1, numRuns: 200 };
const bytes = (value: unknown) => (value === null ? null : Buffer.from(value as string));
const payload = fc.option(
  fc.oneof(fc.uint8Array(), fc.string({ unit: "binary" }), fc.json()).map(bytes),
);
const stored = fc.record({
  key: payload,
  value: payload,
  headers: fc.array(fc.record({ key: fc.string(), value: payload }), { maxLength: 3 }),
});

test("the parts of a list are its elements as they were written", async () => {
  const texts = fc.array(fc.jsonValue().map((value) => JSON.stringify(value, null, 1)));
  const property = fc.property(texts, (each) => {
    expect(partsOf(` [ ${each.join(" ,\n")} ]`)).toEqual(each);
  });
  await fc.assert(property, SEEDED);
});

test("a page, a line of kcat and an ISO time are read, and a decoded record is refused", () => {
  const read = (text) => [...recordsOfJson(text, 2)].filter(Boolean);
  const kcat = '{"tstype":"create","ts":5,"broker":1,"headers":["h","x"],"key":"k","payload":"v"}';
  const dated = '{"value":1,"timestamp":"1970-01-01T00:00:01Z"}';
  expect(read(`{"records":[${kcat},${dated}],"cursor":"c"}`)).toMatchObject([
    { key: "k", value: "v", timestamp: 5, headers: [{ key: "h", value: "x" }] },
    { value: "1", timestamp: 1_000 },
  ]);
  expect(() => read(`{"records":[${[dated, dated, dated]}]}`)).toThrow("more than 2 records");
  expect(() => read('{"value":{"a":1},"valueSchema":1}')).toThrow("give valueSubject");
});

test("a record that was read, or that the command printed, is written with the same bytes", async () => {
  const property = fc.property(stored, (data) => {
    const record = { topic: "t", partition: 1, offset: 2, timestamp: 3, ...data };
    const printed = (["auto", "text", "base64"] as const).map((each) =>
      [...recordsJson([record], each)].join(""),
    );
    for (const text of [...printed, JSON.stringify(recordToJson(record))]) {
      const [sent] = [...recordsOfJson(text, 1)].filter(Boolean);
      expect({
        key: bytes(sent?.key),
        value: bytes(sent?.value),
        headers: sent?.headers?.map(({ key, value }) => ({ key, value: bytes(value) })),
      }).toEqual(data);
      const [line = Buffer.alloc(0)] = recordLines(Buffer.from(text));
      expect(recordFromJson(line)).toMatchObject(data);
      const options = { firstLine: 1, keepPartitions: true };
      const [resent] = [...recordsOfDump(text, 1, options)].filter(Boolean);
      expect([bytes(resent?.key), bytes(resent?.value)]).toEqual([data.key, data.value]);
    }
  });
  await fc.assert(property, SEEDED);
});

test("an element of a list gives the record that it gives alone, with any number of members", () => {
  for (const count of [0, 14, 15, 16, 200]) {
    const line = `{${'"key":"a",'.repeat(count)} "key" : [1], "value":{"n": 1.0} }`;
    const record = { key: "[1]", value: '{"n": 1.0}' };
    expect([...recordsOfJson(`[${line}, ${line}]`, 2)]).toMatchObject([record, record]);
    expect([...recordsOfLines(line, 1)]).toMatchObject([record]);
  }
});

test("an embedded value with line breaks stays in one line", () => {
  const record = { topic: "t", partition: 0, offset: 0, timestamp: 0, key: null, headers: [] };
  const text = [...recordsJson([{ ...record, value: bytes('{\r\n"n": 1}') }], "auto")].join("");
  expect(text).toContain('"value":{  "n": 1},');
});

test.each([
  ['{"value":1,"\\u0076alue":12345678901234567890.0}', "12345678901234567890.0"],
  ['{"value":"a\\\\","valueEncoding":"json"}', '"a\\\\"'],
  ['{"value":{"base64":"AA=="}}', '{"base64":"AA=="}'],
  ['{"value":{"__proto__":1}}', '{"__proto__":1}'],
  ['{"value":false}', "false"],
  ['{"value": [ 1, {"a": 2.0} ] ,"key":"k"}', '[ 1, {"a": 2.0} ]'],
  ['{"value":{"a":1},"value":{"b":2}}', '{"b":2}'],
  ['{"topic":"t","offset":0,"value":{"\\u0062ase64":"AA=="}}', Buffer.from([0])],
])("the value of %s is %s", (line, value) => {
  expect([...recordsOfLines(line, 1)]).toMatchObject([{ value }]);
});

test.each([
  ['{"n":1}', "value is missing; expected a value, or null for a tombstone"],
  ['[{"value":1},{"value":1,"partion":0}]', "[1].partion is not known; expected key, value,"],
  ['{"value":1,"__proto__":{"key":"k"}}', "__proto__ is not known"],
  ['{"value":1,"partition":-1}', "partition is -1; expected"],
  ['{"value":"a!","valueEncoding":"base64"}', 'value is "a!"; expected standard base64'],
  ['{"value":1,"valueEncoding":"text"}', "value is 1; expected a string for text"],
  ['{"value":[1],"valueEncoding":"text"}', "value is a list; expected a string for text"],
  ['{"value":{"a":1},"key":{"a":}}', "body is not valid JSON"],
  ['{"value":"\\ud800"}', "unpaired surrogates"],
  ['{"value":1,"headers":{"a":1}}', "headers"],
  ['{"value":1,"headers":{"__proto__":1}}', "headers"],
  ['"text"', 'body is "text"; expected object'],
  ["", "body is not valid JSON"],
])("refuses %s", (body, message) => {
  expect(() => [...recordsOfJson(body, 5)]).toThrow(message);
});

const LINES = ['{"value":"é"}', '{"value":"😀"}'];
const utf16 = () => Buffer.from(`\ufeff${LINES.join("\r\n")}`, "utf16le");

test.each([
  ["CRLF and blank lines", Buffer.from(`\r\n${LINES.join("\r\n \r\n")}\r\n`)],
  ["CR", Buffer.from(LINES.join("\r"))],
  ["a byte order mark on each line", Buffer.from(LINES.map((each) => `\ufeff${each}\n`).join(""))],
  ["UTF-16LE", utf16()],
  ["UTF-16BE", utf16().swap16()],
])("NDJSON may be saved with %s", (_name, saved) => {
  expect([...recordsOfLines(textOf(saved), 2)].map((each) => each?.value)).toEqual(["é", "😀"]);
});

test("a body in another encoding or media type is refused with the remedy", () => {
  expect(() => textOf(Buffer.from(LINES[0] ?? "", "latin1"))).toThrow("save it as UTF-8");
  expect(() => textOf(utf16().subarray(0, -1))).toThrow("not valid UTF-16");
  expect(() => [...recordsOfJson(LINES.join("\n"), 2)]).toThrow("application/x-ndjson");
});
