// A trailing backslash or a missing line break makes a password part of the setting before it.
import { expect, test } from "vitest";
import { BROKER_CONFIG_KEYS } from "../../../../src/core/config/definitions.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { adminPasswordFileOf } from "../../../../src/core/config/security/access-config.ts";
import { configWarnings } from "../../../../src/core/config/warnings.ts";

const JOINED = "ssl.key.password=hunter2";
const SETTINGS = {
  listeners: "SSL://:1",
  "log.dirs": "/data",
  "ssl.keystore.location": "/k",
  "remote.log.storage.url": "s3://bucket/a?region=eu-west-1",
};

function parseJoined(key: string) {
  const value = `${SETTINGS[key] ?? BROKER_CONFIG_KEYS.get(key)?.defaultValue ?? "/a"}${JOINED}`;
  return parseBrokerConfig(new Map(Object.entries({ ...SETTINGS, [key]: value })));
}

test.each([
  "ssl.keystore.location",
  "listener.name.ssl.ssl.ca.location",
  "ssl.keystore.password.file",
  "ssl.cipher.suites",
])("%s is refused before an error can repeat it", (key) => {
  expect(() => parseJoined(key)).toThrow(`the value of ${key} contains a secret setting`);
});

test("so is admin.password.file", () => {
  expect(() => adminPasswordFileOf(parseJoined("admin.password.file"))).toThrow("secret setting");
});

test("every setting is refused or warned of, without the password", () => {
  expect(() => parseJoined("broker.rack")).not.toThrow();
  const faults = [...BROKER_CONFIG_KEYS.keys()].flatMap((key) => {
    try {
      const said = JSON.stringify(configWarnings(parseJoined(key)));
      const isSilent = !said.includes("contains a secret") && key !== "sasl.jaas.config";
      return isSilent || /hunter2/i.test(said) ? `${key}: ${said}` : [];
    } catch (error) {
      return /hunter2/i.test(String(error)) ? String(error) : [];
    }
  });
  expect(faults).toEqual([]);
});

test("the rack, which every client is told, loses the password", () => {
  const { properties, rack } = parseJoined("broker.rack");
  expect(rack).toBe("/assl.key.password=[hidden]");
  expect(properties.get("broker.rack")).toBe(rack);
});
