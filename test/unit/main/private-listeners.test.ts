import { expect, test } from "vitest";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { withPrivateListeners } from "../../../src/main/private-listeners.ts";

function hostsOf(settings, inImage = false) {
  const given = {
    "log.dirs": "/d",
    "node.id": "1",
    listeners: "PLAINTEXT://:9092,INTERNAL://:9392",
    ...settings,
  };
  const config = parseBrokerConfig(new Map(Object.entries(given)));
  return withPrivateListeners(config, inImage).listeners.map(({ host }) => host || "*");
}

test.each([
  [{}, ["127.0.0.1", "127.0.0.1"]],
  [{ "advertised.listeners": "PLAINTEXT://localhost:9092" }, ["127.0.0.1", "127.0.0.1"]],
  [{ "controller.quorum.voters": "1@127.0.0.2:9392" }, ["127.0.0.2", "127.0.0.2"]],
  [{ listeners: "PLAINTEXT://0.0.0.0:9092,INTERNAL://:9392" }, ["*", "127.0.0.1"]],
  [{ listeners: "plaintext://[::]:9092,INTERNAL://:9392" }, ["*", "127.0.0.1"]],
  [{ "advertised.listeners": "PLAINTEXT://one:9092" }, ["*", "*"]],
  [{ "controller.quorum.voters": "1@one:9392" }, ["*", "*"]],
])("with %j, the listeners bind to %j", (settings, hosts) => {
  expect(hostsOf(settings)).toEqual(hosts);
});

test("in the image, they bind to every interface", () => {
  expect(hostsOf({}, true)).toEqual(["*", "*"]);
});

test("logins need a protected internal listener", () => {
  const logins = {
    listeners: "SASL_PLAINTEXT://:9092,INTERNAL://:9392",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
  };
  expect(() => hostsOf(logins)).toThrow("clients need logins, but any host");
  expect(hostsOf({ ...logins, "inter.broker.tls": "off" })).toEqual(["*", "127.0.0.1"]);
});
