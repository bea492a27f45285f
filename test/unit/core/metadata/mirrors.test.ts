import { expect, test } from "vitest";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import {
  decideFollowTopics,
  decideReportMirrors,
  decideSwitchMirrors,
  describeMirrors,
} from "../../../../src/core/metadata/decide/mirrors.ts";
import { decideCreatePartitions } from "../../../../src/core/metadata/decide/topics/create-partitions.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import type { FollowedTopic, MirrorReport } from "../../../../src/core/metadata/mirrors.ts";
import { hasCopiedRecords } from "../../../../src/core/metadata/origins.ts";
import { decodeRecords, encodeRecords } from "../../../../src/core/metadata/record-codec.ts";
import { parseRequest } from "../../../../src/server/controller/decisions.ts";
import { recoverImage } from "../../../../src/server/recovery/recovered-image.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

const WANTED: FollowedTopic = {
  name: "a",
  topicId: null,
  state: null,
  source: { clusterId: "kafka", topicId: "theirs" },
  partitionsCount: 1,
  sourceEpoch: 5,
  settings: {},
  replicationFactor: -1,
  overrides: {},
};
const STOP = { cause: "truncated", reason: "the source lost records" } as const;

/** It has the ordinary topic `own`. */
function controller() {
  const cluster = new MetadataCluster();
  cluster.start(1, 2);
  const configs = { "retention.ms": "1000", "segment.ms": "5000" };
  const own = { name: "own", partitionsCount: 2, replicationFactor: 2, assignment: [], configs };
  cluster.run((image, context) =>
    decideCreateTopics(image, { topics: [own], validateOnly: false }, context),
  );
  const topic = (name = "a") => topicByName(cluster.image, name)!;
  return {
    cluster,
    topic,
    epochs: (name = "a") => topic(name).partitions.map(({ leaderEpoch }) => leaderEpoch),
    settings: (name = "a") => Object.fromEntries(cluster.image.configs.get(`topic:${name}`) ?? []),
    follow(wanted: Partial<FollowedTopic> = {}, validateOnly = false) {
      const request = { topics: [{ ...WANTED, ...wanted }], validateOnly };
      return cluster.run((image, context) => decideFollowTopics(image, request, context)).errors[0]
        ?.message;
    },
    report(report: Partial<MirrorReport>, wallMs = 900) {
      const reports = [{ topicId: topic().id, ...report }];
      cluster.run((image, context) =>
        decideReportMirrors(image, { reports }, { ...context, wallMs }),
      );
    },
    change(action: "promote" | "failover" | "demote", ...names: string[]) {
      const topicIds = names.map((name) => topic(name).id);
      cluster.run((image, context) => decideSwitchMirrors(image, { action, topicIds }, context));
    },
  };
}

test("a mirror is created once, and follows the source's partitions and epochs", () => {
  const { cluster, epochs, follow, topic } = controller();
  expect([follow({}, true), topic()]).toEqual([undefined, undefined]);
  cluster.diesAfter = 1;
  follow();
  expect(topic().partitions).toMatchObject([{ leaderEpoch: 100_005, replicas: { length: 2 } }]);
  const { image } = cluster;
  expect(follow({ sourceEpoch: 50_005 })).toBeUndefined();
  expect(cluster.image).toBe(image);
  follow({ sourceEpoch: 50_006, partitionsCount: 2 });
  expect(epochs()).toEqual([150_006, 150_006]);
});

test.each<[Partial<FollowedTopic>, string]>([
  [{ name: "own" }, "exists already and is not a mirror"],
  [{ name: "__consumer_offsets" }, "is internal"],
  [{ name: "deleted", topicId: "old" }, "does not exist"],
  [{ source: { clusterId: "kafka", topicId: "new" } }, "mirrors the topic with the id theirs"],
  [{ name: "b", source: { clusterId: "cluster", topicId: "x" } }, "cannot mirror itself"],
  [{ name: "b", overrides: { "retention.ms": "soon" } }, "retention.ms"],
])("following %j is refused", (wanted, words) => {
  const { cluster, follow } = controller();
  follow();
  const { image } = cluster;
  expect(follow(wanted)).toContain(words);
  expect(cluster.image).toBe(image);
});

test("settings follow the source, except those that an operator has changed", () => {
  const { cluster, epochs, follow, settings } = controller();
  const all = (value: string) => ({
    "retention.ms": value,
    "retention.bytes": value,
    "segment.ms": value,
  });
  follow({
    settings: { ...all("1000"), "cleanup.policy": "compact" },
    overrides: { "retention.ms": "-1" },
  });
  const operations = [{ key: "segment.ms", operation: "delete", value: null }] as const;
  const resources = [{ resource: "topic", name: "a", operations }] as const;
  cluster.run((image, context) =>
    decideAlterConfigs(image, { resources, validateOnly: false }, context),
  );
  expect(follow({ settings: all("bad"), partitionsCount: 2 })).toContain("retention.bytes");
  expect(epochs()).toHaveLength(2);
  follow({ settings: all("2000") });
  expect(settings()).toEqual({ "retention.ms": "-1", "retention.bytes": "2000" });
  expect(describeMirrors(cluster.image)[0].overridden).toEqual(["retention.ms", "segment.ms"]);
});

test("progress never falls or passes the clock, touches no partition, and outlasts a stop", () => {
  const { follow, report, topic } = controller();
  follow();
  const { id: topicId, partitions } = topic();
  for (const caughtUpMs of [5_000, 100, null])
    report({ progress: { caughtUpMs, lag: 3, problem: null } });
  report({ stop: STOP });
  expect(topic().partitions).toBe(partitions);
  expect(follow({ topicId, state: "mirroring" })).toContain(STOP.reason);
  follow({ topicId, state: "stopped" });
  expect(topic().mirror).toMatchObject({ state: "mirroring", stop: null, caughtUpMs: 900, lag: 3 });
});

test.each([800, null])("progress %s replaces that from a clock that was ahead", (caughtUpMs) => {
  const { follow, report, topic } = controller();
  follow();
  report({ progress: { caughtUpMs: 3_600_000, lag: 0, problem: null } }, 3_600_000);
  report({ progress: { caughtUpMs, lag: 3, problem: null } });
  expect(topic().mirror?.caughtUpMs).toBe(caughtUpMs);
});

test("a switch takes all topics or none, can be repeated, and is final", () => {
  const { change, cluster, epochs, follow, report, topic } = controller();
  const more = { topic: "a", partitionsCount: 2, assignment: [], validateOnly: false };
  const grow = () => cluster.run((image, context) => decideCreatePartitions(image, more, context));
  for (const name of ["a", "b"]) follow({ name });
  report({ stop: STOP });
  expect(grow).toThrow("read-only mirror");
  expect(() => change("promote", "b", "a")).toThrow("topic a is stopped");
  expect(() => change("promote", "own")).toThrow("not a mirror");
  expect(() => change("demote", "b")).toThrow("read-only already");
  expect(() => change("failover", "b", "b")).toThrow("more than once");
  cluster.diesAfter = 1;
  change("failover", "a", "b");
  change("promote", "a");
  grow();
  expect([epochs(), epochs("b")]).toEqual([[100_006, 100_005], [100_006]]);
  for (const end of [7, 9]) report({ endOffsets: [end] });
  expect(follow({ topicId: topic().id, state: "promoted" })).toContain("was promoted");
  expect(topic().mirror).toMatchObject({ state: "promoted", stop: STOP, endOffsets: [7] });
  change("demote", "a");
  expect(topic().mirror).toMatchObject({
    state: "demoted",
    source: null,
    stop: null,
    endOffsets: null,
  });
  change("failover", "a");
  expect(topic().mirror).toBeUndefined();
});

test("a demoted topic is attached only by its id, and takes the source's settings", () => {
  const { change, epochs, follow, settings, topic } = controller();
  change("demote", "own");
  const wanted = { name: "own", topicId: topic("own").id, state: "demoted" } as const;
  expect(follow({ name: "own" })).toContain("is demoted");
  expect(follow(wanted)).toContain("has 2 partitions");
  follow({
    ...wanted,
    partitionsCount: 2,
    sourceEpoch: 100_001,
    settings: { "retention.ms": "2000" },
  });
  expect(topic("own").mirror).toMatchObject({ state: "mirroring", wasDemoted: true });
  expect(epochs("own")).toEqual([200_001, 200_001]);
  expect(settings("own")).toEqual({ "retention.ms": "2000", "segment.ms": "5000" });
});

test("the log, a snapshot and a recovery keep the marks", () => {
  const { change, cluster, follow, report } = controller();
  follow();
  report({ progress: { caughtUpMs: 1, lag: 2, problem: "slow" } });
  change("demote", "own");
  for (const records of [cluster.records, [...imageToRecords(cluster.image)]]) {
    expect(recordsToImage(decodeRecords(encodeRecords(records)), 1, 1).topics).toEqual(
      cluster.image.topics,
    );
  }
  const options = {
    id: "r",
    self: 1,
    lost: [2],
    term: 1,
    stored: [],
    directories: [],
    mayLackTail: () => false,
    storedEpochs: new Map(),
    wallMs: 0,
  };
  expect(describeMirrors(recoverImage(cluster.image, options).image)).toEqual(
    describeMirrors(cluster.image),
  );
});

test("a bad value is named", () => {
  const topics = [{ ...WANTED, sourceEpoch: 2 ** 31 }];
  expect(() => parseRequest("follow-topics", { topics })).toThrow("topics[0].sourceEpoch is");
  expect(() => parseRequest("switch-mirrors", { action: "x" })).toThrow("promote or failover");
});

test("no time of an unconfirmed clock gets into a mirror's mark", () => {
  const { cluster, change, follow, report, topic } = controller();
  const unconfirmed = (decide, request) =>
    cluster.run((image, context) =>
      decide(image, request, { ...context, isClockUnconfirmed: true }),
    );
  expect(() => unconfirmed(decideFollowTopics, { topics: [WANTED] })).toThrow("no other node");
  follow();
  const topicId = topic().id;
  const progress = { caughtUpMs: 9_000_000, lag: 0, problem: null };
  expect(() => unconfirmed(decideReportMirrors, { reports: [{ topicId, progress }] })).toThrow(
    "no other node",
  );
  // The copier repeats its report after the controller's clock was set.
  report({ progress });
  expect(topic().mirror?.caughtUpMs).toBeNull();
  change("failover", "a");
  unconfirmed(decideReportMirrors, { reports: [{ topicId, endOffsets: [7] }] });
  expect(topic().mirror?.endOffsets).toEqual([7]);
});

test("origins are stored from level 12, and an override holds even if the source has that value", () => {
  const { cluster, follow, settings, topic } = controller();
  const overrides = { "retention.ms": "1000" };
  const wanted = {
    ...WANTED,
    settings: overrides,
    origins: { "retention.ms": "inherited" },
    overrides,
  };
  follow(wanted);
  follow({ settings: { "retention.ms": "5" } });
  expect(settings()).toEqual(overrides);
  expect([topic().origin, topic("own").origin]).toEqual([
    { kind: "mirrored", ...WANTED.source },
    { kind: "created" },
  ]);
  const snapshot = decodeRecords(encodeRecords([...imageToRecords(cluster.image)]));
  expect(recordsToImage(snapshot, 1, 1).topics).toEqual(cluster.image.topics);
  const partitions = [{ leaderEpoch: 2_000_000 }];
  expect([{ ...topic("own"), partitions }, { partitions }].map(hasCopiedRecords)).toEqual([
    false,
    true,
  ]);
});
