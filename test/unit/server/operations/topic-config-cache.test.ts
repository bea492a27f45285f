import { expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { Configs } from "../../../../src/server/operations/admin/configs.ts";

test("a broker forgets the settings of deleted topics, and keeps those of the others", () => {
  const overrides = new Map();
  const imageOf = (...names: string[]): MetadataImage =>
    ({
      configs: overrides,
      topicIds: new Map(names.map((name) => [name, name])),
    }) as unknown as MetadataImage;
  const image = imageOf("lasting", "first");
  const configs = new Configs(parseBrokerConfig(new Map([["log.dirs", "/data"]])), () => image);
  const lasting = configs.topic(image, "lasting");
  const first = configs.topic(image, "first");
  for (let index = 0; index < 10; index++) {
    configs.topic(imageOf("lasting", `passing-${index}`), `passing-${index}`);
  }
  expect(configs.topic(image, "lasting")).toBe(lasting);
  expect(configs.topic(image, "first")).not.toBe(first);
});
