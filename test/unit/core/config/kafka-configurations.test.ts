import { describe, expect, it } from "vitest";
import {
  BROKER_CONFIG_KEYS,
  TOPIC_CONFIG_KEYS,
  validateConfigValue,
} from "../../../../src/core/config/definitions.ts";
import { groupsConfig } from "../../../../src/core/config/groups-config.ts";
import { consequenceOf, isHarmless } from "../../../../src/core/config/keys/consequences.ts";
import {
  keysWithoutEffect,
  parseBrokerConfig,
} from "../../../../src/core/config/parse-broker-config.ts";
import { PROTECTION_KEYS } from "../../../../src/core/config/protection.ts";
import { describeConfigs, effectiveTopicConfig } from "../../../../src/core/config/values.ts";
import { configWarnings } from "../../../../src/core/config/warnings.ts";

type Settings = Record<string, string>;
const MAP = "listener.security.protocol.map";
const KRAFT: Settings = {
  "process.roles": "broker,controller",
  "controller.quorum.bootstrap.servers": "localhost:9093",
  listeners: "PLAINTEXT://:9092,CONTROLLER://:9093",
  "advertised.listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
  "inter.broker.listener.name": "PLAINTEXT",
  "controller.listener.names": "CONTROLLER",
  [MAP]:
    "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
};

function parse(settings: Settings) {
  return parseBrokerConfig(
    new Map(Object.entries({ "node.id": "1", "log.dirs": "/data", ...settings })),
  );
}

function refusal(settings: Settings): string {
  try {
    parse(settings);
  } catch (thrown) {
    expect(thrown).toMatchObject({ code: "INVALID_CONFIG" });
    return (thrown as Error).message;
  }
  throw new Error("nothing was refused");
}

describe("settings that demand protection", () => {
  it.each([...PROTECTION_KEYS.keys()])("%s stops the start, also for one listener", (name) => {
    for (const key of [name, `listener.name.outside.${name}`, `listener.name.a.plain.${name}`]) {
      const message = refusal({ [key]: "hunter2" });
      expect(message).toContain(`${key} demands protection`);
      expect(message).not.toContain("hunter2");
    }
  });

  it("name the class that Ottla has instead, so that nobody drops their ACLs", () => {
    expect(
      refusal({ "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer" }),
    ).toContain(
      "Ottla's own authorizer.class.name is org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    );
  });

  it("are named together", () => {
    expect(refusal({ "authorizer.class.name": "a.B", "principal.builder.class": "a.C" })).toContain(
      "authorizer.class.name, principal.builder.class demand",
    );
  });

  it("are accepted with Kafka's defaults", () => {
    const defaults = [...PROTECTION_KEYS.keys()].flatMap((key) => {
      const value = BROKER_CONFIG_KEYS.get(key)?.kafkaDefault;
      return typeof value === "string" ? [[key, value]] : [];
    });
    expect(parse(Object.fromEntries(defaults)).properties.has("principal.builder.class")).toBe(
      true,
    );
  });

  it("cannot be set dynamically", () => {
    expect(() => validateConfigValue("broker", "principal.builder.class", "a.C")).toThrow(
      "protection",
    );
  });

  it.each<[Settings, string]>([
    [{ listeners: "SASL_SSL://:9092" }, "listener SASL_SSL uses TLS"],
    [{ listeners: "OUT://:9092", [MAP]: "OUT:SSL" }, "listener OUT uses TLS"],
    [{ [MAP]: "PLAINTEXT:SASL_PLAINTEXT" }, "sasl.enabled.mechanisms is missing"],
    [{ ...KRAFT, [MAP]: "CONTROLLER:SSL" }, "listener CONTROLLER uses TLS"],
  ])("include a secure listener that lacks its settings: %j", (settings, message) => {
    expect(refusal(settings)).toContain(message);
  });

  it("hide a secret that became part of another value", () => {
    expect(refusal({ "num.partitions": "1ssl.key.password=hunter2" })).not.toContain("hunter2");
    expect(refusal({ "ssl.key.password:hunter2": "" })).not.toContain("hunter2");
  });
});

describe("configurations written for Kafka", () => {
  it("may map secure protocols that no listener uses", () => {
    expect(parse(KRAFT).listeners.map(({ protocol }) => protocol)).toEqual([
      "PLAINTEXT",
      "INTERNAL",
    ]);
  });

  it.each<[Settings, string]>([
    [{ listeners: "PLAINTEXT://host:9092" }, "INTERNAL"],
    [{ listeners: "PLAINTEXT://:9092", "controller.quorum.voters": "" }, "INTERNAL"],
    [
      {
        listeners: "INTERNAL://a:1",
        [MAP]: "INTERNAL:PLAINTEXT",
        "inter.broker.listener.name": "INTERNAL",
      },
      "OTTLA_INTERNAL",
    ],
  ])("get a loopback listener for a standalone broker: %j", (settings, name) => {
    const config = parse(settings);
    expect(config.listeners[1]).toEqual({ name, protocol: "INTERNAL", host: "127.0.0.1", port: 0 });
    expect(config.interBrokerListenerName).toBe(name);
  });

  it.each(["my-listener", "REPLICATION-9091", "a.b", "HTTP", "SSL"])(
    "may name a listener %s",
    (name) => {
      const { listeners } = parse({ listeners: `${name}://a:1`, [MAP]: `${name} : PLAINTEXT` });
      expect(listeners[0]).toMatchObject({ name: name.toUpperCase(), protocol: "PLAINTEXT" });
    },
  );

  it.each([
    ["project_kafka_1:9093", "project_kafka_1"],
    ["[fe80::1%br-0]:9093", "fe80::1%br-0"],
    ["2001:db8::1:9093", "2001:db8::1"],
    ["CONTROLLER://a:9093", "a"],
  ])("may have the address %s", (address, host) => {
    const { voters } = parse({ "controller.quorum.voters": `1@${address}` });
    expect(voters).toEqual([{ id: 1, host, port: 9093 }]);
  });

  it.each<[Settings, string]>([
    [
      { "zookeeper.connect": "zk:2181", "host.name": "a" },
      "controller.quorum.voters=1@host-1:9093",
    ],
    [{ ...KRAFT, listeners: "PLAINTEXT://:9092" }, "such as CONTROLLER://:9093"],
  ])("are told what to write instead of %j", (settings, message) => {
    expect(refusal(settings)).toContain(message);
  });

  it("may describe a controller-only node", () => {
    const config = parse({
      ...KRAFT,
      "process.roles": "controller",
      listeners: "CONTROLLER://:9093",
      "advertised.listeners": "CONTROLLER://localhost:9093",
    });
    expect(config.listeners.map(({ protocol }) => protocol)).toEqual(["INTERNAL"]);
  });

  it("may leave the controller listener out of a broker-only node, which gets a free port", () => {
    const config = parse({
      ...KRAFT,
      "process.roles": "broker",
      "controller.quorum.voters": "7@a:9093,8@b:9093,9@c:9093",
      listeners: "PLAINTEXT://:19092",
      "advertised.listeners": "PLAINTEXT://kafka-1:19092",
    });
    expect(config.listeners.at(-1)).toMatchObject({ name: "CONTROLLER", host: "", port: 0 });
    expect(config.advertisedListeners.at(-1)).toMatchObject({ host: "kafka-1", port: 0 });
  });

  it.each(["1@:9093", "1@0.0.0.0:9093"])("may give the only voter as %s", (voter) => {
    const { voters } = parse({ ...KRAFT, "controller.quorum.voters": voter });
    expect(voters).toEqual([{ id: 1, host: "127.0.0.1", port: 9093 }]);
  });

  it("may leave out listeners, which then follow the advertised ones", () => {
    const { listeners } = parse({
      [MAP]: "PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
      "advertised.listeners": "PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092",
      "inter.broker.listener.name": "PLAINTEXT",
    });
    expect(listeners.filter(({ protocol }) => protocol !== "INTERNAL")).toEqual([
      { name: "PLAINTEXT", protocol: "PLAINTEXT", host: "", port: 29092 },
      { name: "PLAINTEXT_HOST", protocol: "PLAINTEXT", host: "", port: 9092 },
    ]);
  });

  it("keep the default listeners if only those are advertised", () => {
    const { listeners } = parse({ "advertised.listeners": "PLAINTEXT://localhost:19092" });
    expect(listeners.map(({ port }) => port)).toEqual([9092, 9192, 9392, 9292]);
  });

  it("may set Kafka's heartbeat interval without a session timeout", () => {
    const key = "broker.heartbeat.interval.ms";
    expect(parse({ [key]: "2000" }).sessionTimeoutMs).toBe(9000);
    expect(parse({ [key]: "1000" }).sessionTimeoutMs).toBe(2000);
    expect(refusal({ [key]: "5000" })).toContain("two heartbeat intervals");
    expect(refusal({ [key]: "2000", "broker.session.timeout.ms": "3000" })).toContain("3000");
  });

  it("may turn off the lower bound of a group's session timeout", () => {
    const { properties } = parse({ "group.min.session.timeout.ms": "0" });
    expect(groupsConfig(properties).minSessionTimeoutMs).toBe(1);
  });

  it("may keep keys that Kafka has removed", () => {
    const old = { "inter.broker.protocol.version": "3.6", "zookeeper.connect": "zk:2181" };
    expect(parse({ ...KRAFT, ...old }).nodeId).toBe(1);
  });

  it("may repeat a size under a client's or a topic's key, which has no effect", () => {
    const keys = [
      "fetch.message.max.bytes",
      "max.message.bytes",
      "max.partition.fetch.bytes",
      "max.request.size",
    ];
    const { properties } = parse(Object.fromEntries(keys.map((key) => [key, "5000000"])));
    expect(keysWithoutEffect(properties)).toEqual(keys);
    expect(effectiveTopicConfig({ properties }).maxMessageBytes).toBe(1_048_588);
  });

  it("have their values trimmed", () => {
    const { rack, properties } = parse({
      "broker.rack": "eu-1 ",
      "log.message.timestamp.type": "LogAppendTime\t",
    });
    expect(rack).toBe("eu-1");
    expect(effectiveTopicConfig({ properties }).messageTimestampType).toBe("LogAppendTime");
  });

  it("may use the whole range of a long, and an empty cleanup policy", () => {
    const { properties } = parse({
      "log.retention.ms": "-9223372036854775808",
      "log.retention.bytes": "9223372036854775807",
      "log.cleanup.policy": "",
    });
    expect(effectiveTopicConfig({ properties })).toMatchObject({
      retentionMs: -1,
      retentionBytes: Number.MAX_SAFE_INTEGER,
      cleanupPolicy: [],
    });
    const described = describeConfigs("topic", { properties });
    expect(described.find(({ key }) => key === "retention.bytes")?.value).toBe(
      "9223372036854775807",
    );
  });
});

describe("keys without effect", () => {
  it("are each harmless or have a consequence", () => {
    const unexplained = [...BROKER_CONFIG_KEYS.values(), ...TOPIC_CONFIG_KEYS.values()].filter(
      ({ effect, name }) => !effect && !isHarmless(name) && consequenceOf(name) === undefined,
    );
    expect(unexplained.map(({ name }) => name)).toEqual([]);
  });

  it("are reported with the consequence when they differ from the default", () => {
    const config = parse({
      listeners: "GRPC://localhost:9192",
      "num.io.threads": "16",
      "log.preallocate": "false",
      "remote.log.storage.manager.class.name": "io.aiven.Manager",
      "ssl.keystore.password": "hunter2",
    });
    expect(configWarnings(config).map(({ fields }) => fields)).toEqual([
      {
        settings: ["remote.log.storage.manager.class.name"],
        consequence: expect.stringContaining("loads no plug-in"),
      },
      { settings: ["ssl.keystore.password"] },
    ]);
  });

  it("are described with the consequence", () => {
    const described = describeConfigs("topic", { properties: new Map() });
    expect(described.find(({ key }) => key === "segment.jitter.ms")?.documentation).toContain(
      "without jitter",
    );
  });

  it("include log.dir beside log.dirs", () => {
    expect(
      configWarnings(parse({ "log.dir": "/other", listeners: "GRPC://localhost:9192" })),
    ).toMatchObject([{ fields: { logDir: "/other" } }]);
  });
});
