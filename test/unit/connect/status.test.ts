import { afterEach, expect, it, vi } from "vitest";
import { logProgress } from "../../../src/connect/progress-log.ts";
import { newProgress } from "../../../src/connect/runner.ts";
import {
  deriveStatus,
  type Entry,
  type Report,
  SILENT_MS,
} from "../../../src/connect/status/core/status.ts";
import { connectorNames } from "../../../src/connect/status/read.ts";
import { decodeReport, encodeReport } from "../../../src/connect/status/report.ts";

const NOW_MS = 1_000_000;

function report(instanceId: string, changes: Partial<Report> = {}): Report {
  return {
    ...newProgress(),
    type: "toPostgres",
    state: "running",
    instanceId,
    host: "h",
    ...changes,
  };
}

const entry = (ageMs: number, ...given: Parameters<typeof report>): Entry => ({
  atMs: NOW_MS - ageMs,
  report: report(...given),
});
const statusOf = (...entries: Entry[]) => deriveStatus("c", entries, NOW_MS);

afterEach(() => {
  vi.useRealTimers();
});

it("sums the last reports of the copies that run", () => {
  const status = statusOf(
    entry(SILENT_MS + 1, "killed", { lagRecords: 1_000 }),
    entry(9_000, "a", { lagRecords: 100, recordsCount: 1 }),
    entry(8_000, "left", { lagRecords: 1_000 }),
    entry(7_000, "left", { state: "stopped" }),
    entry(3_000, "idle", { state: "standby" }),
    entry(2_000, "a", { lagRecords: 3, recordsCount: 10 }),
    entry(1_000, "b", { lagRecords: 4, recordsCount: 20 }),
  );
  expect(status).toMatchObject({ state: "running", ageMs: 1_000, lagRecords: 7, recordsCount: 30 });
  expect(status).toMatchObject({ lagMs: null, slotBytes: null, error: null });
  expect(status.copies?.map(({ instanceId }) => instanceId)).toEqual(["a", "b", "idle"]);
});

it("shows a copy's error, and no sum of which its part is unknown", () => {
  expect(
    statusOf(entry(2, "a", { state: "retrying", error: "down" }), entry(1, "b", { lagRecords: 4 })),
  ).toMatchObject({ state: "retrying", error: "down", lagRecords: null });
  expect(statusOf(entry(1, "a", { state: "standby" }))).toMatchObject({
    state: "standby",
    lagRecords: null,
  });
});

it("takes a source's figures from the copy that works", () => {
  const snapshot = { table: "public.t", rows: 5, estimatedRows: null };
  expect(
    statusOf(
      entry(2, "a", { state: "snapshot", snapshot, lagMs: 0, slotBytes: 9 }),
      entry(1, "b", { state: "starting" }),
    ),
  ).toMatchObject({ state: "snapshot", snapshot, lagMs: 0, slotBytes: 9 });
});

it("keeps the last error of a connector that has stopped or is silent, but not its lag", () => {
  const last = { error: "lost", slotBytes: 9, lagMs: 1 };
  const expected = { ...last, state: "not-running", lagMs: null, copies: [] };
  expect(statusOf(entry(9, "a"), entry(5, "a", { ...last, state: "stopped" }))).toMatchObject({
    ...expected,
    ageMs: 5,
    warnings: [],
  });
  expect(statusOf(entry(60_000, "a", { ...last, state: "retrying" }))).toMatchObject({
    ...expected,
    ageMs: 60_000,
    warnings: [expect.stringContaining("without a stop")],
  });
});

it("does not call a connector stopped if it cannot read its last report", () => {
  const unreadable = { atMs: NOW_MS, report: undefined };
  const unknown = { state: "unknown", recordsCount: null, copies: null };
  expect(statusOf()).toMatchObject(unknown);
  expect(statusOf(entry(60_000, "a", { state: "stopped" }), unreadable)).toMatchObject(unknown);
  expect(statusOf(entry(5, "a"), unreadable)).toMatchObject({ state: "running", ageMs: 5 });
});

it("reads its own reports, however long their texts were, and nothing else", () => {
  const decoded = (text: string) => decodeReport(Buffer.from(text));
  const long = report("a", {
    error: "e".repeat(9_000),
    warnings: Array(50).fill("w".repeat(9_000)),
  });
  expect(decoded(encodeReport(long))?.error).toMatch(/^e{1999}…$/);
  const valid = JSON.parse(encodeReport(report("a")));
  expect(decoded(JSON.stringify({ ...valid, later: 1 }))).toMatchObject(report("a"));
  for (const change of [
    { version: 2 },
    { state: "x" },
    { lagMs: -1 },
    { recordsCount: "1" },
    { host: {} },
  ])
    expect(decoded(JSON.stringify({ ...valid, ...change }))).toBeUndefined();
  expect([decoded("{oops"), decoded("null"), decodeReport(null)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

it("finds connectors by their status topics", () => {
  const topics = [
    "connect.b.status",
    "connect.a.status",
    "connect.c.state",
    "connect.d.e.status",
    "x.f.status",
    "connect",
  ];
  expect(connectorNames(topics)).toEqual(["a", "b"]);
});

it("logs a snapshot's rows and rate, and a warning once", () => {
  vi.useFakeTimers();
  const lines: string[] = [];
  const progress = newProgress();
  using _ = logProgress({ progress, log: (text) => lines.push(text) });
  const snapshot = { table: "public.t", rows: 1_000, estimatedRows: 50_000 };
  Object.assign(progress, { snapshot, warnings: ["careful"] });
  vi.advanceTimersToNextTimer();
  snapshot.rows = 7_000;
  vi.advanceTimersToNextTimer();
  progress.snapshot = null;
  vi.advanceTimersToNextTimer();
  expect(lines).toEqual([
    "warning: careful",
    "the snapshot of public.t is at row 1,000 of about 50,000",
    "the snapshot of public.t is at row 7,000 of about 50,000, 2,000 rows/s",
  ]);
});
