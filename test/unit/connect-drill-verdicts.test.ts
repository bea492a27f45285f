/** The judge of the connectors' drill finds what is planted. */
import { hash } from "node:crypto";
import { describe, expect, it } from "vitest";
import {
  differencesFromDebezium,
  wrongBodies,
  wrongChanges,
} from "../../tools/connect/verdicts.ts";

const recordsOf = (values: readonly (object | null)[]) =>
  values.map((value) => ({ key: "1", value: value && JSON.stringify(value) }));
const versions = (...revs: (number | null)[]) =>
  recordsOf(revs.map((rev) => (rev === null ? null : { rev })));

describe("a topic against the database's changes", () => {
  const changes = [1, 2, 3, null, 4].map((rev, at) => ({ key: "1", rev, isRequired: at >= 2 }));

  it("accepts any start before the first required change", () => {
    expect(wrongChanges(changes, versions(1, 2, 3, null, 4))).toEqual([]);
    expect(wrongChanges(changes, versions(3, null, 4))).toEqual([]);
  });

  it.each([
    ["a duplicate", versions(2, 3, 3, null, 4)],
    ["a second tombstone", versions(3, null, null, 4)],
    ["a gap", versions(1, 3, null, 4)],
    ["a missing tombstone", versions(2, 3, 4)],
    ["a late start", versions(null, 4)],
    ["an early end", versions(2, 3, null)],
    ["another order", versions(3, 2, null, 4)],
    ["no record", []],
    ["an unknown key", [...versions(3, null, 4), { key: "2", value: null }]],
  ])("finds %s", (_, records) => {
    expect(wrongChanges(changes, records)).toHaveLength(1);
    expect(wrongChanges(changes, records, true)).toHaveLength(1);
  });

  it("needs a row that has never changed", () => {
    expect(wrongChanges([{ key: "1", rev: 1, isRequired: false }], [])).toHaveLength(1);
  });

  it("accepts a version in another form only where columns change", () => {
    const records = recordsOf([{ rev: 3 }, null, { rev: 4 }, { rev: 4, tier: 7 }]);
    expect(wrongChanges(changes, records, true)).toEqual([]);
    expect(wrongChanges(changes, records)).toHaveLength(1);
  });

  it("finds a lost large value", () => {
    const digest = hash("md5", "text");
    const records = recordsOf(["text", null].map((body) => ({ body, digest, rev: 1 })));
    expect(wrongBodies(records)).toHaveLength(1);
  });
});

describe("a topic against Debezium's", () => {
  const create = { op: "c", before: null, after: { id: 1, price: "1.50" } };

  it("finds a missing tombstone, and another encoding", () => {
    const theirs = recordsOf([create, null]);
    expect(differencesFromDebezium(theirs, theirs)).toEqual([]);
    expect(differencesFromDebezium(recordsOf([create]), theirs)).toHaveLength(1);
    const ours = recordsOf([{ ...create, after: { id: 1, price: 1.5 } }, null]);
    expect(differencesFromDebezium(ours, theirs)).toEqual([
      'after.price of key 1 is 1.5, and Debezium has "1.50"',
    ]);
  });

  it("judges a row's columns by those that the table had", () => {
    const change = (then: string, more = {}) =>
      recordsOf([{ op: "u", after: { columns_then: then, ...more } }]);
    const [before, after] = ["columns_then", "columns_then,tier"];
    expect(differencesFromDebezium(change(before), change(before, { tier: 7 }))).toEqual([]);
    expect(differencesFromDebezium(change(after), change(after))).toEqual([
      `key 1 has the columns ${before}; expected ${after}`,
    ]);
  });

  it("judges the old row's columns by those that the table had at the change", () => {
    const after = { columns_then: "columns_then,tier", tier: 7 };
    const update = (before: object) => recordsOf([{ op: "u", before, after }]);
    const whole = update({ columns_then: "columns_then", tier: 7 });
    expect(differencesFromDebezium(whole, whole)).toEqual([]);
    expect(differencesFromDebezium(update({ columns_then: "columns_then" }), whole)).toHaveLength(
      2,
    );
  });

  it("finds a lost digit", () => {
    const [ours, theirs] = [6, 7].map((digit) => [
      { key: "1", value: `{"op":"c","after":{"big":922337203685477580${digit}}}` },
    ]);
    expect(differencesFromDebezium(ours!, theirs!)).toHaveLength(1);
  });
});
