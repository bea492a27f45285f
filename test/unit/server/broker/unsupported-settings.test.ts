import { expect, test } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { Configs } from "../../../../src/server/operations/admin/configs.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

test("a broker logs an unsupported topic setting once, with its consequence", () => {
  const { logs, ports } = createMemoryPorts({ auto: false });
  const settings = new Map([
    ["segment.jitter.ms", "1000"],
    ["preallocate", "false"],
  ]);
  const image = (): MetadataImage =>
    ({ configs: new Map([["topic:t", settings]]) }) as unknown as MetadataImage;
  const configs = new Configs(
    parseBrokerConfig(new Map([["log.dirs", "/data"]])),
    image,
    ports.logger,
  );
  configs.topic(image(), "t");
  configs.topic(image(), "t");
  expect(logs).toMatchObject([
    {
      level: "warn",
      fields: {
        resource: "topic:t",
        settings: ["segment.jitter.ms"],
        consequence: expect.stringContaining("without jitter"),
      },
    },
  ]);
});
