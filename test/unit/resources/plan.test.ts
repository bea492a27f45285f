import { expect, it } from "vitest";
import type { Current } from "../../../src/resources/core/model.ts";
import { planOf, unconfirmed } from "../../../src/resources/core/plan.ts";
import { settingsSteps } from "../../../src/resources/core/settings.ts";
import { parseResources } from "../../../src/resources/files/resources.ts";

const DEAD = "errors.deadletterqueue.topic.name";
const HOLD = { "share.retention.hold.ms": "9" };
const read = (text: string) => parseResources([{ name: "f", text }]);
const defaults = {
  "retention.ms": "50",
  "retention.bytes": "-1",
  "cleanup.policy": "delete",
  "share.auto.offset.reset": "latest",
};
const clusterWith = (replicationFactor?: number, isMirror = false): Current => ({
  topics: new Map([["a", { partitionsCount: 1, replicationFactor, isMirror }]]),
  settings: { topic: new Map([["a", { own: {}, defaults }]]), group: new Map() },
  users: new Set(),
  acls: [],
  quotas: [],
  limits: [],
  subjects: new Map(),
});

it.each([
  ["topic", {}, { "retention.ms": "49" }, ["shorten"]],
  ["topic", {}, { "retention.ms": "-1" }, [undefined]],
  ["topic", { "retention.ms": "51" }, {}, ["shorten"]],
  ["topic", { "retention.ms": "-1" }, {}, ["shorten"]],
  ["topic", { "retention.ms": "50" }, {}, [undefined]],
  ["topic", {}, { "retention.bytes": "9" }, ["shorten"]],
  ["topic", { "cleanup.policy": "compact" }, {}, ["shorten"]],
  ["topic", { "remote.storage.enable": "true" }, {}, ["shorten"]],
  ["topic", {}, { "share.retention.hold.excluded.groups": "billing.*" }, ["shorten"]],
  // The default of this key is not known.
  ["topic", { "delete.retention.ms": "1" }, {}, ["shorten"]],
  [
    "topic",
    { "retention.ms": "9223372036854775807" },
    { "retention.ms": "9223372036854775806" },
    ["shorten"],
  ],
  ["topic", { "follower.replication.throttled.replicas": "*" }, {}, []],
  ["topic", { "leader.replication.throttled.replicas": "*" }, {}, []],
  ["group", { "errors.deadletterqueue.topic.name": "dead" }, {}, ["shorten"]],
  ["group", { ...HOLD, [DEAD]: "dead" }, HOLD, ["shorten"]],
  ["group", { [DEAD]: "dead" }, { [DEAD]: "other" }, [undefined]],
  ["group", {}, { "errors.deadletterqueue.copy.record.enable": "false" }, ["shorten"]],
  ["group", { "share.delivery.count.limit": "20" }, {}, ["shorten"]],
  ["group", { "share.isolation.level": "read_committed" }, {}, ["shorten"]],
  ["group", { "share.auto.offset.reset": "earliest" }, {}, ["shorten"]],
  ["group", { "share.auto.offset.reset": "latest" }, {}, [undefined]],
  ["group", {}, { "share.delivery.count.limit": "2" }, [undefined]],
  ["group", { "share.paused": "true" }, {}, []],
] as const)("a %s from %j to %j needs %j", (scope, own, configs, needs) => {
  const entry = { id: "a", name: "a", at: () => "", configs };
  expect(settingsSteps(scope, entry, { own, defaults }, {}).map((step) => step.needs)).toEqual(
    needs,
  );
});

it("refuses another replication factor, but leaves mirrors alone", () => {
  const wanted = read("topics: [{ name: a, replicationFactor: 1 }]");
  expect(planOf(wanted, clusterWith(2)).conflicts).toHaveLength(1);
  const skipped = {
    steps: [],
    conflicts: [],
    drift: [],
    adopted: [],
    warnings: [expect.any(String)],
  };
  expect(planOf(read("topics: [{ name: a, absent: true }]"), clusterWith(1, true))).toEqual(
    skipped,
  );
});

it("adds Denies first and removes them last", () => {
  const file = (operation: string, permissions: string[]) => {
    const rules = permissions.map((permission) => ({
      operation,
      permission,
      resourceType: "cluster",
    }));
    return read(JSON.stringify({ acls: [{ principal: "User:a", rules }] }));
  };
  const acls = file("alter", ["deny", "allow"]).acls[0]!.acls;
  const { steps } = planOf(file("Describe", ["allow", "deny"]), { ...clusterWith(1), acls });
  expect(steps.map(({ text }) => text.split(" User")[0])).toEqual([
    "add ACL: deny",
    "add ACL: allow",
    "remove ACL: allow",
    "remove ACL: deny",
  ]);
});

it("loosens a limit before the topics, and tightens it before it lets a team in", () => {
  const wanted = read(`limits: [{ prefix: b, maxPartitions: 9, minReplicationFactor: 3 }]
topics: [{ name: b }]
users: [{ name: b, passwordFile: b }]
acls:
- principal: User:b
  rules:
  - { operation: all, resourceType: cluster }
  - { operation: alter, resourceType: cluster, permission: deny }`);
  const limits = [{ prefix: "b", maxPartitions: 1, minReplicationFactor: 2, maxRetentionMs: 1 }];
  expect(planOf(wanted, { ...clusterWith(1), limits }).steps).toMatchObject([
    { action: "set-limit", item: { changes: { maxPartitions: 9, maxRetentionMs: null } } },
    { item: { permission: "deny" } },
    { action: "create-topic" },
    { action: "tighten-limit", item: { changes: { minReplicationFactor: 3 } } },
    { item: { permission: "allow" } },
    { action: "create-user" },
  ]);
});

it.each(["topics", "users", "subjects"])("deletes %s only with an entry and the flag", (list) => {
  const subjects = new Map([["a", { latestVersion: 1, version: undefined, config: {} }]]);
  const current = { ...clusterWith(1), users: new Set(["a"]), subjects };
  expect(planOf(read(`${list}: []`), current).steps).toEqual([]);
  const { steps } = planOf(read(`${list}: [{ name: a, absent: true }]`), current);
  expect(unconfirmed(steps, ["shorten", "more-partitions"]).join()).toContain("--allow-delete");
  expect(unconfirmed(steps, ["delete"])).toEqual([]);
});
