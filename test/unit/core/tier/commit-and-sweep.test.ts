import { describe, expect, test } from "vitest";
import { decideFenceBrokers } from "../../../../src/core/metadata/decide/brokers/fence-brokers.ts";
import {
  decideAddRemoteToken,
  decideCommitRemoteLogs,
} from "../../../../src/core/metadata/decide/remote-logs.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { type RemoteLogCommit, remoteLogOf } from "../../../../src/core/metadata/remote-logs.ts";
import { objectName, type PartitionObjectKind } from "../../../../src/core/tier/keys.ts";
import { isSettled, manifestsToRead, strayMarks } from "../../../../src/core/tier/sweep-rules.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

/** One partition, led by broker 1 in epoch 0. */
function clusterWithTopic() {
  const cluster = new MetadataCluster();
  cluster.start(1, 2, 3);
  const assignment = [[1, 2, 3]];
  const topics = [
    { name: "t", partitionsCount: -1, replicationFactor: -1, assignment, configs: {} },
  ];
  cluster.run((image, context) =>
    decideCreateTopics(image, { topics, validateOnly: false }, context),
  );
  const at = { topicId: cluster.image.topicIds.get("t")!, partition: 0 };
  const log = {
    manifest: "a",
    tiered: true,
    startOffset: 0,
    endOffset: 9,
    lastEpoch: 0,
    sizeBytes: 1,
  };
  const commit = (brokerId: number, ...changes: Partial<RemoteLogCommit>[]) => {
    const partitions = changes.map((one) => ({
      ...at,
      ...log,
      leaderEpoch: 0,
      revision: 1,
      ...one,
    }));
    const request = {
      brokerId,
      brokerEpoch: cluster.image.brokers.get(brokerId)!.epoch,
      partitions,
    };
    const { errors } = cluster.run((image) => decideCommitRemoteLogs(image, request));
    return errors.map((error) => error?.code ?? "ok");
  };
  const failOver = () => cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties));
  return { cluster, at, commit, failOver };
}

function named(leaderEpoch: number, revision: number, kind: PartitionObjectKind = "log"): string {
  return objectName(kind, 0, { leaderEpoch, revision }, Uint8Array.of(7));
}

describe("the commit of an upload", () => {
  test("takes only the next revision, and a repetition changes nothing", () => {
    const { cluster, at, commit } = clusterWithTopic();
    expect(commit(1, { revision: 2 })).toEqual(["INVALID_UPDATE_VERSION"]);
    expect(commit(1, {})).toEqual(["ok"]);
    const { index } = cluster.image;
    expect(commit(1, {})).toEqual(["ok"]);
    expect(commit(1, { manifest: "b" })).toEqual(["INVALID_UPDATE_VERSION"]);
    expect(cluster.image.index).toBe(index);
    expect(remoteLogOf(cluster.image, at.topicId, 0)).toMatchObject({ revision: 1, manifest: "a" });
    expect(commit(1, { revision: 2, manifest: null })).toEqual(["ok"]);
    expect(remoteLogOf(cluster.image, at.topicId, 0)).toBeUndefined();
  });

  test("raises the start within a revision, and never lowers it", () => {
    const { cluster, at, commit } = clusterWithTopic();
    commit(1, {});
    expect(commit(1, { startOffset: 3 })).toEqual(["ok"]);
    expect(commit(1, { startOffset: 2 })).toEqual(["INVALID_UPDATE_VERSION"]);
    expect(remoteLogOf(cluster.image, at.topicId, 0)).toMatchObject({
      revision: 1,
      startOffset: 3,
    });
  });

  test("is only for the leader, in its epoch", () => {
    const { commit, failOver } = clusterWithTopic();
    expect(commit(2, {})).toEqual(["FENCED_LEADER_EPOCH"]);
    failOver();
    expect(commit(1, {})).toEqual(["FENCED_LEADER_EPOCH"]);
    expect(commit(2, {})).toEqual(["FENCED_LEADER_EPOCH"]);
    expect(commit(2, { leaderEpoch: 1 })).toEqual(["ok"]);
  });

  test("judges each partition of a request by itself", () => {
    const codes = clusterWithTopic().commit(1, { partition: 1 }, {}, { manifest: "b" });
    expect(codes).toEqual(["UNKNOWN_TOPIC_ID", "ok", "DUPLICATE_RESOURCE"]);
  });
});

test("the metadata keeps recent tokens and stored ones, and never adopts a foreign one", () => {
  const { cluster } = clusterWithTopic();
  const stored = ["token-3", "foreign"];
  for (let at = 0; at < 100; at++) {
    cluster.run((image) => decideAddRemoteToken(image, { token: `token-${at}`, stored }));
  }
  const recent = Array.from({ length: 33 }, (_, at) => `token-${67 + at}`);
  expect(cluster.image.remoteTokens).toEqual(["token-3", ...recent]);
});

describe("the sweep", () => {
  test("judges an object only once its revision is used or its epoch has ended", () => {
    const { cluster, at, commit, failOver } = clusterWithTopic();
    const names = [named(0, 1), named(0, 2), named(1, 2), named(2, 1)];
    const settled = () => names.map((name) => isSettled(cluster.image, at, name));
    expect(settled()).toEqual([false, false, false, false]);
    commit(1, {});
    expect(settled()).toEqual([true, false, false, false]);
    failOver();
    expect(settled()).toEqual([true, true, false, false]);
  });

  test("judges a deleted topic's objects, but not a newer partition's or a foreign file", () => {
    const { cluster, at } = clusterWithTopic();
    const deleted = { topicId: "deleted", partition: 0 };
    expect(isSettled(cluster.image, deleted, named(5, 5))).toBe(true);
    expect(isSettled(cluster.image, deleted, "notes.txt")).toBe(false);
    expect(isSettled(cluster.image, { ...at, partition: 1 }, named(0, 1))).toBe(false);
  });

  test("deletes a damage mark only after its object", () => {
    const marks = [named(0, 1), named(0, 2), "notes"].map((name) => `${name}.damaged`);
    expect(strayMarks(new Set([named(0, 1), ...marks]))).toEqual([marks[1]]);
  });

  test("reads, for each object, the first manifest from its commit on", () => {
    const manifests = [named(1, 10, "manifest"), named(0, 2, "manifest"), named(1, 9, "manifest")];
    const toRead = (...candidates: string[]) => manifestsToRead(manifests, candidates);
    expect(toRead(named(0, 1), named(0, 2, "page"))).toEqual([manifests[1]]);
    expect(toRead(named(1, 10), named(0, 3))).toEqual([manifests[2], manifests[0]]);
    expect(toRead(named(1, 11), named(0, 1, "manifest"))).toEqual([]);
  });
});
