import { expect, test } from "vitest";
import { configureTopics } from "../../../../../src/server/backup/restore/configure-topics.ts";
import { planCluster, pointOf } from "../../../../../src/server/backup/restore/core/plan.ts";
import type { Settings } from "../../../../../src/server/backup/restore/core/topic-settings.ts";
import { contentsOf } from "./points.ts";

interface Case {
  /** Null: the point does not record them. */
  readonly inherited?: Settings | null;
  readonly own?: Settings;
  readonly brokers?: readonly Settings[];
  readonly changes?: Settings;
  readonly replicationFactor?: number;
  readonly level?: number;
  readonly name?: string;
}

async function configure({
  inherited = {},
  own = {},
  brokers = [{}],
  changes = {},
  replicationFactor = 3,
  level = 14,
  name = "t",
}: Case) {
  const point = pointOf({
    ...contentsOf([{ name }]),
    ...(inherited && { inheritedSettings: { [name]: inherited } }),
  });
  const described = {
    brokers: brokers.map((one) => ({ properties: new Map(Object.entries(one)) })),
    topics: new Map(),
  };
  const { notes, topics } = await configureTopics(
    { describeSettings: async () => described, metadataVersion: async () => level } as never,
    {
      point,
      topics: [{ ...planCluster(point)[0], configs: own }],
      checked: new Map([[name, { name, topicId: "", replicationFactor }]]),
      clusterConfigs: [],
      changes,
      isSingle: false,
    },
  );
  return [topics[0].configs, notes.join("\n")];
}

const FOREVER = { "retention.ms": "-1" };
const LATER = { "leader.acks.enable": "true" };
const TIERED = { "remote.storage.enable": "true" };
const ALL_IN_SYNC = { "min.insync.replicas": "3" };

test.each<[string, Case, Settings, RegExp]>([
  ["equal defaults", { inherited: FOREVER, brokers: [{ "log.retention.hours": "-1" }] }, {}, /^$/],
  ["a default of the source", { inherited: FOREVER }, FOREVER, /retention.ms=-1 become/],
  [
    "a default of one target broker",
    { brokers: [{}, { "log.cleanup.policy": "compact" }] },
    { "cleanup.policy": "delete" },
    /become/,
  ],
  ["a default of level 14", { inherited: LATER }, LATER, /become/],
  ["a target below that level", { inherited: LATER, level: 13 }, {}, /needs metadata.version 14/],
  ["a cluster of the same size", { inherited: ALL_IN_SYNC }, ALL_IN_SYNC, /become/],
  [
    "a smaller cluster",
    { inherited: ALL_IN_SYNC, replicationFactor: 1 },
    {},
    /replicas is lowered to 1/,
  ],
  ["a point without defaults", { inherited: null }, {}, /retention.ms=604800000/],
  [
    "unknown defaults of the target",
    { inherited: FOREVER, brokers: [] },
    { ...FOREVER, "cleanup.policy": "delete", "retention.bytes": "-1" },
    /not compared/,
  ],
  ["--config", { own: { "retention.ms": "5" }, changes: FOREVER }, FOREVER, /^$/],
  ["--config and an internal topic", { name: "__consumer_offsets", changes: FOREVER }, {}, /^$/],
  ["a target without a store", { own: TIERED }, TIERED, /no tiered storage/],
])("%s", async (_, given, configs, note) => {
  expect(await configure(given)).toEqual([configs, expect.stringMatching(note)]);
});

test("--config must not make a tiered topic invalid", async () => {
  await expect(
    configure({ own: TIERED, changes: { "cleanup.policy": "compact" } }),
  ).rejects.toThrow("cannot be tiered");
});
