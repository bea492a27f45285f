import { describe, expect, it } from "vitest";
import type { Listener } from "../../../../src/core/config/broker-config.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import {
  auditSettingsOf,
  authorizerSettingsOf,
} from "../../../../src/core/config/security/access-config.ts";
import { interBrokerSettingsOf } from "../../../../src/core/config/security/inter-broker-config.ts";
import { splitListenerKey } from "../../../../src/core/config/security/listener-values.ts";
import { loginSettingsOf } from "../../../../src/core/config/security/login-config.ts";
import {
  parsePrincipalRules,
  userOfSubject,
} from "../../../../src/core/config/security/principal-rules.ts";
import { tlsSettingsOf } from "../../../../src/core/config/security/tls-config.ts";
import { configWarnings } from "../../../../src/core/config/warnings.ts";
import { brokerEnvironment } from "../../../../src/main/environment.ts";

type Settings = Record<string, string>;
const MAP = "listener.security.protocol.map";
const STORES = { "ssl.keystore.location": "/k", "ssl.truststore.location": "/t" };
const ACLS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "inter.broker.tls": "off",
};
const SASL = { listeners: "SASL_PLAINTEXT://:1", "sasl.enabled.mechanisms": "PLAIN" };
const JAAS = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
const OTHER_JAAS = "listener.name.other.plain.sasl.jaas.config";
const MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const KRAFT = {
  ...STORES,
  listeners: "SSL://:1,CONTROLLER://:2",
  "controller.listener.names": "CONTROLLER",
};

function parse(settings: Settings) {
  const config = parseBrokerConfig(new Map(Object.entries({ "log.dirs": "/d", ...settings })));
  return { ...config, first: config.listeners[0] as Listener };
}

describe("security settings", () => {
  it("give each protocol its API, TLS and login", () => {
    const { listeners, advertisedListeners } = parse({
      ...STORES,
      listeners: "SSL://:1,SASL_PLAINTEXT://:2,SASL_SSL://:3,GRPC_SSL://:4,HTTPS://:5",
      "advertised.listeners": "GRPC_SSL://a:4",
      "sasl.enabled.mechanisms": "PLAIN",
      "listener.name.grpc_ssl.sasl.enabled.mechanisms": "PLAIN",
    });
    for (const list of [listeners, advertisedListeners]) {
      expect(list.map(({ protocol, tls, login }) => `${protocol} ${tls} ${login}`)).toEqual([
        "PLAINTEXT true undefined",
        "PLAINTEXT undefined true",
        "PLAINTEXT true true",
        "GRPC true true",
        "HTTP true undefined",
        "INTERNAL undefined undefined",
      ]);
    }
  });

  it("prefer a listener's own store, and apply ssl.client.auth only without logins", () => {
    const config = parse({
      ...STORES,
      listeners: "SSL://:1,SASL_SSL://:2",
      "sasl.enabled.mechanisms": "PLAIN",
      "ssl.client.auth": "required",
      "listener.name.ssl.ssl.ca.location": "/own",
    });
    expect(config.listeners.slice(0, 2).map((each) => tlsSettingsOf(config, each))).toMatchObject([
      { clientAuth: "required", trustStore: { sources: [{ file: "/own" }] } },
      { clientAuth: "none", trustStore: { sources: [{ file: "/t" }] } },
    ]);
  });

  it.each([
    ["ssl.ssl.key.password", "SSL", "ssl.key.password"],
    [
      "sasl_ssl.oauthbearer.sasl.oauthbearer.expected.issuer",
      "SASL_SSL",
      "sasl.oauthbearer.expected.issuer",
    ],
    ["a.b.plain.sasl.jaas.config", "A.B", "sasl.jaas.config"],
    ["sasl.ssl.plain.sasl.jaas.config", "SASL.SSL", "sasl.jaas.config"],
  ])("find the listener in listener.name.%s", (key, listenerName, setting) => {
    expect(splitListenerKey(`listener.name.${key}`)).toEqual({ listenerName, setting });
  });

  it("read the users of a JAAS configuration", () => {
    const config = parse({ ...SASL, [JAAS]: `${MODULE} username="a" user_a="x;\\" y" user_b=z;` });
    const users = loginSettingsOf(config, config.first)?.staticUsers ?? [];
    expect(Object.fromEntries(users)).toEqual({ a: 'x;" y', b: "z" });
  });

  it("make admin a super user, but not a broker", () => {
    const config = parse({
      ...ACLS,
      ...STORES,
      "admin.password.file": "/p",
      "super.users": "User:CN=a,O=b; User:c",
      "inter.broker.tls": "send",
    });
    const given = ["User:CN=a,O=b", "User:c"];
    expect(authorizerSettingsOf(config)?.superUsers).toEqual(new Set([...given, "User:admin"]));
    expect(interBrokerSettingsOf(config)).toMatchObject({
      mode: "send",
      principals: new Set(given),
    });
    expect(auditSettingsOf(config)).toEqual({ file: undefined, reads: false });
    expect(auditSettingsOf(parse({}))).toBeUndefined();
  });

  it("require TLS between brokers if the controller listener uses SSL", () => {
    expect(interBrokerSettingsOf(parse({ ...KRAFT, [MAP]: "CONTROLLER:SSL" }))?.mode).toBe(
      "required",
    );
    const off = parse({ ...KRAFT, "inter.broker.listener.name": "SSL", "inter.broker.tls": "off" });
    expect(interBrokerSettingsOf(off)).toBeUndefined();
  });

  it.each<[Settings, string]>([
    [{ listeners: "SSL://:1" }, "ssl.keystore.location is missing"],
    [{ listeners: "SSL://:1", "ssl.key.location": "/k" }, "ssl.certificate.location is missing"],
    [{ ...KRAFT, "ssl.ca.location": "/c" }, "are both set"],
    [
      { listeners: "SSL://:1", "ssl.keystore.location": "/k", "ssl.client.auth": "requested" },
      "ssl.truststore.location is missing",
    ],
    [{ ...KRAFT, "ssl.enabled.protocols": "TLSv1.1" }, "a list of TLSv1.2, TLSv1.3"],
    [{ ...KRAFT, "ssl.principal.mapping.rules": "RULE:(/x/" }, "a regular expression"],
    [{ ...KRAFT, "listener.name.ssl.ssl.client.aut": "required" }, "did you mean ssl.client.auth"],
    [{ ...KRAFT, "listener.name.sll.ssl.client.auth": "required" }, "there is no listener SLL"],
    [{ "ssl.client.auth": "required" }, "no listener uses TLS"],
    [{ ...KRAFT, "inter.broker.listener.name": "SSL" }, "replicates over CONTROLLER"],
    [{ ...KRAFT, "security.inter.broker.protocol": "SSL" }, "replicates over CONTROLLER"],
    [{ ...KRAFT, [MAP]: "CONTROLLER:SASL_SSL" }, "listener CONTROLLER uses SASL"],
    [{ listeners: "SASL_PLAINTEXT://:1" }, "Kerberos (GSSAPI) is not supported"],
    [{ "listener.name.http.sasl.enabled.mechanisms": "PLAIN" }, "the protocol HTTPS"],
    [{ "listener.name.plaintext.sasl.enabled.mechanisms": "PLAIN" }, "the protocol SASL_SSL"],
    [{ ...SASL, "sasl.enabled.mechanisms": "OAUTHBEARER" }, "jwks.endpoint.url is missing"],
    [{ ...SASL, [JAAS]: `${MODULE} user_a="hunter2;` }, `${JAAS} is not valid`],
    [ACLS, "super.users is missing"],
    [{ ...ACLS, "super.users": "User:a,User:b" }, "separated by semicolons"],
    [{ "authorizer.mode": "enforce" }, "an authorizer.class.name"],
  ])("refuse %j", (settings, message) => {
    expect(() => parse(settings)).toThrow(message);
    expect(() => parse(settings)).not.toThrow("hunter2");
  });

  it.each<[Settings, object]>([
    [
      { ...KRAFT, "ssl.enabled.protocols": "SSLv2Hello,TLSv1,TLSv1.2" },
      { protocols: ["SSLv2Hello", "TLSv1"] },
    ],
    [{ ...SASL, "sasl.enabled.mechanisms": "GSSAPI,PLAIN" }, { mechanisms: ["GSSAPI"] }],
    [{ ...ACLS, "super.users": "User:a;User:b,User:c" }, { entries: ["User:b,User:c"] }],
    [{ ...ACLS, "super.users": "User:a;User:" }, { settings: ["super.users"] }],
    [{ ...SASL, [OTHER_JAAS]: `${MODULE} user_a="b";` }, { settings: [OTHER_JAAS] }],
  ])("only warn of %j", (settings, fields) => {
    expect(configWarnings(parse(settings)).map((each) => each.fields)).toContainEqual(fields);
  });

  it("need no super user if everyone may create the first ACL", () => {
    const config = parse({ ...ACLS, "allow.everyone.if.no.acl.found": "true" });
    expect(authorizerSettingsOf(config)).toMatchObject({ mode: "enforce", superUsers: new Set() });
  });

  it("warn of open listeners beyond loopback, and of passwords without TLS", () => {
    const listeners = "SASL_PLAINTEXT://:1,PLAINTEXT://:2,GRPC://127.0.0.1:3";
    expect(configWarnings(parse({ ...SASL, listeners }))).toMatchObject([
      { message: expect.stringContaining("without a login"), fields: { listeners: ["PLAINTEXT"] } },
      {
        message: expect.stringContaining("unencrypted"),
        fields: { listeners: ["SASL_PLAINTEXT"] },
      },
    ]);
  });

  it("come from the variables of Kafka's image", () => {
    const { properties } = brokerEnvironment({
      KAFKA_SSL_KEYSTORE_FILENAME: "a.jks",
      KAFKA_SSL_KEYSTORE_CREDENTIALS: "creds",
    });
    expect(Object.fromEntries(properties)).toEqual({
      "ssl.keystore.location": "/etc/kafka/secrets/a.jks",
      "ssl.keystore.password.file": "/etc/kafka/secrets/creds",
    });
  });
});

it.each([
  ["DEFAULT", "CN=Ann,O=Shop"],
  ["RULE:^CN=(.*?),O=(.*)$/$1@$2/L", "ann@shop"],
  ["RULE:^CN=(.*?),OU=.*$/$1/, RULE:(?i)^cn=(.*?),.*$/$1/U,DEFAULT", "ANN"],
  ["RULE:^CN=(.*?),.*$/$1\\/$10$2/", "Ann/Ann0$2"],
  ["RULE:CN=Ann/x/", undefined],
])("the mapping rules %s give %s", (rules, user) => {
  expect(userOfSubject(parsePrincipalRules("rules", rules), "CN=Ann,O=Shop")).toBe(user);
});
