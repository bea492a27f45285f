/** Dynamic security settings: secrets are never stored, and missing protections are refused. */
import { describe, expect, test } from "vitest";
import { BROKER_CONFIG_KEYS } from "../../../../src/core/config/definitions.ts";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import { imageToRecords, recordsToImage } from "../../../../src/core/metadata/delta.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

const SECRET = "hunter2";
const PASSWORD_KEYS = [...BROKER_CONFIG_KEYS.values()]
  .filter(({ type }) => type === "password")
  .map(({ name }) => name);

function started(): MetadataCluster {
  const cluster = new MetadataCluster();
  cluster.start(1);
  return cluster;
}

/** Sets a key of broker 1, or deletes it if the value is null. Returns the error. */
function alter(cluster: MetadataCluster, key: string, value: string | null) {
  const operations = [{ key, operation: value === null ? "delete" : "set", value } as const];
  const resources = [{ resource: "broker", name: "1", operations } as const];
  const reply = cluster.run((image, context) =>
    decideAlterConfigs(image, { resources, validateOnly: false }, context),
  );
  return reply.resources[0]?.error;
}

describe("a secret", () => {
  test.each([
    ...PASSWORD_KEYS,
    "listener.name.external.ssl.keystore.password",
    "listener.name.external.plain.sasl.jaas.config",
    "config.providers.vault.param.token",
    "rsm.config.s3.secret.access.key",
  ])("in %s reaches neither the log nor an error", (key) => {
    const cluster = started();
    const error = alter(cluster, key, SECRET);
    expect(JSON.stringify([error, cluster.records])).not.toContain(SECRET);
  });

  test("leaves its key set until the key is deleted", () => {
    const cluster = started();
    const key = "listener.name.external.ssl.key.password";
    expect(alter(cluster, key, SECRET)).toBeNull();
    expect(cluster.image.configs.get("broker:1")?.get(key)).toBe("[hidden]");
    expect(alter(cluster, key, null)).toBeNull();
    expect(cluster.image.configs.has("broker:1")).toBe(false);
  });

  test("in an older log is left out of snapshots, and other values stay", () => {
    const record = { type: "config", resource: "broker", name: "1" } as const;
    const records = [
      ...started().records,
      { ...record, key: "ssl.key.password", value: SECRET },
      { ...record, key: "listener.name.external.ssl.keystore.type", value: "PEM" },
    ];
    const snapshot = JSON.stringify([...imageToRecords(recordsToImage(records, 2, 1))]);
    expect(snapshot).not.toContain(SECRET);
    expect(snapshot).toContain("PEM");
  });
});

describe("a protection that the broker does not provide", () => {
  test.each([
    ["ssl.client.auth", "required"],
    ["ssl.client.auth", "requested"],
    ["listener.name.external.ssl.client.auth", "required"],
    ["listener.name.external.authorizer.class.name", "com.example.Authorizer"],
    ["listener.name.external.plain.sasl.jaas.config", "PlainLoginModule required;"],
    ["principal.builder.class", "com.example.Principals"],
    ["authorizer.class.name", "com.example.Authorizer"],
  ])("is refused: %s=%s", (key, value) => {
    const cluster = started();
    expect(alter(cluster, key, value)).toMatchObject({ code: "INVALID_CONFIG", field: key });
    expect(cluster.image.configs.has("broker:1")).toBe(false);
  });

  test("may be switched off", () => {
    expect(alter(started(), "listener.name.external.ssl.client.auth", "none")).toBeNull();
  });
});
