/** Tiering settings that were stored without effect must not begin to drop local records. */
import { expect, test } from "vitest";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { configResource } from "../../../../src/core/metadata/image-configs.ts";
import { migrationRecords } from "../../../../src/core/metadata/migration.ts";
import { tieringOf } from "../../../../src/core/metadata/remote-settings.ts";
import { upgradeCluster } from "../../../../src/server/operations/admin/upgrade-cluster.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

const RESOURCE = configResource("topic", "t");
const WITH_STORE = { properties: new Map([["remote.log.storage.url", "file:///store"]]) };
const WITHOUT_STORE = { properties: new Map() };
const ASKED = { "remote.storage.enable": "true", "local.retention.ms": "1000" };

function imageOf(metadataVersion: number, configs: Record<string, string>) {
  return {
    ...EMPTY_IMAGE,
    metadataVersion,
    brokers: new Map([[1, { id: 1, features: [13, 14], fenced: false }]]),
    topicIds: new Map([["t", "id"]]),
    topics: new Map([["id", { id: "id", name: "t", partitions: [] }]]),
    configs: new Map([[RESOURCE, new Map(Object.entries(configs))]]),
  };
}

function applied(image, records) {
  const configs = Object.fromEntries(image.configs.get(RESOURCE));
  for (const { type, key, value } of records) {
    if (type === "config" && value === null) delete configs[key];
    else if (type === "config") configs[key] = value;
  }
  const level = records.find(({ type }) => type === "feature-level")?.level;
  return imageOf(level ?? image.metadataVersion, configs);
}

function altered(image, configs: Record<string, string>, node = WITH_STORE, replace = false) {
  const operations = Object.entries(configs).map(([key, value]) => ({
    key,
    value,
    operation: "set",
  }));
  const resources = [{ resource: "topic", name: "t", operations, replace }];
  const { records, reply } = decideAlterConfigs(image, { resources, validateOnly: false }, node);
  const [{ error }] = reply.resources;
  if (error !== null) throw new Error(error.message);
  return applied(image, records);
}

const OLD = imageOf(7, ASKED);
const UPGRADED = applied(OLD, migrationRecords(OLD));
const isTiered = (image) => tieringOf(image, "t", WITH_STORE) !== undefined;

test("a migration tiers no topic, until its setting is set again", () => {
  expect([UPGRADED.metadataVersion, isTiered(UPGRADED)]).toEqual([13, false]);
  expect(isTiered(altered(UPGRADED, { "retention.ms": "5000" }))).toBe(false);
  expect(isTiered(altered(UPGRADED, ASKED, WITH_STORE, true))).toBe(false);
  expect(isTiered(altered(UPGRADED, { "remote.storage.enable": "true" }))).toBe(true);
});

test("a store that is added later tiers no topic", () => {
  expect(isTiered(altered(imageOf(13, {}), ASKED, WITHOUT_STORE))).toBe(false);
  expect(isTiered(altered(imageOf(13, {}), ASKED))).toBe(true);
});

test("a dry run of the upgrade names the topic", async () => {
  const context = {
    ports: createMemoryPorts().ports,
    config: { properties: new Map(), listeners: [] },
    barrier: { pass: async () => true },
    image: () => UPGRADED,
  };
  const result = await upgradeCluster(context, { validateOnly: true }, 1_000);
  expect(result.dormantTieringTopics).toEqual(["t"]);
});

test.each([
  [{ "remote.storage.enable": "false" }, "also set remote.log.delete.on.disable=true"],
  [{ "cleanup.policy": "compact" }, "cannot be tiered"],
  [{ "retention.ms": "500" }, "local.retention.ms is 1000; expected -2, or 0 to 500"],
])("a tiered topic refuses %j", (configs, message) => {
  expect(() => altered(imageOf(13, ASKED), configs)).toThrow(message);
});
