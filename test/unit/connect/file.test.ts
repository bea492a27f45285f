import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { readConnectors } from "../../../src/connect/file.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-connect-file-"));
afterAll(() => rmSync(directory, { recursive: true }));

function read(content: string | Buffer, only: string[] = []) {
  writeFileSync(join(directory, "c.yaml"), content);
  return readConnectors(join(directory, "c.yaml"), only).map(({ name }) => name);
}

const source = (fields: string) => `fromPostgres:\n  - { name: shop, ${fields} }\n`;
const URL = 'url: "postgresql://app@db/shop"';

it("reads a file as editors save it", () => {
  const text = source(`${URL}, tables: [orders]`);
  for (const saved of [
    text,
    `\ufeff${text.replaceAll("\n", "\r\n")}`,
    Buffer.from(`\ufeff${text}`, "utf16le"),
  ])
    expect(read(saved)).toEqual(["shop"]);
});

it("needs no secret of a connector that is left out", () => {
  expect(
    read(`${source("urlEnv: UNSET_URL, tables: [a]")}  - { name: other, ${URL}, outbox: o }`, [
      "other",
    ]),
  ).toEqual(["other"]);
});

it.each([
  [`${URL}, tabels: [a]`, /c.yaml:2: "tabels" is not known; did you mean tables/],
  [URL, /give tables, an outbox, or both/],
  ["tables: [a]", /give one of url and urlEnv/],
  ["urlEnv: UNSET_URL, tables: [a]", /is not set/],
  [`${URL}, passwordFile: missing, tables: [a]`, /passwordFile cannot be read/],
  [`${URL}, tables: [a, public.a]`, /the table "public"."a" is given twice/],
  [`${URL}, tables: [a.b.c]`, /expected TABLE or SCHEMA.TABLE/],
  [`${URL}, tables: [größe]`, /give the table "public"."größe" a topic/],
  [`${URL}, tables: [a], format: avro`, /one of row, debezium/],
])("refuses %s", (fields, message) => {
  expect(() => read(source(fields))).toThrow(message);
});

it.each([
  'url: "postgresql://app:hunter2@db/shop"',
  'url: "postgresql://db/shop?password=hunter2"',
  'url: "host=db password=hunter2"',
  'urlEnv: "postgresql://app:hunter2@db/shop"',
  `${URL}, passwordEnv: hunter2`,
  `${URL}, password: hunter2`,
])("refuses %s without showing the password", (fields) => {
  expect(() => read(source(`${fields}, tables: [a]`))).toThrow(/^(?![\s\S]*hunter2).*c.yaml:2/);
});
