/** Resource files as people write them, and the messages about their mistakes. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Ajv } from "ajv";
import { afterAll, expect, it } from "vitest";
import { parse } from "yaml";
import { jsonSchema } from "../../../src/resources/files/format.ts";
import { parseResources, readResources } from "../../../src/resources/files/resources.ts";
import { textOf } from "../../tidy/source-files.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-resources-"));
afterAll(() => rmSync(directory, { recursive: true }));
const read = (text: string) => parseResources([{ name: "f", text, directory }]);
const withSetting = (line: string) => `topics:\n  - name: a\n    configs:\n      ${line}\n`;

it.each([
  ["retention.ms", "7d", "604800000"],
  ["retention.ms", "1h 30m", "5400000"],
  ["retention.ms", '"86_400_000"', "86400000"],
  ["retention.ms", "6.048e+08", "604800000"],
  ["retention.ms", "-1", "-1"],
  ["retention.ms", "9223372036854775807", "9223372036854775807"],
  ["retention.bytes", "1.5 GiB", "1610612736"],
  ["cleanup.policy", "[delete, compact]", "compact,delete"],
  ["backup.enable", "No", "false"],
  ["min.cleanable.dirty.ratio", ".50", "0.5"],
])("reads %s: %s", (key, written, value) => {
  expect(read(withSetting(`${key}: ${written}`)).topics[0]?.configs).toEqual({ [key]: value });
});

it.each([
  [withSetting("retention.ms: 6M"), 'f:4: retention.ms is "6M"; expected milliseconds'],
  [withSetting("retention.ms: 60.000"), "f:4: retention.ms is"],
  [withSetting("cleanup.policy:"), "f:4: cleanup.policy is empty"],
  [withSetting("retension.ms: 1"), 'f:4: "retension.ms" is not known; did you mean retention.ms?'],
  [withSetting("segment.bytes: 1"), "f:4: segment.bytes is"],
  ["topics: []\n---\ntopics:\n  - partitions: 1", "f:4: name is missing"],
  ["topics:\n  - name: a\n  - name: a", "f:3: topic a: f:2 lists the same"],
  ["topics: []\ntopics: []", "f:2: invalid YAML"],
  ["topics:\n  - *other", "f:2: invalid YAML"],
  ["topics:\n  - name: !env A", "f:2: invalid YAML"],
  ["acls:\n  - principal: User:a", "f:2: rules is missing"],
  [
    "acls:\n  - principal: User:a\n    rules:\n      - { operation: read, resourceType: topic }",
    "f:4: resourceName is missing",
  ],
  ["quotas:\n  - user:\n    producer_byte_rate: 1", "f:2: user is empty"],
  ["limits:\n  - prefix: a*", "f:2: prefix is"],
  ["subjects:\n  - name: a\n    schemaFile: none.avsc", "f:3: subject a:"],
  ["subjects: [{ name: a, schema: x, references: [{ name: a, subject: a }] }]", "leads back"],
  ["topics:\n  - name:\u00a0a", "f:2: this line has a no-break space"],
  ["```yaml\ntopics: []\n```", "f:1: this line is a Markdown fence"],
  ['{\n  // ours\n  "topics": []\n}', "f:2: // does not start a comment"],
  ["# nothing", "f:1: the file is empty"],
])("names the mistake in %j", (text, message) => {
  expect(() => read(text)).toThrow(message);
});

it.each(["utf8", "utf16le"] as const)(
  "reads %s with a BOM, CRLF and several documents",
  async (encoding) => {
    const text =
      '\ufeff---\r\ntopics:\r\n  - name: 007\r\nusers:\r\n---\r\n{\r\n\t"topics": [{"name": "b", "partitions": "2"}]}\r\n---\r\n';
    writeFileSync(join(directory, "a.yml"), text, encoding);
    const { topics } = await readResources([directory]);
    expect(topics).toMatchObject([{ name: "007" }, { name: "b", partitions: 2 }]);
  },
);

it("lets many topics share an anchor", () => {
  const topics = Array.from({ length: 150 }, (_, n) => `  - { <<: *big, name: t${n} }`);
  expect(
    read(`x-big: &big { partitions: 9 }\ntopics:\n${topics.join("\n")}`).topics[149]?.partitions,
  ).toBe(9);
});

it("accepts the manual's file, and so does the JSON Schema", () => {
  const text = /```yaml\n(.*?)```/s.exec(textOf("docs/resource-files.md"))?.[1] ?? "";
  mkdirSync(join(directory, "schemas"));
  writeFileSync(join(directory, "schemas", "order.avsc"), '"Money"');
  expect(read(text).acls[0]?.acls).toHaveLength(5);
  const validate = new Ajv({ allowUnionTypes: true }).compile(jsonSchema());
  expect(validate(parse(text)), JSON.stringify(validate.errors)).toBe(true);
  for (const wrong of [withSetting("retension.ms: 1"), "topics: [{}]", "topic: []"]) {
    expect(validate(parse(wrong)), wrong).toBe(false);
  }
});
