import { expect, test } from "vitest";
import { kafkaServerConfig } from "../../../src/api/kafka/server-config.ts";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { resolveOverrides } from "../../../src/main/resolve-overrides.ts";

test("connection limits apply to host names and to every spelling of an address", async () => {
  const overrides =
    "my_host:2147483647, [2001:DB8:0:0:0:0:0:1]:2, ::1 : 3, ::ffff:192.0.2.9:4, gone:5";
  const given = parseBrokerConfig(
    new Map([
      ["log.dirs", "/data"],
      ["max.connections.per.ip.overrides", overrides],
    ]),
  );
  const { config, warnings } = await resolveOverrides(given, async (host) => {
    if (host === "my_host") return ["192.0.2.1"];
    throw new Error("ENOTFOUND");
  });
  expect(Object.fromEntries(kafkaServerConfig(config).connectionsPerIpOverrides)).toEqual({
    "192.0.2.1": 2_147_483_647,
    "2001:db8::1": 2,
    "::1": 3,
    "192.0.2.9": 4,
  });
  expect(warnings).toMatchObject([{ fields: { host: "gone" } }]);
});
