import { describe, expect, test } from "vitest";
import {
  decodeOffsetValue,
  encodeOffsetKey,
  encodeOffsetValue,
} from "../../../../src/core/group/offsets-topic/records.ts";
import { decodeShareRecord, stateRecord } from "../../../../src/core/group/share/records.ts";
import {
  decideCancelRestore,
  decideFinishRestore,
  decideStartRestore,
} from "../../../../src/core/metadata/decide/restore.ts";
import {
  imageToRecords,
  MetadataDelta,
  recordsToImage,
} from "../../../../src/core/metadata/delta.ts";
import { decodeRecords, encodeInEntries } from "../../../../src/core/metadata/record-codec.ts";
import type { MetadataRecord } from "../../../../src/core/metadata/records.ts";
import type { RestoreSource } from "../../../../src/core/metadata/restores.ts";
import { GroupPositions } from "../../../../src/server/backup/restore/core/group-positions.ts";
import { NO_SETTINGS } from "../../../../src/server/backup/restore/core/plan.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

describe("the controller's part of a restore", () => {
  const WHOLE: RestoreSource = { clusterId: "source", point: "p1", topic: null };

  function controller({ isClockUnconfirmed = false } = {}) {
    const cluster = new MetadataCluster();
    cluster.start(1, 2);
    let { image } = cluster;
    const apply = (records: readonly MetadataRecord[]): void => {
      const delta = new MetadataDelta(image);
      delta.replayAll(records);
      image = delta.apply(image.index + 1, 1);
    };
    const start = (names: string[], source = WHOLE) => {
      const shape = { partitionsCount: 1, replicationFactor: 3, leaderEpoch: 100, configs: {} };
      const topics = names.map((name) => ({ name, ...shape }));
      const request = { source, topics, nextProducerId: 5_000, validateOnly: false };
      const context = { ...cluster.context, isClockUnconfirmed };
      const { records, reply } = decideStartRestore(image, request, context);
      apply(records);
      return reply.topics;
    };
    const finish = (topicId: string) =>
      apply(decideFinishRestore(image, { ...NO_SETTINGS, topicId }, cluster.context).records);
    const cancel = (topicId: string) => apply(decideCancelRestore(image, { topicId }).records);
    const states = () =>
      [...image.topics.values()].map(({ name, partitions, restoring }) =>
        [name, partitions[0].leaderEpoch, restoring?.point ?? "open"].join(),
      );
    return { start, finish, cancel, states, image: () => image };
  }

  test("a repeated start keeps the topics, and moves the producer ids once", () => {
    const { image, start } = controller();
    const first = start(["a"]);
    expect(first).toMatchObject([{ name: "a", replicationFactor: 2 }]);
    expect(start(["a", "b"])).toMatchObject([first[0], { name: "b" }]);
    expect(image().nextProducerId).toBeGreaterThanOrEqual(2 ** 42 + 5_000);
  });

  test("an unconfirmed clock prevents the restore of a cluster, but not that of a topic", () => {
    const { start } = controller({ isClockUnconfirmed: true });
    expect(() => start(["a"])).toThrow("no other node has confirmed");
    expect(start(["a"], { ...WHOLE, topic: "a" })).toMatchObject([{ name: "a" }]);
  });

  test("the answer that checks the clock gives the time, and only a confirmed one", () => {
    const cluster = new MetadataCluster();
    cluster.start(1);
    const timeOf = (topic: string | null, isClockUnconfirmed: boolean) =>
      decideStartRestore(
        cluster.image,
        { source: { ...WHOLE, topic }, topics: [], nextProducerId: 0, validateOnly: true },
        { ...cluster.context, wallMs: 77, isClockUnconfirmed },
      ).reply.nowMs;
    expect([timeOf(null, false), timeOf("a", false), timeOf("a", true)]).toEqual([77, 77, 0]);
  });

  test("all topics open at once in a new epoch, and a repeated finish changes nothing", () => {
    const { cancel, finish, start, states } = controller();
    const [{ topicId }] = start(["a", "b"]);
    expect(states()).toEqual(["a,100,p1", "b,100,p1"]);
    finish(topicId);
    finish(topicId);
    expect(states()).toEqual(["a,101,open", "b,101,open"]);
    expect(() => cancel(topicId)).toThrow("has finished");
  });

  test("single topics end and are cancelled each on its own", () => {
    const { cancel, finish, start, states } = controller();
    const [a, b] = ["a", "b", "c"].map((topic) => start([topic], { ...WHOLE, topic })[0].topicId);
    finish(a);
    cancel(b);
    expect(states()).toEqual(["a,101,open", "c,100,p1"]);
  });

  test("a refused cluster-wide setting does not take the others with it", () => {
    const configs = ["log.retention.ms", "message.max.bytes"].map(
      (key) => ({ resource: "broker", name: "", key, value: "-1" }) as const,
    );
    const request = { ...NO_SETTINGS, configs, topicId: null };
    const { records, reply } = decideFinishRestore(
      controller().image(),
      request,
      new MetadataCluster().context,
    );
    expect(records).toMatchObject([{ key: "log.retention.ms" }]);
    expect(reply.skipped).toEqual([expect.stringContaining("message.max.bytes")]);
  });

  test.each([true, false])("needs enough running brokers (validateOnly: %s)", (validateOnly) => {
    const cluster = new MetadataCluster();
    cluster.start(1, 2);
    cluster.register(3);
    const start = (replicationFactor: number, minIsr: number) => () => {
      const configs = { "min.insync.replicas": `${minIsr}` };
      const topics = [
        { name: "a", partitionsCount: 3, replicationFactor, leaderEpoch: 9, configs },
      ];
      const request = { source: WHOLE, topics, nextProducerId: 0, validateOnly };
      return decideStartRestore(cluster.image, request, cluster.context);
    };
    expect(start(3, 3)).toThrow("start broker 3, or add --config min.insync.replicas=2");
    expect(start(3, 2)).not.toThrow();
    expect(start(2, 3)).not.toThrow();
  });

  test("a resumed restore needs enough running brokers too", () => {
    const cluster = new MetadataCluster();
    cluster.start(1, 2);
    cluster.register(3);
    const request = (minIsr: string, validateOnly: boolean) => {
      const configs = { "min.insync.replicas": minIsr };
      const topic = {
        name: "a",
        partitionsCount: 1,
        replicationFactor: 3,
        leaderEpoch: 9,
        configs,
      };
      return { source: WHOLE, topics: [topic], nextProducerId: 0, validateOnly };
    };
    const { records } = decideStartRestore(cluster.image, request("2", false), cluster.context);
    const delta = new MetadataDelta(cluster.image);
    for (const record of records) delta.replay(record);
    const begun = delta.apply(cluster.image.index + 1, cluster.image.term);
    expect(() => decideStartRestore(begun, request("3", true), cluster.context)).toThrow(
      "start broker 3",
    );
  });

  test("the mark survives a snapshot", () => {
    const { image, start } = controller();
    const [{ topicId }] = start(["a"]);
    const entries = encodeInEntries([...imageToRecords(image())], 1_000_000);
    const loaded = recordsToImage(
      entries.flatMap((entry) => decodeRecords(entry)),
      1,
      1,
    );
    expect(loaded.topics.get(topicId).restoring).toEqual(WHOLE);
  });

  test.each([
    ["another point", "a", { point: "p2" }, "is being restored from point p1"],
    ["the cluster's own backup", "a", { clusterId: "cluster" }, "would write to its objects"],
    ["an internal topic alone", "__consumer_offsets", { topic: "a" }, "is internal"],
  ])("refuses %s", (_, name, change, message) => {
    const { start } = controller();
    start(["a"]);
    expect(() => start([name], { ...WHOLE, ...change })).toThrow(message);
  });
});

describe("restored group offsets", () => {
  const topics = [{ name: "t", sourceId: "old", topicId: "", backups: [{ endOffset: 10 }] }];

  test("a queue's running jobs are restored without their locks", () => {
    const range = { firstOffset: 0, lastOffset: 0, state: "available", deliveryCount: 1 } as const;
    const state = { startOffset: 0, ranges: [{ ...range, lock: { owner: "w", isStarted: true } }] };
    const { key, value } = stateRecord(
      { groupId: "g", topicId: "old", partition: 0 },
      { stateEpoch: 1, leaderEpoch: 0, sequence: 0, state },
    );
    const positions = new GroupPositions(topics);
    positions.add(key, value, undefined);
    const [record] = positions.records(1);
    expect(decodeShareRecord(record.key, record.value).value.state.ranges).toEqual([range]);
  });

  /** A number commits that offset. A pair does so in a producer's transaction, or ends it. */
  function restored(
    steps: readonly (number | null | readonly [number, number | boolean])[],
    topic = "t",
  ) {
    const topicId = "AAAAAAAAAAAAAAAAAAAAAg";
    const positions = new GroupPositions([{ ...topics[0], topicId } as never]);
    for (const step of steps) {
      const [producerId, what] = Array.isArray(step) ? step : [undefined, step];
      if (typeof what === "boolean") {
        positions.addMarker({ producerId, committed: what } as never);
        continue;
      }
      const times = { commitTimestampMs: 1, expireTimestampMs: -1 };
      const value =
        what === null
          ? null
          : encodeOffsetValue({ offset: what, leaderEpoch: 0, metadata: "", ...times });
      positions.add(encodeOffsetKey("g", topic, 0), value, producerId);
    }
    return positions.records(777).map(({ value }) => {
      const stored = decodeOffsetValue(value);
      expect(stored).toMatchObject({ topicId, commitTimestampMs: 777 });
      return stored.offset;
    });
  }

  test.each([
    ["the last commit counts", [1, 2], [2]],
    ["a committed transaction counts", [1, [7, 2], [7, true]], [2]],
    ["an aborted one does not", [1, [7, 2], [7, false]], [1]],
    ["an open one does not", [1, [7, 2]], [1]],
    ["a later record wins over a later marker", [[7, 2], 3, [7, true]], [3]],
    ["so does a later tombstone", [[7, 2], null, [7, true]], []],
    ["no offset lies beyond the records", [11], [10]],
  ] as const)("%s", (_, steps, offsets) => {
    expect(restored(steps)).toEqual(offsets);
  });

  test.each([
    ["its topic's id", "old", ["__scheduled-renamed"]],
    ["no id", undefined, ["__scheduled-renamed"]],
    ["a deleted topic's id", "gone", []],
  ])("an offset under a renamed topic's old name, with %s", (_, topicId, names) => {
    const renamed = { ...topics[0], name: "__scheduled-renamed", topicId: "new" };
    const positions = new GroupPositions([renamed as never]);
    const times = { commitTimestampMs: 1, expireTimestampMs: -1 };
    const stored = { offset: 4, leaderEpoch: 0, metadata: "", topicId, ...times };
    positions.add(encodeOffsetKey("g", "__scheduled", 0), encodeOffsetValue(stored));
    expect(positions.records(1).map(({ key, value }) => [key, decodeOffsetValue(value)])).toEqual(
      names.map((name) => [encodeOffsetKey("g", name, 0), { ...stored, topicId: "new" }]),
    );
  });

  test("offsets of a topic that is not restored are dropped", () => {
    expect(restored([1], "gone")).toEqual([]);
  });
});
