import { describe, expect, test } from "vitest";
import type { StoredRemoteLog } from "../../../../src/core/metadata/remote-logs.ts";
import { LeaderEpochs } from "../../../../src/core/replica/leader-epochs.ts";
import {
  bytesFrom,
  isExpired,
  isUploadDue,
  type LocalLog,
  planUpload,
  type UploadPolicy,
  untieredBytes,
} from "../../../../src/core/tier/upload-rules.ts";

/** Offsets 0 to 300 in epoch 1, in three segments of 1,000 bytes. */
const LOCAL: LocalLog = {
  logStartOffset: 0,
  logEndOffset: 300,
  sizeBytes: 3_000,
  epochs: new LeaderEpochs([{ epoch: 1, startOffset: 0 }]),
  segments: [0, 100, 200].map((at) => ({ baseOffset: at, endOffset: at + 100, sizeBytes: 1_000 })),
};
const COPY: StoredRemoteLog = {
  revision: 1,
  manifest: "manifest",
  tiered: false,
  startOffset: 0,
  endOffset: 150,
  lastEpoch: 1,
  sizeBytes: 1_500,
};
const TIERED = { ...COPY, tiered: true };
const BACKUP: UploadPolicy = { tiering: "keep", backup: "manual", isCompacted: false };

function plan(remote: StoredRemoteLog | undefined, logStartOffset = 0, policy = {}) {
  const local = { ...LOCAL, logStartOffset };
  const { tiered, startOffset, kept } = planUpload(remote, local, { ...BACKUP, ...policy });
  return { tiered, startOffset, continues: kept !== undefined };
}

describe("a copy for backups", () => {
  test("is continued, and follows the local start", () => {
    expect(plan(COPY, 50)).toEqual({ tiered: false, startOffset: 50, continues: true });
  });

  test.each([
    ["there is none", undefined, 0, {}],
    ["the log is shorter", { ...COPY, endOffset: 301 }, 0, {}],
    ["the log has another epoch at its end", { ...COPY, lastEpoch: 0 }, 0, {}],
    ["all its records are deleted", COPY, 150, {}],
    ["the topic is no longer backed up", COPY, 0, { backup: "off" }],
    ["compaction has halved the log", { ...COPY, sizeBytes: 6_001 }, 0, { isCompacted: true }],
  ])("is not continued if %s", (_, remote, startOffset, policy) => {
    expect(plan(remote, startOffset, policy)).toEqual({
      tiered: false,
      startOffset,
      continues: false,
    });
  });

  test("does not revive deleted records when it becomes tiered", () => {
    const tiered = plan(COPY, 50, { tiering: "on" });
    expect(tiered).toEqual({ tiered: true, startOffset: 50, continues: true });
  });
});

describe("a tiered log", () => {
  test.each(["on", "keep"])("keeps its start below the local one with tiering %s", (tiering) => {
    expect(plan(TIERED, 150, { tiering })).toEqual({
      tiered: true,
      startOffset: 0,
      continues: true,
    });
  });

  test("wins over a log that disagrees", () => {
    expect(plan({ ...TIERED, lastEpoch: 0 }).continues).toBe(true);
  });

  test("begins again after a gap", () => {
    expect(plan(TIERED, 151)).toEqual({ tiered: true, startOffset: 151, continues: false });
    expect(plan({ ...TIERED, startOffset: 200 })).toMatchObject({
      startOffset: 200,
      continues: false,
    });
  });

  test("becomes a copy from the local start once its records may be discarded", () => {
    const discarded = plan(TIERED, 100, { tiering: "off" });
    expect(discarded).toEqual({ tiered: false, startOffset: 100, continues: true });
  });
});

test("an upload is due for a rolled segment or a full object", () => {
  expect([0, 150, 300].map((offset) => bytesFrom(LOCAL, offset))).toEqual([3_000, 1_500, 0]);
  expect(isUploadDue(LOCAL, 199, 1_000_000)).toBe(true);
  expect(isUploadDue(LOCAL, 200, 1_000)).toBe(true);
  expect(isUploadDue(LOCAL, 200, 1_001)).toBe(false);
});

describe("retention", () => {
  const object = {
    name: "object",
    baseOffset: 0,
    endOffset: 10,
    dataBytes: 100,
    sizeBytes: 150,
    maxTimestamp: 1_000,
  };

  test("does not count a local segment that is partly uploaded", () => {
    expect([100, 150].map((end) => untieredBytes(LOCAL, end))).toEqual([2_000, 1_000]);
  });

  test.each([
    [-1, -1, false],
    [500, -1, false],
    [499, -1, true],
    [-1, 901, false],
    [-1, 900, true],
  ])("retention.ms=%i and retention.bytes=%i: expired is %s", (retentionMs, retentionBytes, is) => {
    const state = { nowMs: 1_500, logBytes: 1_000 };
    expect(isExpired(object, { retentionMs, retentionBytes }, state)).toBe(is);
  });

  test("counts from the append of its last late record", () => {
    const late = { ...object, appendTimes: [object.baseOffset, 2_000] };
    const config = { retentionMs: 500, retentionBytes: -1 };
    const expired = [2_500, 2_501].map((nowMs) => isExpired(late, config, { nowMs, logBytes: 0 }));
    expect(expired).toEqual([false, true]);
  });

  test("counts from the upload if no batch has a timestamp", () => {
    const untimed = { ...object, maxTimestamp: -1, uploadedMs: 1_000 };
    const config = { retentionMs: 500, retentionBytes: -1 };
    const expired = [1_500, 1_501].map((nowMs) =>
      isExpired(untimed, config, { nowMs, logBytes: 0 }),
    );
    expect(expired).toEqual([false, true]);
  });
});
