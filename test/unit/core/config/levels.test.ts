/** Settings that release 0.6.0 does not know stay out of a cluster that can be rolled back to it. */
import { beforeAll, expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { Configs } from "../../../../src/server/operations/admin/configs.ts";
import { GuardedBroker } from "../../server/access/guard/guard-fixture.ts";

const config = parseBrokerConfig(new Map([["log.dirs", "/data"]]));
const context = { properties: config.properties, topicIds: ["id"], seed: 1 } as never;
let images: readonly MetadataImage[];

beforeAll(async () => {
  const { bare } = await GuardedBroker.start(["t"]);
  images = [13, 14].map((metadataVersion) => ({ ...bare.image(), metadataVersion }));
});

test.each([
  ["topic", "leader.acks.enable", "true"],
  ["topic", "confluent.value.schema.validation", "true"],
  ["broker", "inter.broker.removed.ids", "7"],
] as const)("the %s key %s is stored and described from level 14", (resource, key, value) => {
  const operations = [{ key, value, operation: "set" }] as const;
  const resources = [{ resource, name: resource === "broker" ? "" : "t", operations }];
  const outcomes = images.map((image) => {
    const { records, reply } = decideAlterConfigs(
      image,
      { resources, validateOnly: false },
      context,
    );
    const [described] = new Configs(config, () => image).describe(resources);
    return [
      reply.resources[0]?.error?.code,
      records.length,
      described?.entries.some((one) => one.key === key),
    ];
  });
  expect(outcomes).toEqual([
    ["UNSUPPORTED_VERSION", 0, false],
    [undefined, 1, true],
  ]);
});

test("a topic is created with such a key from level 14", () => {
  const configs = { "leader.acks.enable": "true" };
  const topics = [
    { name: "new", partitionsCount: 1, replicationFactor: 1, assignment: [], configs },
  ];
  const errors = images.map(
    (image) =>
      decideCreateTopics(image, { topics, validateOnly: true }, context).reply.topics[0]?.error,
  );
  expect(errors).toMatchObject([
    { message: expect.stringContaining("ottla cluster upgrade") },
    null,
  ]);
});
