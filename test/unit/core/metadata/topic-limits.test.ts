import { expect, test } from "vitest";
import type {
  ControllerRequests,
  DecidedRequestName,
  ItemError,
} from "../../../../src/core/metadata/commands.ts";
import { itemErrorOf } from "../../../../src/core/metadata/decide/decision.ts";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { decodeRecords, encodeRecords } from "../../../../src/core/metadata/record-codec.ts";
import type { TopicLimitAlteration } from "../../../../src/core/model/topic-limits.ts";
import { NO_SETTINGS } from "../../../../src/server/backup/restore/core/plan.ts";
import { decideRequest } from "../../../../src/server/controller/decisions.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

const NO = "POLICY_VIOLATION";
const WEEK_MS = 7 * 86_400_000;
const FOREVER = { "retention.ms": "-1" };

type Changes = Record<string, string | null>;
const codes = (items: readonly { readonly error: ItemError | null }[]) =>
  items.map(({ error }) => error?.code ?? "ok");
const topic = (name: string, partitionsCount = 1, replicationFactor = 3, configs = {}) => ({
  name,
  partitionsCount,
  replicationFactor,
  configs,
  assignment: [] as number[][],
});
/** A number or the empty name stands for brokers. */
const settings = (name: string, changes: Changes, replace = false) => ({
  resource: /^\d*$/.test(name) ? ("broker" as const) : ("topic" as const),
  name,
  replace,
  operations: Object.entries(changes).map(([key, value]) => ({
    key,
    value,
    operation: value === null ? ("delete" as const) : ("set" as const),
  })),
});

function controller() {
  const cluster = new MetadataCluster();
  cluster.start(1, 2, 3);
  const ask = <Name extends DecidedRequestName>(
    name: Name,
    request: ControllerRequests[Name]["request"],
  ) => cluster.run((image, context) => decideRequest(name, image, request, context));
  const validateOnly = false;
  return {
    cluster,
    ask,
    limit: (change: Partial<TopicLimitAlteration>) =>
      ask("alter-topic-limits", { limits: [{ prefix: "a", ...change }], validateOnly }).errors[0],
    create: (...topics: ReturnType<typeof topic>[]) =>
      codes(ask("create-topics", { topics, validateOnly }).topics),
    alter: (...resources: ReturnType<typeof settings>[]) =>
      codes(ask("alter-configs", { resources, validateOnly }).resources),
    grow: (name: string, partitionsCount: number) =>
      itemErrorOf(() =>
        ask("create-partitions", { topic: name, partitionsCount, assignment: [], validateOnly }),
      )?.code ?? "ok",
  };
}

test("a change keeps the rules that it does not name, and a snapshot has them", () => {
  const { cluster, limit } = controller();
  limit({ maxPartitions: 0, maxRetentionMs: 5 });
  limit({ maxRetentionMs: null, deletionProtection: true });
  const records = decodeRecords(encodeRecords([...imageToRecords(cluster.image)]));
  expect([...recordsToImage(records, 1, 1).topicLimits.values()]).toEqual([
    { prefix: "a", maxPartitions: 0, deletionProtection: true },
  ]);
  limit({ maxPartitions: null, deletionProtection: false });
  expect(cluster.image.topicLimits.size).toBe(0);
});

test.each([
  { prefix: "a.*" },
  { prefix: "a " },
  { maxPartitions: 1.5 },
  { minReplicationFactor: 0 },
  { maxRetentionMs: -1 },
])("%o is refused by its field", (change) => {
  expect(controller().limit(change)?.field).toBe(Object.keys(change)[0]);
});

test.each([true, false])(
  "accepted topics of one request count together (validateOnly: %s)",
  (validateOnly) => {
    const { ask, limit } = controller();
    limit({ maxPartitions: 5 });
    limit({ prefix: "ab", maxPartitions: 1 });
    const topics = [
      topic("a1", 3),
      topic("a2", 3),
      topic("a3", 2, 9),
      topic("ab", 2),
      topic("a4", 2),
      topic("ab2"),
      topic("b", 6),
    ];
    const reply = ask("create-topics", { topics, validateOnly });
    expect(codes(reply.topics)).toEqual([
      "ok",
      NO,
      "INVALID_REPLICATION_FACTOR",
      NO,
      "ok",
      NO,
      "ok",
    ]);
    expect(reply.topics[1]?.error?.message).toContain(
      'topic a2: the limit for the prefix "a" allows at most 5 partitions in total, not 6',
    );
  },
);

test("added partitions count, a deletion frees them, and the brokers' topics are exempt", () => {
  const { ask, create, grow, limit } = controller();
  limit({ prefix: "", maxPartitions: 3 });
  expect(
    create(topic("__consumer_offsets", 4), topic("_schemas"), topic("a"), topic("b")),
  ).not.toContain(NO);
  expect([grow("a", 3), grow("a", 2)]).toEqual([NO, "ok"]);
  ask("delete-topics", { topics: [{ name: "b" }] });
  expect(grow("a", 3)).toBe("ok");
});

test("neither an assignment, a reassignment nor a job lowers the replication", () => {
  const { ask, cluster, create, limit } = controller();
  create(topic("a-old", 1, 1), topic("a"));
  limit({ minReplicationFactor: 3 });
  expect(create(topic("a1", 1, 2), { ...topic("a2", -1, -1), assignment: [[1, 2]] })).toEqual([
    NO,
    NO,
  ]);
  const move = (name: string, replicas: number[] | null) =>
    codes(
      ask("reassign-partitions", {
        partitions: [{ topic: name, partition: 0, replicas }],
        allowReplicationFactorChange: true,
      }).partitions,
    )[0];
  expect([
    move("a", [1, 2]),
    move("a-old", [1, 2]),
    move("a-old", null),
    move("a-old", [3]),
  ]).toEqual([NO, "ok", "ok", "ok"]);
  const from = topicByName(cluster.image, "a")!.partitions[0]!.replicas;
  const moves = [{ topic: "a", partition: 0, from, to: [1, 2], bytes: 0 }];
  const job = {
    id: "j",
    kind: "reassign",
    brokerId: null,
    throttleBytesPerSecond: null,
    maxMovesPerBroker: 1,
  } as const;
  expect(() => ask("start-reassignment", { ...job, moves })).toThrow("at least 3, not 2");
});

test.each<[string, Changes]>([
  ["a", FOREVER],
  ["a", { "retention.ms": "9223372036854775807" }],
  ["a", { "cleanup.policy": "" }],
  ["a-table", { "cleanup.policy": "compact,delete" }],
  ["a-table", { "cleanup.policy": null }],
  ["", { "log.retention.ms": "-1" }],
  ["", { "log.cleanup.policy": "" }],
  ["2", { "log.retention.ms": `${WEEK_MS + 1}` }],
])("the retention cannot be raised through %j with %j", (name, changes) => {
  const { alter, ask, create, limit } = controller();
  limit({ maxRetentionMs: WEEK_MS });
  create(topic("a"), topic("a-table", 1, 3, { ...FOREVER, "cleanup.policy": "compact" }));
  const resources = [settings(name, changes)];
  expect(codes(ask("alter-configs", { resources, validateOnly: true }).resources)).toEqual([NO]);
  expect(alter(...resources)).toEqual([NO]);
});

test("a repartition topic keeps its unprocessed records despite the longest retention", () => {
  const { create, limit } = controller();
  limit({ maxRetentionMs: WEEK_MS });
  const topics = ["app-by-key-repartition", "app-by-key"].map((name) => topic(name, 1, 3, FOREVER));
  expect(create(...topics)).toEqual(["ok", NO]);
});

test("an inherited retention counts, even if the same request changes it", () => {
  const { alter, create, limit } = controller();
  limit({ maxRetentionMs: WEEK_MS });
  create(topic("a", 1, 3, { "retention.ms": "1000" }));
  expect(
    alter(settings("", { "log.retention.ms": "-1" }), settings("a", { "retention.ms": null })),
  ).toEqual(["ok", NO]);
  expect([...alter(settings("a", {}, true)), ...create(topic("a2"))]).toEqual([NO, NO]);
});

test("an older topic is reported, and may only move toward the rule", () => {
  const { alter, ask, create, grow, limit } = controller();
  create(topic("a", 2, 1, FOREVER));
  limit({ maxPartitions: 1, minReplicationFactor: 2, maxRetentionMs: 1_000 });
  expect(ask("describe-topic-limits", {}).limits).toMatchObject([
    { partitionsCount: 2, violations: [{ topic: null }, { topic: "a" }, { topic: "a" }] },
  ]);
  const steps: Changes[] = [
    { "retention.bytes": "5" },
    { "retention.ms": "5000" },
    { "retention.ms": "5001" },
  ];
  expect([...steps.flatMap((step) => alter(settings("a", step))), grow("a", 3)]).toEqual([
    "ok",
    "ok",
    NO,
    NO,
  ]);
});

test("a protected topic is deleted neither by name nor by id", () => {
  const { ask, cluster, create, limit } = controller();
  create(topic("a"), topic("b"));
  limit({ deletionProtection: true });
  const topics = [{ name: "a" }, { topicId: cluster.image.topicIds.get("a")! }, { name: "b" }];
  expect(codes(ask("delete-topics", { topics }).topics)).toEqual([NO, NO, "ok"]);
});

test("mirrors keep the limits when they are created, grow and copy settings", () => {
  const { ask, limit } = controller();
  limit({ maxPartitions: 3, maxRetentionMs: WEEK_MS });
  const follow = (counts: number[], copied = {}) => {
    const topics = counts.map((partitionsCount, at) => ({
      name: `a${at}`,
      topicId: null,
      state: null,
      source: { clusterId: "kafka", topicId: `${at}` },
      partitionsCount,
      sourceEpoch: 0,
      settings: copied,
      replicationFactor: -1,
      overrides: {},
    }));
    return ask("follow-topics", { topics, validateOnly: false }).errors.map(
      (error) => error?.code ?? "ok",
    );
  };
  expect(follow([1, 1, 2])).toEqual(["ok", "ok", NO]);
  expect(follow([2, 2, 1])).toEqual(["ok", NO, NO]);
  expect(follow([2], FOREVER)).toEqual([NO]);
});

test("a restore keeps the target's limits, but they never shorten a restored default", () => {
  const { ask, cluster, create, limit } = controller();
  limit({ maxPartitions: 1, maxRetentionMs: WEEK_MS });
  create(topic("a"));
  const source = { clusterId: "other", point: "p", topic: "a2" };
  const topics = [{ ...topic("a2"), leaderEpoch: 1 }];
  expect(() =>
    ask("start-restore", { source, topics, nextProducerId: 0, validateOnly: true }),
  ).toThrow("at most 1 partition");
  const configs = [{ resource: "broker", name: "", key: "log.retention.ms", value: "-1" }] as const;
  const limits = ["a", "b"].map((prefix) => ({ prefix, maxPartitions: 9 }));
  expect(ask("finish-restore", { ...NO_SETTINGS, configs, limits, topicId: null }).skipped).toEqual(
    [],
  );
  expect([...cluster.image.topicLimits.values()].map(({ maxPartitions }) => maxPartitions)).toEqual(
    [1, 9],
  );
});

test("a refusal names its rule, unless it has several", () => {
  const { ask, limit } = controller();
  limit({ maxPartitions: 1, minReplicationFactor: 2 });
  limit({ prefix: "", maxPartitions: 1 });
  const topics = [topic("a1", 2), topic("a2", 1, 1), topic("a3", 2, 1)];
  const reply = ask("create-topics", { topics, validateOnly: true });
  expect(reply.topics.map(({ error }) => error?.field)).toEqual([
    "maxPartitions",
    "minReplicationFactor",
    undefined,
  ]);
});
