/** Turns the settings that a test gives to a Kafka server into those of an Ottla node. */
import { BROKER_CONFIG_KEYS, splitList } from "../../src/core/config/definitions.ts";
import { LOOPBACK } from "../../src/main/local-cluster.ts";

export type Settings = Readonly<Record<string, string>>;

export interface KafkaListener {
  readonly name: string;
  readonly protocol: string;
  /** The port to which the test connects. */
  readonly advertised: number;
  /** The broker's port. It differs if a relay logs the test in as `user`. */
  readonly bound: number;
  readonly user: string | undefined;
}

export interface Ports {
  readonly peers: number;
  readonly http: number;
  /** Where the harness asks what the test would read from a Kafka broker's objects. */
  readonly harness: number;
  readonly listeners: readonly KafkaListener[];
}

export interface NodePlan {
  readonly clusterId: string;
  readonly settings: Settings;
  readonly ports: Ports;
}

/** The same as in harness/Wire.java. */
const PASSWORD = "harness";
const STANDARD_AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const SERVER_CERTIFICATES = "RULE:^O=A server,.*$/server/,RULE:^.*CN=super-user$/server/";
/** The principal builder of ControllerMutationQuotaTest changes to these during a test. */
const LATER_USERS: readonly string[] = ["ThrottledPrincipal", "UnboundedPrincipal"];

const DEFAULTS: Settings = {
  // Kafka's, where Ottla's differ.
  "auto.create.topics.enable": "true",
  "default.replication.factor": "1",
  "min.insync.replicas": "1",
  "leader.acks.enable": "true",
  "replica.lag.time.max.ms": "30000",
  "offsets.retention.minutes": "10080",
  "group.share.delivery.count.limit": "5",
  "errors.deadletterqueue.auto.create.topics.enable": "false",
  // Every cluster is new.
  "controller.quorum.formation.delay.ms": "0",
  // Several clusters share the machine.
  "broker.session.timeout.ms": "18000",
  "broker.slow.threshold.ms": "0",
};

/** How Kafka's servers reach each other. Ottla's use gRPC, on a listener of their own. */
const BETWEEN_SERVERS =
  /^(controller\.(listener\.names|quorum\..*)|security\.inter\.broker\.protocol|listener\.name\.controller\..*|request\.timeout\.ms|broker\.(session\.timeout|heartbeat\.interval)\.ms)$/;
/** A relay does the work of a principal builder, and some classes enable tokens for only a few of their tests. */
const REFUSED = /principal\.builder\.class$|^delegation\.token\./;
const OF_CLIENT_LISTENERS = /^(ssl|sasl|listener\.name)\./;

/** Settings that do the work of a plug-in class. A node refuses to start with any other plug-in. */
const INSTEAD_OF_PLUG_IN: Readonly<Record<string, Settings>> = {
  "kafka.server.AlterCredentialsTest$TestStandardAuthorizer": {
    "authorizer.class.name": STANDARD_AUTHORIZER,
    "super.users": "User:ANONYMOUS",
  },
  "kafka.api.SslAdminIntegrationTest$TestableStandardAuthorizer": {
    "authorizer.class.name": STANDARD_AUTHORIZER,
  },
  "kafka.api.SslAdminIntegrationTest$TestPrincipalBuilder": {
    "ssl.principal.mapping.rules": `${SERVER_CERTIFICATES},RULE:^.*CN=client$/client/,RULE:^.*$/ANONYMOUS/`,
  },
  "kafka.api.SslEndToEndAuthorizationTest$TestPrincipalBuilder": {
    "ssl.principal.mapping.rules": `${SERVER_CERTIFICATES},DEFAULT`,
  },
};

/** `users` has the user that the test's principal builder names on each listener. */
export function planPorts(settings: Settings, users: Settings, nextPort: () => number): Ports {
  const ofControllers = splitList(settings["controller.listener.names"] ?? "");
  const protocols = new Map(
    splitList(settings["listener.security.protocol.map"] ?? "").map(
      (entry) => entry.toUpperCase().split(":") as [string, string],
    ),
  );
  const listeners = splitList(settings["listeners"] ?? "").flatMap((entry): KafkaListener[] => {
    const name = entry.slice(0, entry.indexOf(":")).toUpperCase();
    if (ofControllers.includes(name)) return [];
    const advertised = Number(entry.slice(entry.lastIndexOf(":") + 1)) || nextPort();
    const user = users[name];
    return user === undefined
      ? [{ name, protocol: protocols.get(name) ?? name, advertised, bound: advertised, user }]
      : [{ name, protocol: "SASL_PLAINTEXT", advertised, bound: nextPort(), user }];
  });
  return { peers: nextPort(), http: nextPort(), harness: nextPort(), listeners };
}

export function isBroker({ settings }: NodePlan): boolean {
  return settings["process.roles"] === "broker";
}

export function propertiesOf(node: NodePlan, voters: string): Map<string, string> {
  const { clusterId, ports, settings } = node;
  const properties = new Map(Object.entries(DEFAULTS));
  for (const [key, value] of Object.entries(settings)) {
    // Kafka ignores unknown keys, and Ottla takes them for mistakes.
    const isKnown = BROKER_CONFIG_KEYS.has(key) || key.startsWith("listener.name.");
    const applies =
      !BETWEEN_SERVERS.test(key) && (isBroker(node) || !OF_CLIENT_LISTENERS.test(key));
    if (isKnown && applies && !REFUSED.test(key)) properties.set(key, value);
  }
  for (const value of Object.values(settings)) {
    for (const [key, instead] of Object.entries(INSTEAD_OF_PLUG_IN[value] ?? {}))
      properties.set(key, instead);
  }
  if (properties.get("authorizer.class.name")) {
    const superUsers = [properties.get("super.users") ?? [], "User:harness"].flat();
    properties.set("super.users", superUsers.join(";"));
  }

  const own = (name: string, protocol: string, port: number, user?: string): KafkaListener => ({
    name,
    protocol,
    advertised: port,
    bound: port,
    user,
  });
  const listeners = [
    ...(isBroker(node)
      ? [...ports.listeners, own("HARNESS", "SASL_PLAINTEXT", ports.harness, "harness")]
      : []),
    own("PEERS", "INTERNAL", ports.peers),
    own("METRICS", "HTTP", ports.http),
  ];
  for (const { name, user } of listeners) {
    if (user === undefined) continue;
    const prefix = `listener.name.${name.toLowerCase()}`;
    const module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    properties.set(`${prefix}.sasl.enabled.mechanisms`, "PLAIN");
    // The client behind a relay does not know of the login, and cannot renew it.
    properties.set(`${prefix}.plain.connections.max.reauth.ms`, "0");
    const logins = [user, ...LATER_USERS].map((one) => `user_${one}="${PASSWORD}"`);
    properties.set(`${prefix}.plain.sasl.jaas.config`, `${module} ${logins.join(" ")};`);
  }
  const list = (format: (listener: KafkaListener) => string): string =>
    listeners.map(format).join();
  return new Map([
    ...properties,
    ["cluster.id", clusterId],
    ["controller.quorum.voters", voters],
    ["inter.broker.listener.name", "PEERS"],
    ["listeners", list(({ name, bound }) => `${name}://${LOOPBACK}:${bound}`)],
    ["advertised.listeners", list(({ name, advertised }) => `${name}://localhost:${advertised}`)],
    ["listener.security.protocol.map", list(({ name, protocol }) => `${name}:${protocol}`)],
  ]);
}
