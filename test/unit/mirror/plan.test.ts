import { expect, it } from "vitest";
import { namePattern, selectionOf } from "../../../src/cli/mirror/options.ts";
import { DEFAULT_COPY_OPTIONS, isSelected } from "../../../src/mirror/core/options.ts";
import { followRequest, nextStep } from "../../../src/mirror/core/plan.ts";
import { copiedSettings } from "../../../src/mirror/core/settings.ts";
import { selectedMirrors } from "../../../src/mirror/failover.ts";

const described = (own, inherited = {}) =>
  new Map(
    Object.entries({ ...inherited, ...own }).map(([key, value]) => [
      key,
      { value, isOwn: key in own },
    ]),
  );
const options = { ...DEFAULT_COPY_OPTIONS, matches: () => true };
const compacted = (ms) => ({ "cleanup.policy": "compact", "delete.retention.ms": `${ms}` });
const mirror = {
  ...{ state: "mirroring", source: { clusterId: "a", topicId: "s" }, topicId: "m" },
  ...{ partitionsCount: 1, leaderEpoch: 100_000, settings: compacted(5) },
};
const source = { topicId: "s", partitions: [{ leader: 1, leaderEpoch: 4 }] };
const pair = { name: "t", sourceClusterId: "a", source, mirror, settings: described(compacted(5)) };

it("copies inherited retention, never durability, and says what differs", () => {
  const { notes, settings } = copiedSettings(
    described(
      {
        "min.insync.replicas": "1",
        "confluent.tier.enable": "true",
        "max.message.bytes": "99999999",
      },
      { "retention.ms": "-7", "flush.messages": "9223372036854775807" },
    ),
  );
  expect(settings).toEqual({ "retention.ms": "-1", "max.message.bytes": "15728640" });
  expect(notes.map((text) => text.split("=")[0])).toEqual([
    "min.insync.replicas",
    "confluent.tier.enable",
    "max.message.bytes",
  ]);
});

it("copies a demand for a schema only together with its strategy", () => {
  const strategy = "io.confluent.kafka.serializers.subject.RecordNameStrategy";
  const known = {
    "confluent.key.schema.validation": "true",
    "confluent.key.subject.name.strategy": strategy,
  };
  const custom = {
    "confluent.value.schema.validation": "true",
    "confluent.value.subject.name.strategy": "com.example.Strategy",
  };
  const { notes, settings } = copiedSettings(described({ ...known, ...custom }));
  expect(settings).toEqual(known);
  expect(notes.map((text) => text.split("=")[0])).toEqual(Object.keys(custom));
});

it("raises delete.retention.ms only once the mirror has caught up", () => {
  const raised = { ...pair, settings: described(compacted(900)) };
  expect(followRequest(raised, options, false)).toBeUndefined();
  expect(followRequest(raised, options, true).settings).toEqual(compacted(900));
});

it("asks for higher epochs after a recovery of the source", () => {
  const recovered = { ...source, partitions: [{ leader: 1, leaderEpoch: 1_000_004 }] };
  expect(followRequest({ ...pair, source: recovered }, options, true).sourceEpoch).toBe(1_000_004);
});

const stopped = (cause) => ({
  mirror: { ...mirror, state: "stopped", stop: { cause, reason: "" } },
});
it.each([
  ["refused", { sourceClusterId: "b" }],
  ["refused", { error: { code: "TOPIC_AUTHORIZATION_FAILED", message: "" } }],
  ["stop", { error: { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "" } }],
  ["stop", { source: { ...source, topicId: "new" } }],
  ["stopped", stopped("records-deleted")],
  ["resume", { ...stopped("records-deleted"), name: "app-count-repartition" }],
  ["resume", stopped("topic-deleted")],
  ["attach", { mirror: { ...mirror, state: "demoted", source: null } }],
])("plans %s for %j", (action, change) => {
  expect(nextStep({ ...pair, ...change }, options).action).toBe(action);
});

it("matches whole names, and takes a plain name literally", () => {
  const { matches } = namePattern("a.b, x{1,2},log-.*", namePattern("first"));
  expect(["first", "a.b", "a-b", "xx", "xxx", "log-1", "blog-1"].filter(matches)).toEqual([
    "first",
    "a.b",
    "xx",
    "log-1",
  ]);
  expect(() => namePattern("*")).toThrow("'.*' matches every name");
});

it("switches schemas and schedules with the last topic, and refuses a mistyped name", () => {
  const mirrors = ["a", "b", "__scheduled"].map((name) => ({ name, state: "mirroring" }));
  const select = (pattern) => selectionOf({ topics: namePattern(pattern) });
  const switched = (pattern) => selectedMirrors(select(pattern), mirrors).map(({ name }) => name);
  expect(isSelected(select(".*"), "__scheduled")).toBe(false);
  expect([switched("a"), switched(".*")]).toEqual([["a"], ["a", "b", "__scheduled"]]);
  expect(() => switched("a,c")).toThrow("no mirror named c");
});

it("excludes schemas by name only, and does not hold them back for a deleted topic", () => {
  const mirrors = [
    { name: "a" },
    { name: "_schemas" },
    { name: "_gone", ...stopped("topic-deleted").mirror },
  ];
  const without = (pattern, schemas = false) =>
    selectionOf({ topics: namePattern(".*"), exclude: namePattern(pattern), schemas });
  const switched = (pattern) => selectedMirrors(without(pattern), mirrors).map(({ name }) => name);
  expect(switched("_schemas")).toEqual(["a", "_gone"]);
  expect(switched("_.*")).toEqual(["a", "_schemas"]);
  expect(isSelected(without("_.*", true), "_schemas")).toBe(true);
});
