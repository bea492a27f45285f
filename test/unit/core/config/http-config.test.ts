import { expect, test } from "vitest";
import { httpApisOf } from "../../../../src/core/config/http-config.ts";
import {
  keysWithoutEffect,
  parseBrokerConfig,
} from "../../../../src/core/config/parse-broker-config.ts";
import { configWarnings } from "../../../../src/core/config/warnings.ts";

function parse(settings: Record<string, string>) {
  const base = {
    "log.dirs": "/data",
    listeners: "GRPC://127.0.0.1:9192,HTTP://127.0.0.1:9292,API://127.0.0.1:9492",
    "listener.security.protocol.map": "API:HTTP",
  };
  return parseBrokerConfig(new Map(Object.entries({ ...base, ...settings })));
}

test.each([
  [{}, [], []],
  [{ "http.apis": "admin, records" }, ["records", "admin"], ["records", "admin"]],
  [{ "listener.name.api.http.apis": "records" }, [], ["records"]],
  [{ "http.apis": "admin", "listener.name.http.http.apis": "" }, [], ["admin"]],
])("with %j the two listeners serve %j and %j", (settings, http, api) => {
  const config = parse(settings);
  expect(["HTTP", "API"].map((name) => httpApisOf(config, { name }))).toEqual([http, api]);
  expect([...keysWithoutEffect(config.properties), ...configWarnings(config)]).toEqual([]);
});

test.each([
  [{ "http.apis": "record" }, "http.apis"],
  [{ "listener.name.api.http.apis": "all" }, "a list of records, admin, console"],
  [{ "listener.name.htp.http.apis": "" }, "an HTTP listener (HTTP, API)"],
  [{ "http.apis": "console" }, "also has admin"],
  [{ "http.apis": "admin", listeners: "GRPC://127.0.0.1:9192" }, "HTTP://:9292"],
])("refuses %j", (settings, message) => {
  expect(() => parse(settings)).toThrow(message);
});

test("warns of APIs that other machines can reach", () => {
  const config = parse({ "http.apis": "admin", listeners: "GRPC://127.0.0.1:9192,HTTP://:9292" });
  expect(configWarnings(config)).toMatchObject([{ fields: { listener: "HTTP", apis: ["admin"] } }]);
});
