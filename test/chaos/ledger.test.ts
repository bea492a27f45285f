import { expect, test } from "vitest";
import { Ledger } from "../../tools/chaos/ledger.ts";

/** Each entry is `[transfer, account, amount]`, of one teller with two accounts. */
function read(...entries: (readonly [number, number, number])[]) {
  const complaints: string[] = [];
  const ledger = new Ledger(2, (detail) => complaints.push(detail));
  for (const [transfer, account, amount] of entries) {
    ledger.add({ teller: "t", transfer, account, amount });
  }
  return { complaints, ledger };
}

test("a reader that is ahead in one account sees no change of the sum", () => {
  const { complaints, ledger } = read([0, 0, -5], [1, 0, 7], [2, 0, -1], [0, 1, 5], [1, 1, -7]);
  expect([complaints, ledger.audited]).toEqual([[], 2]);
});

test("a debit without its credit is reported once every account has a later transfer", () => {
  expect(read([0, 0, -5], [1, 0, 7]).complaints).toEqual([]);
  expect(read([0, 0, -5], [1, 0, 7], [1, 1, -7]).complaints).toEqual([
    "transfer 0 of t changed the sum by -5",
  ]);
});

test("an incomplete last transfer is reported at the end", () => {
  const { complaints, ledger } = read([0, 0, -5], [0, 1, 5], [1, 1, -3]);
  ledger.close();
  expect(complaints).toEqual(["transfer 1 of t changed the sum by -3"]);
});

test("a repeated entry is reported", () => {
  expect(read([0, 0, -5], [0, 1, 5], [0, 1, 5]).complaints).toEqual([
    "account 1 of t has transfer 0 after 0",
  ]);
});
