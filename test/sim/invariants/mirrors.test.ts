import { expect, test } from "vitest";
import { PartitionLedger, type Violation, type Write } from "../../../tools/sim/mirrors/ledger.ts";

/** Write N has the content "N", and was acknowledged at offset N at N ms. */
function ledgerOf(writes: readonly Partial<Write>[], isCompacted = false): PartitionLedger {
  const ledger = new PartitionLedger({ topic: "t", partition: 0 }, isCompacted);
  for (const [at, write] of writes.entries()) {
    const record = { id: `${at}`, content: `${at}`, key: "k", isTombstone: false };
    ledger.writes.push({
      ...record,
      acknowledged: { offset: at, atMs: at },
      outcome: "committed",
      ...write,
    });
  }
  return ledger;
}

const ids = (violations: Iterable<Violation>) =>
  [...violations].map(([name]) => name.slice(0, 2)).join();

/** `log` has a character for each offset, and "-" where nothing is read. */
function check(ledger: PartitionLedger, log: string, startOffset = 0, position = 0): string {
  const read = new Map([...[...log].entries()].filter(([, content]) => content !== "-"));
  return ids(ledger.check({ read, startOffset, positions: new Map([["g", position]]) }));
}

test("M1 finds a missing record, a moved one, and a start that nobody asked for", () => {
  const ledger = ledgerOf([{}, {}]);
  expect(["01", "-1", "0-1"].map((log) => check(ledger, log))).toEqual(["", "M1", "M1"]);
  expect(check(ledger, "-1", 1)).toBe("M1");
  ledger.deletedBelow = 1;
  expect(check(ledger, "-1", 1)).toBe("");
});

test("M1 allows compaction, but not a deleted key that stays", () => {
  const ledger = ledgerOf([{}, { isTombstone: true }], true);
  expect(["-1", "--", "0-"].map((log) => check(ledger, log))).toEqual(["", "", "M1"]);
  expect(check(ledgerOf([{}, { outcome: "aborted" }], true), "--")).toBe("M1");
});

test("M2 finds aborted, repeated and changed records", () => {
  const ledger = ledgerOf([{ outcome: "unknown" }, { outcome: "aborted" }]);
  expect(["0", "-", "01", "00", "x"].map((log) => check(ledger, log))).toEqual([
    "",
    "",
    "M2",
    "M2",
    "M2",
  ]);
});

test("a failover may lose recent writes, and abort a producer's last copied transaction", () => {
  expect(ids(ledgerOf([{}, {}]).failOver(1, 2))).toBe("M3");
  const ledger = ledgerOf([0, 1, 2].map((index) => ({ transaction: { producer: "p", index } })));
  expect(ids(ledger.failOver(2, 2))).toBe("");
  expect(["01", "0", "-1", "012"].map((log) => check(ledger, log))).toEqual(["", "", "M1", "M2"]);
});

test("M4 allows an earlier position only after a failover", () => {
  const ledger = ledgerOf([]);
  for (const offset of [1, 5]) ledger.beginCommit("g", offset).isAcknowledged = true;
  expect([1, 5].map((position) => check(ledger, "", 0, position))).toEqual(["M4", ""]);
  ledger.failOver(3, 0);
  expect([1, 3, 5].map((position) => check(ledger, "", 0, position))).toEqual(["", "", "M4"]);
});
