import { describe, expect, it } from "vitest";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { toOttlaError } from "../../../src/core/model/errors.ts";
import { brokerEnvironment, isBrokerVariable } from "../../../src/main/environment.ts";

function properties(environment: Record<string, string>): Record<string, string> {
  return Object.fromEntries(brokerEnvironment(environment).properties);
}

function refusal(environment: Record<string, string>): { field: unknown; message: string } {
  try {
    brokerEnvironment(environment);
  } catch (thrown) {
    const { code, field, message } = toOttlaError(thrown);
    expect(code).toBe("INVALID_CONFIG");
    return { field, message };
  }
  throw new Error("nothing was refused");
}

describe("brokerEnvironment", () => {
  it("maps _ to ., __ to _ and ___ to -, under either prefix", () => {
    expect(
      properties({
        OTTLA_LOG_DIRS: "/data",
        KAFKA_NODE_ID: "3",
        // A listener's own key is in no table, so that its name may have any signs.
        KAFKA_LISTENER_NAME_MY__OWN_A___B: "x",
        OTTLA_BOOTSTRAP_SERVERS: "a:1",
        PATH: "/bin",
        OTTLAX: "no",
        kafka_node_id: "7",
      }),
    ).toEqual({ "log.dirs": "/data", "node.id": "3", "listener.name.my_own.a-b": "x" });
  });

  it("takes the same value twice, and refuses two", () => {
    expect(properties({ OTTLA_NODE_ID: "1", KAFKA_NODE_ID: "1" })).toEqual({ "node.id": "1" });
    const { message } = refusal({ OTTLA_NODE_ID: "1", KAFKA_NODE_ID: "2" });
    expect(message).toBe(
      'OTTLA_NODE_ID is "1" and KAFKA_NODE_ID is "2"; both mean node.id: give one of them',
    );
  });

  it("has CLUSTER_ID without a prefix where anything else configures a broker", () => {
    expect(properties({ CLUSTER_ID: "of somebody else" })).toEqual({});
    expect(properties({ CLUSTER_ID: "abc", KAFKA_NODE_ID: "1" })).toEqual({
      "node.id": "1",
      "cluster.id": "abc",
    });
    expect(refusal({ CLUSTER_ID: "abc", OTTLA_CLUSTER_ID: "def" }).message).toContain("cluster.id");
  });

  it("refuses a misspelt OTTLA_ variable and names the nearest key", () => {
    expect(refusal({ OTTLA_ADVERTISED_LISTENER: "GRPC://a:1" })).toEqual({
      field: "OTTLA_ADVERTISED_LISTENER",
      message:
        'OTTLA_ADVERTISED_LISTENER in the environment: unknown broker configuration key "advertised.listener"; did you mean advertised.listeners?',
    });
    expect(refusal({ OTTLA_NODE_ID: "one" }).message).toContain("OTTLA_NODE_ID");
  });

  it("tells what only a Java machine would read", () => {
    const environment = {
      KAFKA_HEAP_OPTS: "-Xmx1g",
      KAFKA_JMX_PORT: "9999",
      KAFKA_LOG4J_ROOT_LOGLEVEL: "INFO",
      KAFKA_NODE_ID: "1",
    };
    const { ignored, properties: given } = brokerEnvironment(environment);
    expect(ignored).toEqual(["KAFKA_HEAP_OPTS", "KAFKA_JMX_PORT", "KAFKA_LOG4J_ROOT_LOGLEVEL"]);
    expect([...given.keys()]).toEqual(["node.id"]);
  });

  it("takes what is written for Kafka's image as it is", () => {
    const { properties: given } = brokerEnvironment({
      KAFKA_NODE_ID: "1",
      KAFKA_PROCESS_ROLES: "broker,controller",
      KAFKA_LISTENERS: "PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9092",
      KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://broker-1:19092,PLAINTEXT_HOST://localhost:29092",
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:
        "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
      KAFKA_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
      KAFKA_INTER_BROKER_LISTENER_NAME: "PLAINTEXT",
      KAFKA_CONTROLLER_QUORUM_VOTERS: "1@broker-1:9093,2@broker-2:9093,3@broker-3:9093",
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "3",
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0",
      KAFKA_LOG_DIRS: "/tmp/kraft-combined-logs",
      CLUSTER_ID: "4L6g3nShT-eMCtK--X86sw",
    });
    const config = parseBrokerConfig(given);
    expect(config.interBrokerListenerName).toBe("CONTROLLER");
    expect(config.clusterId).toBe("4L6g3nShT-eMCtK--X86sw");
    expect(config.listeners.map(({ name, protocol }) => `${name} ${protocol}`)).toEqual([
      "PLAINTEXT PLAINTEXT",
      "CONTROLLER INTERNAL",
      "PLAINTEXT_HOST PLAINTEXT",
    ]);
  });

  it("takes what is written for Bitnami's image", () => {
    const { properties: given } = brokerEnvironment({
      KAFKA_CFG_NODE_ID: "0",
      KAFKA_CFG_PROCESS_ROLES: "controller,broker",
      KAFKA_CFG_LISTENERS: "PLAINTEXT://:9092,CONTROLLER://:9093",
      KAFKA_CFG_ADVERTISED_LISTENERS: "PLAINTEXT://:9092",
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: "0@kafka:9093",
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
      KAFKA_CFG_LOG_DIRS: "/data",
      KAFKA_KRAFT_CLUSTER_ID: "abcdefghijklmnopqrstuv",
      KAFKA_ENABLE_KRAFT: "yes",
    });
    expect(parseBrokerConfig(given)).toMatchObject({
      nodeId: 0,
      clusterId: "abcdefghijklmnopqrstuv",
      voters: [{ id: 0, host: "kafka", port: 9093 }],
    });
  });

  it("reports and ignores variables that are no broker settings", () => {
    const environment = {
      KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: "1",
      KAFKA_BROKERS: "a:9092",
      KAFKA_ADVERTISED_LISTENER: "PLAINTEXT://a:1",
      OTTLA_HOST: "a",
    };
    const { ignored, properties: given, suggestions } = brokerEnvironment(environment);
    expect(ignored).toEqual(Object.keys(environment));
    expect(given.size).toBe(0);
    expect(suggestions.get("KAFKA_ADVERTISED_LISTENER")).toBe("advertised.listeners");
  });

  it.each([
    ["KAFKA_AUTHORIZER_CLASS_NAME", "a.B", "authorizer.class.name"],
    ["KAFKA_CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND", "never", "allow.everyone.if.no.acl.found"],
    ["KAFKA_TLS_CLIENT_AUTH", "required", "ssl.client.auth"],
    ["KAFKA_LISTENER_NAME_A_SCRAM-SHA-256_SASL_JAAS_CONFIG", "x", "sasl.jaas.config"],
    ["KAFKA_ZOOKEEPER_CONNECT", "zk:2181", "does not use ZooKeeper"],
  ])("does not ignore %s", (variable, value, message) => {
    const environment = { KAFKA_LOG_DIRS: "/data", [variable]: value };
    expect(() => parseBrokerConfig(brokerEnvironment(environment).properties)).toThrow(message);
  });

  it.each(["SSL_KEY_PASSWORD", "LISTENER_NAME_A_PLAIN_SASL_JAAS_CONFIG", "RSM_CONFIG_S3_KEY"])(
    "prints neither value when two variables for %s conflict",
    (name) => {
      const { message } = refusal({ [`OTTLA_${name}`]: "hunter2", [`KAFKA_${name}`]: "hunter3" });
      expect(message).toContain(`OTTLA_${name} and KAFKA_${name} differ`);
      expect(message).not.toContain("hunter");
    },
  );

  it("passes over the addresses of services that are named so", () => {
    expect(
      properties({
        KAFKA_SERVICE_HOST: "10.0.0.1",
        KAFKA_SERVICE_PORT: "9092",
        KAFKA_SERVICE_PORT_BROKER: "9092",
        KAFKA_PORT: "tcp://10.0.0.1:9092",
        OTTLA_PORT_9192_TCP: "tcp://10.0.0.1:9192",
        OTTLA_PORT_9192_TCP_ADDR: "10.0.0.1",
        OTTLA_PORT_9192_TCP_PROTO: "tcp",
        KAFKA_UI_SERVICE_HOST: "10.0.0.2",
        KAFKA_UI_SERVICE_PORT: "8080",
        KAFKA_UI_SERVICE_PORT_HTTP: "8080",
        KAFKA_UI_PORT: "tcp://10.0.0.2:8080",
        KAFKA_UI_PORT_8080_TCP: "tcp://10.0.0.2:8080",
        KAFKA_UI_PORT_8080_TCP_ADDR: "10.0.0.2",
        KAFKA_UI_PORT_8080_TCP_PORT: "8080",
        KAFKA_UI_PORT_8080_TCP_PROTO: "tcp",
      }),
    ).toEqual({});
    expect(brokerEnvironment({ KAFKA_ADVERTISED_PORT: "9092" }).ignored).toEqual([
      "KAFKA_ADVERTISED_PORT",
    ]);
  });

  it("knows what to keep from brokers that have a configuration of their own", () => {
    expect(["OTTLA_NODE_ID", "KAFKA_NODE_ID", "CLUSTER_ID"].every(isBrokerVariable)).toBe(true);
    expect(isBrokerVariable("PATH")).toBe(false);
  });
});
