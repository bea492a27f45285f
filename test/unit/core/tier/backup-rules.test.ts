import { describe, expect, test } from "vitest";
import {
  type Backups,
  backupsOf,
  NO_BACKUPS,
  type PointSummary,
} from "../../../../src/core/metadata/backups.ts";
import {
  decideFinishBackup,
  decideStartBackup,
} from "../../../../src/core/metadata/decide/backups.ts";
import type { DecideContext } from "../../../../src/core/metadata/decide/decision.ts";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../../../src/core/metadata/image.ts";
import { decodeRecords, encodeRecords } from "../../../../src/core/metadata/record-codec.ts";
import {
  commitProblems,
  deletedTopicProblems,
  describeProblems,
  electionProblems,
  exclusionProblems,
  incompleteTopics,
  letterProblems,
  snapshotToStore,
  userPartitions,
  verdictOn,
} from "../../../../src/core/tier/backup-cut.ts";
import {
  expiredPoints,
  isBackupDue,
  isBackupLate,
} from "../../../../src/core/tier/backup-schedule.ts";
import { pointId, timeOfPointId } from "../../../../src/core/tier/keys.ts";
import { decideRequest } from "../../../../src/server/controller/decisions.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

const HOUR_MS = 3_600_000;

function pointAt(createdMs: number, incomplete: string | null = null): PointSummary {
  const counts = { metadataVersion: 9, topicsCount: 1, partitionsCount: 1, sizeBytes: 1 };
  return { id: `p${createdMs}`, clusterId: "c", createdMs, incomplete, ...counts };
}

function stateAfter(point: PointSummary): Backups {
  const last = { id: "b", startedMs: point.createdMs, point };
  const lastCompleteMs = point.incomplete === null ? point.createdMs : null;
  return { ...NO_BACKUPS, last, lastCompleteMs, firstStartedMs: 0 };
}

/** It has the topics `kept` and `restored`. A `topic` of null restores the whole cluster. */
function whileRestoring(topic: string | null): MetadataImage {
  const replicas = {
    replicas: [1],
    directories: [""],
    isr: [1],
    elr: [],
    adding: [],
    removing: [],
  };
  const state = { ...replicas, lastKnownLeader: -1, leader: 1, leaderEpoch: 0, partitionEpoch: 0 };
  const topics = ["kept", "restored"].flatMap((name) => [
    { type: "topic", topicId: name, name } as const,
    { type: "partition", topicId: name, partition: 0, ...state } as const,
  ]);
  const source = { clusterId: "c", point: "p", topic };
  const mark = { type: "topic-restoring", topicId: "restored", source } as const;
  return recordsToImage([...new MetadataCluster().records, ...topics, mark], 9, 1);
}

describe("the schedule", () => {
  test("is due after the interval, also if the clock was set back", () => {
    const backups = stateAfter(pointAt(10 * HOUR_MS));
    const dueAt = (hours: number) => isBackupDue(backups, HOUR_MS, hours * HOUR_MS);
    expect([10.9, 11, 2].map(dueAt)).toEqual([false, true, true]);
    expect(isBackupDue(backups, 0, 99 * HOUR_MS)).toBe(false);
  });

  test("repeats an incomplete backup after five minutes", () => {
    const backups = stateAfter(pointAt(0, "t-0 is offline"));
    expect([299_000, 300_000].map((ms) => isBackupDue(backups, HOUR_MS, ms))).toEqual([
      false,
      true,
    ]);
  });

  test("is late after two intervals without a complete point", () => {
    expect(isBackupLate(stateAfter(pointAt(0)), HOUR_MS, 2 * HOUR_MS)).toBe(false);
    expect(isBackupLate(stateAfter(pointAt(0)), HOUR_MS, 2 * HOUR_MS + 1)).toBe(true);
    expect(isBackupLate(stateAfter(pointAt(3 * HOUR_MS, "offline")), HOUR_MS, 3 * HOUR_MS)).toBe(
      true,
    );
    expect(isBackupLate(NO_BACKUPS, 0, HOUR_MS)).toBe(false);
  });

  test("expiry spares the newest point and the newest complete one", () => {
    const points = [pointAt(1), pointAt(2), pointAt(3, "offline"), pointAt(4, "offline")];
    expect(expiredPoints(points, 10, 100).map(({ id }) => id)).toEqual(["p1", "p3"]);
    expect(expiredPoints(points, 99, 100)).toEqual([]);
    expect(expiredPoints(points, -1, 100)).toEqual([]);
  });

  test("a point's id has its time", () => {
    expect(timeOfPointId(pointId(1_772_366_400_123, Uint8Array.of(1, 2)))).toBe(1_772_366_400_123);
  });
});

describe("the cut", () => {
  const coordinator = { topicId: "t", partition: 0, label: "state-0", leader: 1, leaderEpoch: 3 };
  const quiet = { partition: 0, leaderEpoch: 3, begunCount: 7, isCommitting: false };

  test.each([
    ["no commit", quiet, quiet, []],
    ["a commit during the cut", quiet, { ...quiet, begunCount: 8 }, ["changed"]],
    ["a missing marker", { ...quiet, isCommitting: true }, quiet, ["unavailable"]],
    ["another coordinator", quiet, { ...quiet, leaderEpoch: 4 }, ["unavailable"]],
  ])("with %s", (_name, held, released, kinds) => {
    expect(commitProblems([coordinator], [held], [released]).map(({ kind }) => kind)).toEqual(
      kinds,
    );
  });

  test("only a lasting problem gives an incomplete point", () => {
    const verdicts = (kind: "changed" | "unavailable") =>
      [5, 6, 12].map((attempt) => verdictOn([{ kind, text: "" }], attempt));
    expect(verdicts("unavailable")).toEqual(["retry", "store", "store"]);
    expect(verdicts("changed")).toEqual(["retry", "retry", "fail"]);
  });

  test("a reason names five problems at most", () => {
    const problems = [..."aabcdefg"].map((text) => ({ kind: "changed", text }) as const);
    expect(describeProblems(problems)).toBe("a; b; c; d; e; and 2 more");
  });

  test("names a topic that was deleted since the backup began, without another attempt", () => {
    const problems = deletedTopicProblems(whileRestoring("restored"), new MetadataCluster().image);
    expect(describeProblems(problems)).toBe("topic kept was deleted before its upload");
    expect(verdictOn(problems, 1)).toBe("store");
    expect(verdictOn([...problems, { kind: "changed", text: "" }], 1)).toBe("retry");
  });

  test("is taken again if an excluded topic is backed up in its snapshot", () => {
    const image = whileRestoring("restored");
    expect(verdictOn(exclusionProblems([image.topicIds.get("kept")!], image), 1)).toBe("retry");
  });

  test("leaves out a topic that is being restored", () => {
    const image = whileRestoring("restored");
    expect(userPartitions(image, []).map(({ label }) => label)).toEqual(["kept-0"]);
    expect([...snapshotToStore(image).topicIds.keys()]).toEqual(["kept"]);
  });
});

test("a wiped cluster does not expire the last complete point of its predecessor", () => {
  const points = [pointAt(1), pointAt(2), pointAt(3, "offline"), pointAt(10), pointAt(11)];
  expect(expiredPoints(points, 1, HOUR_MS, 10.5).map(({ id }) => id)).toEqual(["p1", "p3", "p10"]);
});

describe("a backup in the metadata", () => {
  const start = (image: MetadataImage, id: string) =>
    decideRequest("start-backup", image, { id }, {} as DecideContext).records;
  const finish = (image: MetadataImage, term: number) =>
    decideFinishBackup(image, { id: "a", term, point: pointAt(5), error: null }, {}).records;

  test("runs alone, is ended only in the current term, and does not start twice", () => {
    const cluster = new MetadataCluster();
    cluster.apply(start(cluster.image, "a"));
    expect(start(cluster.image, "b")).toEqual([]);
    expect(finish(cluster.image, cluster.image.term - 1)).toEqual([]);
    cluster.apply(finish(cluster.image, cluster.image.term));
    expect(backupsOf(cluster.image)).toMatchObject({ running: null, lastCompleteMs: 5 });
    expect(start(cluster.image, "a")).toEqual([]);
  });

  test("does not start under an unconfirmed clock", () => {
    const { image } = new MetadataCluster();
    expect(() => decideStartBackup(image, { id: "a" }, { isClockUnconfirmed: true })).toThrow(
      "no other node has confirmed",
    );
  });

  test("survives a snapshot", () => {
    const cluster = new MetadataCluster();
    cluster.apply(start(cluster.image, "a"));
    const records = decodeRecords(encodeRecords([...imageToRecords(cluster.image)]));
    expect(backupsOf(recordsToImage(records, 9, 1)).running?.id).toBe("a");
  });

  test("is refused while the whole cluster is restored", () => {
    expect(() => start(whileRestoring(null), "a")).toThrow(/being restored/);
    expect(start(whileRestoring("restored"), "a")).toHaveLength(1);
  });
});

test.each([
  [
    ["a", "a", "b"],
    ["a", "b"],
  ],
  [["a", undefined], undefined],
  [["a", "coordinators"], undefined],
])("problems in %j are confined to %j", (ids, expected) => {
  const topicIds = new Map([["__transaction_state", "coordinators"]]);
  const image = { ...new MetadataCluster().image, topicIds };
  const problems = ids.map((topicId) => ({ kind: "lost", text: "", topicId }) as const);
  expect(incompleteTopics(problems, image)).toEqual(expected);
});

test("a point corrects the time of a first attempt whose clock was ahead", () => {
  const backups = { ...NO_BACKUPS, running: { id: "b", startedMs: 5 }, firstStartedMs: 9_000 };
  const request = { id: "b", term: EMPTY_IMAGE.term, error: null, point: pointAt(7) };
  expect(decideFinishBackup({ ...EMPTY_IMAGE, backups }, request, {}).reply.firstStartedMs).toBe(7);
});

test("a backup during which a mirror is rewound starts again", () => {
  const rewoundIn = (epoch?: number) => {
    const rewind = epoch && { epoch, endOffsets: [0] };
    return { ...EMPTY_IMAGE, topics: new Map([["id", { id: "id", name: "orders", rewind }]]) };
  };
  const changed = [{ kind: "changed", text: "topic orders was rewound during the backup" }];
  expect(electionProblems(rewoundIn(), rewoundIn(5))).toEqual(changed);
  expect(electionProblems(rewoundIn(5), rewoundIn(6))).toEqual(changed);
  expect(electionProblems(rewoundIn(5), rewoundIn(5))).toEqual([]);
});

test("a cut is repeated if a dead-letter topic got a new source after the snapshot", () => {
  const name = "__dead-letters.mail";
  const withSources = (sources: string) =>
    ({
      topicIds: new Map([[name, "id"]]),
      configs: new Map([[`topic:${name}`, new Map([["internal.dead.letter.sources", sources]])]]),
    }) as never;
  expect(letterProblems(withSources("x"), withSources("x"))).toEqual([]);
  for (const later of ["x,y", "*"])
    expect(verdictOn(letterProblems(withSources("x"), withSources(later)), 1)).toBe("retry");
});
