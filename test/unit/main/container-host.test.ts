import { describe, expect, it } from "vitest";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { withContainerHost } from "../../../src/main/container-host.ts";

const SETTINGS = {
  "node.id": "1",
  "log.dirs": "/data",
  listeners: "PLAINTEXT://:9092,GRPC://:9192,INTERNAL://:9093",
  "advertised.listeners": "PLAINTEXT://:9092",
  "controller.quorum.voters": "1@127.0.0.1:9093",
};

describe("withContainerHost", () => {
  it.each<[string, Record<string, string>, string | null, string]>([
    ["advertises the container instead of a loopback voter", {}, "box", "box"],
    ["does so without voters", { "controller.quorum.voters": "" }, "box", "box"],
    ["leaves the host to a named voter", { "controller.quorum.voters": "1@a:9093" }, "box", ""],
    ["keeps a given host", { "advertised.listeners": "PLAINTEXT://a:9092" }, "box", "a"],
    ["leaves a listener that is not advertised", { "advertised.listeners": "" }, "box", ""],
    ["changes nothing outside the image", {}, null, ""],
  ])("%s", (_, settings, container, expected) => {
    const config = parseBrokerConfig(new Map(Object.entries({ ...SETTINGS, ...settings })));
    const { advertisedListeners } = withContainerHost(config, container);
    expect(advertisedListeners.map(({ host }) => host)).toEqual([expected, "", ""]);
  });
});
