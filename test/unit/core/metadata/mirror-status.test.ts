import { expect, test } from "vitest";
import { type MirrorMark, newMark } from "../../../../src/core/metadata/mirrors.ts";
import { mirrorStatus } from "../../../../src/core/model/mirror-status.ts";

const NOW = 86_400_000;
const LATE = NOW - 60_001;
const SILENT = "no copier has reported for over a minute";
const MARK = { ...newMark({ clusterId: "c", topicId: "t" }, 0, 0), reportedMs: NOW };

test.each<[string, Partial<MirrorMark>, boolean, string | null]>([
  ["a first copy that has run for a day", {}, false, null],
  ["a first copy that fails", { problem: "refused" }, true, "refused"],
  ["a new mirror before its first report", { sinceMs: NOW, reportedMs: null }, false, null],
  ["a copier that died before its first report", { reportedMs: null }, true, SILENT],
  ["a copier that died after an error", { reportedMs: LATE, problem: "refused" }, true, SILENT],
  ["a short error", { caughtUpMs: LATE + 1, problem: "refused" }, false, "refused"],
  ["a mirror that falls behind", { caughtUpMs: LATE }, true, null],
  ["a stopped mirror", { state: "stopped", reportedMs: LATE }, false, null],
  ["a promoted topic", { state: "promoted", reportedMs: LATE, problem: "refused" }, false, null],
  ["a demoted topic", { state: "demoted", reportedMs: null }, false, null],
])("%s", (_name, change, stale, problem) => {
  expect(mirrorStatus({ ...MARK, ...change }, NOW)).toMatchObject({ stale, problem });
});

test("a clock behind the controller's gives no negative age", () => {
  const status = mirrorStatus({ ...MARK, caughtUpMs: NOW }, NOW - 5);
  expect(status).toMatchObject({ caughtUpAgeMs: 0, reportAgeMs: 0 });
});
