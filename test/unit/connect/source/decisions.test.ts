import { describe, expect, it } from "vitest";
import { judgeFacts } from "../../../../src/connect/source/core/facts.ts";
import { parseLsn, printLsn } from "../../../../src/connect/source/core/pgoutput.ts";
import {
  OTHER_HISTORY,
  Repeats,
  whyNotContinue,
} from "../../../../src/connect/source/core/position.ts";
import { toJsonOf } from "../../../../src/connect/source/values.ts";

const slot = {
  confirmedLsn: 100,
  isActive: false,
  isLost: false,
  isOfDatabase: true,
  heldBytes: 0,
};
const server = { system: "7", walLsn: 500, slot };
const position = { system: "7", lsn: 200, last: { lsn: 150, timeUs: 9 } };
const begin = (lsn: number, timeUs = 9) => ({ kind: "begin", lsn, timeUs, xid: 1 }) as const;

describe("a slot", () => {
  it("continues if it is not ahead of the position, or is still being created", () => {
    expect(whyNotContinue(position, server)).toBeUndefined();
    expect(whyNotContinue({ ...position, lsn: 100 }, server)).toBeUndefined();
    expect(whyNotContinue(undefined, { ...server, slot: undefined })).toBeUndefined();
    for (const each of [slot, undefined])
      expect(
        whyNotContinue({ system: "7", lsn: null, last: null }, { ...server, slot: each }),
      ).toBeUndefined();
  });

  it.each([
    [{ slot: undefined }, "is gone"],
    [{ slot: { ...slot, isLost: true } }, "invalidated"],
    [{ slot: { ...slot, isOfDatabase: false } }, "another database"],
    [{ slot: { ...slot, confirmedLsn: 201 } }, "is at 0/C9"],
    [{ system: "8" }, "system identifier"],
    [{ walLsn: 199 }, OTHER_HISTORY],
  ])("is refused with %j", (change, reason) => {
    expect(whyNotContinue(position, { ...server, ...change })).toContain(reason);
  });

  it("has LSNs beyond 32 bits", () => {
    expect(printLsn(parseLsn("1FFFFF/FFFFFFFF") - 1)).toBe("1FFFFF/FFFFFFFE");
  });
});

describe("repeated transactions", () => {
  it("are skipped up to the last one, and only its written changes if it was split", () => {
    const repeats = new Repeats(position, 100);
    expect([120, 150, 160].map((lsn) => repeats.writtenCount(begin(lsn)))).toEqual([
      Infinity,
      Infinity,
      0,
    ]);
    const split = new Repeats(
      { ...position, lsn: 150, last: { ...position.last, changesCount: 4 } },
      150,
    );
    expect(split.writtenCount(begin(150))).toBe(4);
    expect(new Repeats(position, 151).writtenCount(begin(160))).toBe(0);
  });

  it("must end with the last one", () => {
    const repeats = new Repeats(position, 100);
    expect([repeats.writtenCount(begin(150, 10)), repeats.writtenCount(begin(151))]).toEqual([
      undefined,
      undefined,
    ]);
    expect([repeats.allows(150), repeats.allows(151)]).toEqual([true, false]);
  });
});

it("compares a table again if a fact goes, or a harmful one comes", () => {
  const stored = {
    oid: 1,
    name: "t",
    keyForm: "id integer",
    partitionsCount: 1,
    key: ["id"],
    facts: ["a"],
  };
  const judge = (facts: Record<string, boolean>) =>
    judgeFacts(
      stored,
      new Map(Object.entries(facts).map(([fact, isHarmless]) => [fact, { isHarmless }])),
    );
  expect(
    [{ a: false }, { a: false, b: true }, { a: true, b: false }, { b: true }].map(judge),
  ).toEqual(["same", "grown", "stale", "stale"]);
});

it.each([
  ["date", "0001-01-01 BC", "-719528"],
  ["date", "5874897-12-31", "2145042905"],
  ["time", "24:00:00", "86400000000"],
  ["time(3)", "00:00:01.25", "1250"],
  ["timestamp", "2300-01-01 00:00:00.000001", "10413792000000001"],
  ["timestamptz", "2027-01-02 03:04:05.5+00", '"2027-01-02T03:04:05.500000Z"'],
])("gives Debezium's form of the %s %s", (type, text, json) => {
  expect(toJsonOf(type, "debezium")(text)).toBe(json);
});
