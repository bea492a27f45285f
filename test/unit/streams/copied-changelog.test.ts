import { expect, test } from "vitest";
import type { Clients } from "../../../src/streams/runtime/clients.ts";
import { isBehindMirror, isCopiedNote } from "../../../src/streams/runtime/core/continuity.ts";
import { LedgerEntries, ledgerRows } from "../../../src/streams/runtime/core/ledger-entries.ts";
import { inspectChangelog } from "../../../src/streams/runtime/state/changelog-check.ts";

const commit = { topic: "in", partition: 0, offset: 9, metadata: "streams/1 sums:old:4" };
const older = { ...commit, offset: 5, metadata: "streams/1 sums:old:2 : :5" };
const entries = new LedgerEntries().with([
  ledgerRows.commit(commit, { ...commit, ledgerId: "source", topicId: "", fedIds: [] }),
]);
const on = (ledgerId: string) => ({
  applicationId: "app",
  entries,
  ids: new Map([["app-streams.ledger", ledgerId]]),
});

test("a mirrored changelog may be compacted to nothing, but not short", async () => {
  const note = { store: "sums", topicId: "old", end: 4 };
  const problemOf = async (ledgerId: string, offset: number) => {
    const feed = { add: () => ({ position: offset }), remove: () => undefined };
    const clients = {
      feed,
      logStart: () => 0,
      highWatermarks: () => [{ offset }],
    } as unknown as Clients;
    const changelog = {
      topic: { name: "c", id: "new" },
      partition: 0,
      notes: [note],
      isCopied: isCopiedNote(on(ledgerId), note),
    };
    return (await inspectChangelog(clients, changelog, new AbortController().signal)).problem;
  };
  expect(await problemOf("mirror", 4)).toBeUndefined();
  expect(await problemOf("mirror", 3)).toContain("has committed state");
  expect(await problemOf("source", 4)).toContain("deleted and recreated");
});

test("an operator's rewind or deletion on a promoted mirror is not taken for a failover", () => {
  expect(isBehindMirror(on("mirror"), older)).toBe(true);
  expect(isBehindMirror(on("source"), older)).toBe(false);
  for (const offset of [5, -1])
    expect(isBehindMirror(on("mirror"), { ...commit, offset, metadata: "" })).toBe(false);
});

test.each([
  ["a failover", new Map([["in", true]]), [true, true]],
  ["a promotion", new Map([["in", false]]), [false, false]],
  ["a restore", new Map<string, boolean>(), [true, false]],
  ["an unknown move", undefined, [true, true]],
])("whether %s explains an older and a missing offset", (_title, failovers, expected) => {
  const history = { ...on("copy"), committedTopics: new Set(["in"]), failovers };
  expect([5, -1].map((offset) => isBehindMirror(history, { ...older, offset }))).toEqual(expected);
  expect(isBehindMirror(history, { ...older, offset: 4 })).toBe(false);
});

test("notes of 0.3.0 show a rewind if they are those of the last commit", () => {
  expect(isBehindMirror(on("copy"), { ...commit, offset: 5 })).toBe(false);
  expect(isBehindMirror(on("copy"), { ...older, metadata: "streams/1 sums:old:2" })).toBe(true);
});
