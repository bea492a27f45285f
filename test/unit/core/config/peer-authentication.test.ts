import { expect, it } from "vitest";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { supportedLevelsOf } from "../../../../src/core/config/security/peer-authentication.ts";
import { SUPPORTED_METADATA_VERSIONS } from "../../../../src/core/model/metadata-version.ts";

const STORES = { "ssl.keystore.location": "/k", "ssl.truststore.location": "/t" };
const CONTROLLER = {
  listeners: "PLAINTEXT://:1,CONTROLLER://:2",
  "controller.listener.names": "CONTROLLER",
};

function parse(settings: Record<string, string>, level?: number) {
  const properties = {
    "log.dirs": "/d",
    listeners: "PLAINTEXT://:1,INTERNAL://:2",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:root",
    ...settings,
  };
  return parseBrokerConfig(new Map(Object.entries(properties)), level);
}

it.each([
  {},
  { listeners: "INTERNAL://10.0.0.1:2" },
  { listeners: "INTERNAL://[::]:2" },
  { "allow.everyone.if.no.acl.found": "true" },
  CONTROLLER,
  {
    ...CONTROLLER,
    listeners: "PLAINTEXT://:1",
    "node.id": "2",
    "process.roles": "broker",
    "controller.quorum.voters": "1@other:2",
  },
])("refuses ACLs with an open internal listener at every level: %j", (settings) => {
  expect(() => parse(settings)).toThrow(/^inter.broker.tls is missing: ACLs are enforced/);
  expect(() => parse(settings, 13)).toThrow(/^inter.broker.tls is missing: ACLs are enforced/);
});

it.each([
  { "inter.broker.tls": "off" },
  { ...STORES, "inter.broker.tls": "accept" },
  { ...STORES, "inter.broker.tls": "required" },
  {
    ...STORES,
    ...CONTROLLER,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
  },
  { listeners: "PLAINTEXT://:1,INTERNAL://127.0.0.1:2" },
  { listeners: "PLAINTEXT://:1" },
  { "authorizer.mode": "audit" },
  { "authorizer.class.name": "" },
])("allows every level with %j", (settings) => {
  expect(supportedLevelsOf(parse(settings))).toEqual(SUPPORTED_METADATA_VERSIONS);
});
