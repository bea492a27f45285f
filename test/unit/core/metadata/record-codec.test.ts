import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/core/base/assert.ts";
import { text, utf8 } from "../../../../src/core/base/bytes.ts";
import {
  checkRecordLevels,
  decodeRecords,
  encodeInEntries,
  encodeRecords,
  storableAt,
} from "../../../../src/core/metadata/record-codec.ts";
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";

const topic = (name: string): MetadataRecord => ({ type: "topic", topicId: `id-${name}`, name });
const config = (name: string): MetadataRecord => ({
  type: "config",
  resource: "topic",
  name,
  key: "retention.ms",
  value: "ä".repeat(100),
});

describe("metadata records as bytes", () => {
  it("are an envelope of type and version, fields in one order", () => {
    const shuffled = { name: "t", type: "topic", topicId: "id" } as const;
    expect(text(encodeRecords([shuffled]))).toBe('[["topic",1,{"topicId":"id","name":"t"}]]');
    expect(decodeRecords(encodeRecords([shuffled, config("t")]))).toEqual([shuffled, config("t")]);
  });

  it.each([
    ['[["shard",1,{}]]', "unknown metadata record shard"],
    ['[["constructor",1,{}]]', "unknown metadata record constructor"],
    ['[["topic",2,{"topicId":"a","name":"b"}]]', "version 2"],
    ['[["topic",1,{"topicId":"a"}]]', "without name"],
    ['[["topic",1,{"topicId":"a","name":"b","x":1}]]', "unknown field x"],
    ['{"topic":1}', "not a list"],
    ["[[", "not JSON"],
  ])("that this code does not understand are fatal: %s", (json, message) => {
    expect(() => decodeRecords(utf8(json))).toThrow(AssertionError);
    expect(() => decodeRecords(utf8(json))).toThrow(message);
  });

  it("are cut into entries below the limit, a topic never from what belongs to it", () => {
    const records = ["a", "b", "c"].flatMap((name) => [topic(name), config(name)]);
    const entries = encodeInEntries(records, 800);
    expect(entries.map((entry) => decodeRecords(entry).map(({ type }) => type))).toEqual([
      ["topic", "config"],
      ["topic", "config"],
      ["topic", "config"],
    ]);
    expect(encodeInEntries(records, 100_000)).toHaveLength(1);
    expect(encodeInEntries([], 100)).toEqual([]);
  });
});

describe("a field that is newer than its record", () => {
  const old = { type: "counters", lastBrokerEpoch: 1, uncleanElectionsCount: 2 } as const;
  const record = { lastCreatedMs: 5, ...old };

  it("is written last", () => {
    expect(text(encodeRecords([record]))).toContain('"uncleanElectionsCount":2,"lastCreatedMs":5}');
    expect(decodeRecords(encodeRecords([record]))).toEqual([record]);
  });

  it("is refused below its level", () => {
    expect(() => checkRecordLevels([record], 13)).toThrow("time needs metadata.version 14");
    expect(() => checkRecordLevels([record], 14)).not.toThrow();
    expect(() => checkRecordLevels([old], 13)).not.toThrow();
  });

  it("can be left out below its level", () => {
    expect([storableAt(13, record), storableAt(14, record)]).toEqual([old, record]);
  });
});
