import { expect, it } from "vitest";
import { withStoreNote } from "../../../src/streams/runtime/core/commit-notes.ts";
import { LedgerEntries, ledgerRows } from "../../../src/streams/runtime/core/ledger-entries.ts";

const STORED = [
  ["topic app-n-changelog", '{"ledgerId":"L","topicId":"T"}'],
  [
    "input in 2",
    '{"offset":7,"metadata":"streams/1 n:T:3","fedIds":["T"],"ledgerId":"L","topicId":"I"}',
  ],
  ["intermediate", '["through"]'],
  ["gap app-n-changelog in 2", "5"],
  ["reset", "true"],
] as const;

it("reads the ledger's stored format", () => {
  const entries = new LedgerEntries();
  for (const [key, value] of STORED) entries.apply([key, JSON.parse(value)]);
  const input = { topic: "in", partition: 2 };
  expect([entries.topics, entries.inputs, entries.isResetting]).toEqual([
    ["app-n-changelog"],
    [input],
    true,
  ]);
  const rows = [
    ledgerRows.topic("app-n-changelog", { ledgerId: "L", topicId: "T" }),
    ledgerRows.commit(input, {
      offset: 7,
      metadata: "streams/1 n:T:3",
      fedIds: ["T"],
      ledgerId: "L",
      topicId: "I",
    }),
    ledgerRows.intermediate(["through"]),
    ledgerRows.gap("app-n-changelog", input, 5),
    ledgerRows.reset(true),
  ];
  expect(rows.filter((row) => !entries.includes(row))).toEqual([]);
});

it("replaces one store's note, and no other word", () => {
  const note = { store: "n", topicId: "U", end: 1 };
  expect(withStoreNote("streams/1 n:T:3 n2:V:4 :5", note)).toBe("streams/1 n:U:1 n2:V:4 :5");
});
